import assert from 'node:assert/strict';
import { z } from 'zod';
import { endpoints } from '../../../bff-mobile/src/endpoints.ts';
import type { MobileUnderTest } from '../../../bff-mobile/src/mobile.fixture.ts';
import { openApiDocument } from '../../../bff-mobile/src/openapi/document.ts';
import fc from '../../fixtures/fast-check.ts';
import { arbitraryRequest, type JsonSchema, type OperationObject, type ParameterObject } from './arbitrary-requests.ts';
import { checkResponse } from './described-response.ts';

/** Timeout of calls to nodes in milliseconds: long enough for a machine that is busy with other tests. */
export const patienceMs = 60_000;

export interface FuzzOptions {
  readonly seed: number;
  /** Number of requests for each operation. Its forms with the name in path and query share them. */
  readonly runs: number;
}

/** The part of an operation's description from which requests are generated. */
interface Described {
  readonly parameters?: readonly ParameterObject[];
  readonly requestBody?: { readonly content: Readonly<Record<string, { readonly schema: JsonSchema }>> };
}

/**
 * Sends random requests, generated from the OpenAPI document, to every operation. Throws if a response is a 5xx or
 * differs from the document; the error contains the smallest request that causes it.
 */
export async function fuzzRest(mobile: MobileUnderTest, { seed, runs }: FuzzOptions): Promise<void> {
  const { id, token } = await mobile.publish('a/b', 'x', { key: 'k', headers: { a: 'b' } });
  await mobile.publish('a/b', 'y');
  const page = await mobile.call('/topics/a%2Fb/messages?limit=1');
  const { next } = z.object({ next: z.string() }).parse(await page.json());
  const known = {
    id: [id, 'f'.repeat(64)],
    topic: ['a/b', 'a', 'unheard-of'],
    pattern: ['a/*', 'a/b', 'unheard-of'],
    topics: ['a/b', 'a,a/b', 'unheard-of'],
    after: [next, 'a'],
    before: [next, 'end'],
    since: [token],
    'Grapevine-Consistency': [token],
    'If-None-Match': ['*', '"x"', 'W/"x"', ','],
    // Long polls and waits for nodes that do not exist would only delay the test.
    wait: ['0'],
    acks: ['1', '3'],
  };
  const document: unknown = JSON.parse(JSON.stringify(openApiDocument()));
  for (const operation of endpoints) {
    const described = resolved(document, operation.method, operation.path);
    const forms = /~|\{(topic|group|pattern)\}/.test(operation.path) ? 2 : 1;
    await fc.assert(
      fc.property(arbitraryRequest(described, known), async ({ path, headers, body }) => {
        const method = operation.method.toUpperCase();
        const response = await mobile.call(path, { method, headers, ...(body === undefined ? {} : { body }) });
        assert.ok(response.status < 500, `${operation.id}: ${response.status} ${await response.clone().text()}`);
        await checkResponse(operation, response);
      }),
      { seed, numRuns: Math.ceil(runs / forms) },
    );
  }
}

/** Replaces all references in the operation by their targets. */
function resolved(document: unknown, method: string, path: string): OperationObject {
  const at = (keys: readonly string[]): unknown =>
    keys.reduce((value: unknown, key) => (value as Readonly<Record<string, unknown>>)[key], document);
  const follow = (value: unknown): unknown => {
    if (Array.isArray(value)) return value.map(follow);
    if (typeof value !== 'object' || value === null) return value;
    const { $ref } = value as { readonly $ref?: unknown };
    if (typeof $ref === 'string') return follow(at($ref.slice(2).split('/')));
    return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, follow(member)]));
  };
  const { parameters = [], requestBody } = follow(at(['paths', path, method])) as Described;
  return { method, path, parameters, body: requestBody?.content['application/json']?.schema };
}
