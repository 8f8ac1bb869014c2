/** The endpoints of the published OpenAPI document. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { root } from '../../../../tools/runner/test-files.ts';
import { errorOf } from '../../clients.ts';
import type { Call, Door, Entry, Reply, Values, Way } from './way.ts';

export interface JsonSchema {
  readonly $ref?: string;
  readonly type?: string | readonly string[];
  readonly format?: string;
  readonly enum?: readonly string[];
  readonly required?: readonly string[];
  readonly additionalProperties?: JsonSchema | boolean;
  readonly items?: JsonSchema;
  readonly properties?: Readonly<Record<string, JsonSchema>>;
}
interface Parameter {
  readonly name: string;
  readonly in: string;
  readonly required?: boolean;
  readonly schema: JsonSchema;
}
interface Endpoint {
  readonly operationId: string;
  readonly parameters?: readonly Parameter[];
  readonly requestBody?: { readonly content: { readonly 'application/json': { readonly schema: JsonSchema } } };
}
interface OpenApi {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Endpoint>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, JsonSchema>> };
}

export const { paths, components }: OpenApi = JSON.parse(readFileSync(join(root, 'bff-mobile/openapi.json'), 'utf8'));
export const itemErrorSchema = z.object({ results: z.array(z.object({ error: z.object({ code: z.string() }) })) });

/** The ending of endpoints that take their topic, group or pattern in the query. */
const byQuery = /ByQuery$/;

/** With names in the query, it has only the endpoints with such a form, under the ids of their other form. */
export function restWay(door: Door, name = 'REST', namesIn: 'path' | 'query' = 'path'): Way {
  const entries = Object.entries(paths).flatMap(([pattern, methods]) =>
    Object.entries(methods)
      .filter(([, { operationId }]) => byQuery.test(operationId) === (namesIn === 'query'))
      .map(([method, endpoint]): [string, Entry] => [
        endpoint.operationId.replace(byQuery, ''),
        (call) => send(door, method.toUpperCase(), pattern, endpoint, call),
      ]),
  );
  return { name, api: 'REST', entries: new Map(entries) };
}

async function send(door: Door, method: string, pattern: string, endpoint: Endpoint, call: Call): Promise<Reply> {
  const { token, values, signal } = call;
  const { parameters = [], requestBody } = endpoint;
  const path = pattern.replaceAll(/\{(\w+)\}/g, (_, name: string) => encodeURIComponent(String(values[name])));
  const givenIn = (place: string): [string, string][] =>
    parameters
      .filter((parameter) => parameter.in === place && parameter.name in values)
      .map(({ name }) => [place === 'header' ? name.toLowerCase() : name, String(values[name])]);
  const search = new URLSearchParams(givenIn('query'));
  const body = requestBody && JSON.stringify(bodyOf('schema', requestBody.content['application/json'].schema, values));
  const headers = {
    ...door.headersFor(token),
    ...('idempotencyKey' in values && { 'idempotency-key': String(values['idempotencyKey']) }),
    ...Object.fromEntries(givenIn('header')),
    ...(body !== undefined && { 'content-type': 'application/json' }),
  };
  const response = await fetch(`${door.url}/mobile/v1${path}?${search}`, {
    method,
    headers,
    body: body ?? null,
    signal,
  });
  const text = await response.text();
  const result: unknown = text === '' ? undefined : JSON.parse(text);
  return {
    code: errorOf({ body: result })?.code ?? itemErrorSchema.safeParse(result).data?.results[0]?.error.code ?? 'ok',
    text,
  };
}

function bodyOf(name: string, { $ref, items, properties }: JsonSchema, values: Values, depth = 0): unknown {
  if ($ref !== undefined) return bodyOf(name, components.schemas[$ref.replace(/.*\//, '')] ?? {}, values, depth);
  // The items of a batch are made from the values too, unless they are given.
  if (items?.$ref !== undefined) return values[name] ?? [bodyOf(name, items, values)];
  if (properties === undefined || depth > 0) return values[name];
  return Object.fromEntries(Object.entries(properties).map(([key, one]) => [key, bodyOf(key, one, values, 1)]));
}
