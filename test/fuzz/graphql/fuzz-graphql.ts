import assert from 'node:assert/strict';
import { type GraphQLFormattedError, parse } from 'graphql';
import { schema } from '../../../bff-web/src/schema/schema.ts';
import type { WebUnderTest } from '../../../bff-web/src/web.fixture.ts';
import fc from '../../fixtures/fast-check.ts';
import { type ArbitraryRequest, arbitraryRequest, brokenRequest } from './arbitrary-documents.ts';
import { checkData, checkErrors } from './fitting-response.ts';

/** Timeout of calls to nodes in milliseconds: long enough for a machine that is busy with other tests. */
export const nodeTimeoutMs = 60_000;

export interface FuzzOptions {
  readonly seed: number;
  /** Number of valid requests; the same number of broken ones is sent too. */
  readonly runs: number;
}

interface Reply {
  readonly status: number;
  readonly body: { readonly data?: unknown; readonly errors?: unknown };
}

/** Executions after which a query has been served by graphql-js, and by the cache. */
const repetitions = 4;

/**
 * Sends random documents: valid ones, whose responses must match the schema and be equal when they are repeated, and
 * broken ones. Throws if a response is a 5xx, violates the schema, or has an error without a code; the error contains
 * the request.
 */
export async function fuzzGraphQL(web: WebUnderTest, { seed, runs }: FuzzOptions): Promise<void> {
  const id = await publish(web);
  const nodes = web.cluster.nodes.map(({ name }) => name);
  const valid = arbitraryRequest(schema, {
    id: [id, Buffer.from('Topic:a/b').toString('base64url'), 'f'.repeat(64)],
    ...{ topic: ['a/b', 'a/b', 'unheard-of'], name: ['a/b', 'unheard-of'], author: ['ada'], key: ['k'] },
    ...{ a: nodes, b: nodes, node: nodes, from: nodes },
  });
  const settings = { seed, numRuns: runs, endOnFailure: true };
  await fc.assert(
    fc.property(valid, (request) => checkValid(web, request)),
    settings,
  );
  await fc.assert(
    fc.property(brokenRequest(valid), async (body) => {
      const { status, body: result } = await send(web, body);
      if (result.errors === undefined) assert.equal(status, 200);
      else checkErrors(result.errors);
    }),
    settings,
  );
}

async function checkValid(web: WebUnderTest, request: ArbitraryRequest): Promise<void> {
  const first = await send(web, JSON.stringify(request));
  const { data, errors } = first.body;
  if (errors !== undefined) checkErrors(errors);
  if (data == null) assert.notEqual(errors, undefined, 'neither data nor errors');
  else checkData(schema, parse(request.query), data);
  if (request.query.startsWith('mutation')) return;
  for (let i = 1; i < repetitions; i++) {
    const repeated = await send(web, JSON.stringify(request));
    if (repeated.body.errors !== undefined) checkErrors(repeated.body.errors);
    assert.deepEqual(comparable(repeated, first), comparable(first, repeated));
  }
}

/**
 * Returns what must be equal in two responses. Which resolver finishes first decides the order of the errors, and which
 * of them are listed below an object that a failed non-null field has made null. Such an error is compared only if
 * `other` lists it too.
 */
function comparable(reply: Reply, other: Reply): object {
  const { status, body } = reply;
  const otherPaths = new Set(errorsOf(other).map(({ path }) => String(path)));
  const errors = errorsOf(reply).flatMap((error) => {
    const { path = [] } = error;
    const nullAt = pathToNull(body.data, path);
    return nullAt.length === path.length || otherPaths.has(String(path)) ? [nullAt, error] : [nullAt];
  });
  return { status, ...body, errors: new Set(errors.map((one) => JSON.stringify(one))) };
}

function errorsOf({ body }: Reply): readonly GraphQLFormattedError[] {
  return (body.errors ?? []) as readonly GraphQLFormattedError[];
}

/** Returns the beginning of `path` that leads to the first null in `data`. */
function pathToNull(data: unknown, [step, ...rest]: readonly (string | number)[]): readonly (string | number)[] {
  if (data == null || step === undefined) return [];
  return [step, ...pathToNull(Reflect.get(data as object, step), rest)];
}

async function send(web: WebUnderTest, body: string): Promise<Reply> {
  const headers = { 'content-type': 'application/json', ...web.identity() };
  const response = await web.request({ method: 'POST', headers, body });
  const text = await response.text();
  assert.ok(response.status < 500, `${response.status} ${text}`);
  return { status: response.status, body: withCode(JSON.parse(text)) };
}

/** Converts a problem document, the response to requests that are not GraphQL, to a single error. */
function withCode(body: Reply['body'] & { readonly code?: unknown; readonly detail?: unknown }): Reply['body'] {
  if (body.code === undefined) return body;
  return { errors: [{ message: body.detail, extensions: { code: body.code } }] };
}

async function publish(web: WebUnderTest): Promise<string> {
  const mutation = `mutation ($input: PublishInput!) { publish(input: $input) { message { id } } }`;
  const { data } = await web.graph(mutation, { input: { topic: 'a/b', body: 'x', key: 'k', headers: { a: 'b' } } });
  const { publish: published } = data as { publish: { message: { id: string } } };
  return published.message.id;
}
