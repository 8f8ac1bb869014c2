/** Every operation in the published schemas of the three APIs, each with a function that calls it through a gateway. */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { DescField, DescMessage, DescMethod, DescService } from '@bufbuild/protobuf';
import { ConnectError, createClient, type Transport } from '@connectrpc/connect';
import { ErrorDetailSchema } from '@grapevine/bff-service/generated/grapevine/v1/error_pb.ts';
import {
  buildSchema,
  type GraphQLField,
  type GraphQLInputType,
  getNamedType,
  getNullableType,
  isInputObjectType,
  isLeafType,
  isListType,
  isNonNullType,
} from 'graphql';
import { createClient as createEventClient } from 'graphql-sse';
import { z } from 'zod';
import { root } from '../../runner/test-files.ts';
import { errorOf, request } from '../clients.ts';

/** The values for all parameters and fields of these names, wherever an operation has them. */
export type Values = Readonly<Record<string, unknown>>;

/**
 * Resolves with the code of the error, also that of an item in a batch, or with `ok`. A stream is read up to its first
 * event, or until `signal` aborts.
 */
export type Operation = (token: string, values: Values, signal?: AbortSignal) => Promise<string>;

/** Returns the operations by names such as `GraphQL publish`, `REST sendOutbox` and `gRPC Messages/Publish`. */
export async function publishedOperations(gateway: string, grpc: Transport): Promise<ReadonlyMap<string, Operation>> {
  return new Map([...(await graphqlOperations(gateway)), ...(await restOperations(gateway)), ...(await rpcs(grpc))]);
}

async function graphqlOperations(gateway: string): Promise<[string, Operation][]> {
  const schema = buildSchema(await readFile(join(root, 'bff-web/schema.graphql'), 'utf8'));
  const roots = [schema.getQueryType(), schema.getMutationType(), schema.getSubscriptionType()];
  return roots.flatMap((type) =>
    Object.values(type?.getFields() ?? {}).map((field): [string, Operation] => [
      `GraphQL ${field.name}`,
      (token, values, signal) => callField(gateway, token, String(type).toLowerCase(), field, values, signal),
    ]),
  );
}

const graphqlErrorSchema = z.object({ errors: z.array(z.object({ extensions: z.object({ code: z.string() }) })) });

async function callField(
  gateway: string,
  token: string,
  kind: string,
  { name, args, type }: GraphQLField<unknown, unknown>,
  values: Values,
  signal: AbortSignal | undefined,
): Promise<string> {
  const required = args.filter((arg) => isNonNullType(arg.type) || arg.name === 'topic');
  const list = (items: readonly string[]): string => (items.length === 0 ? '' : `(${items.join(', ')})`);
  const declared = list(required.map((arg) => `$${arg.name}: ${arg.type}`));
  const passed = list(required.map((arg) => `${arg.name}: $${arg.name}`));
  const query = `${kind} ${declared} { ${name}${passed} ${isLeafType(getNamedType(type)) ? '' : '{ __typename }'} }`;
  const variables = Object.fromEntries(required.map((arg) => [arg.name, inputOf(arg.name, arg.type, values)]));
  const url = `${gateway}/web/graphql`;
  if (kind !== 'subscription') return errorOf(await request(url, { token, json: { query, variables } }))?.code ?? 'ok';
  const client = createEventClient({ url, headers: { authorization: `Bearer ${token}` }, retryAttempts: 0 });
  signal?.addEventListener('abort', () => client.dispose());
  try {
    const { value } = await client.iterate({ query, variables }).next();
    return graphqlErrorSchema.safeParse(value).data?.errors[0]?.extensions.code ?? 'ok';
  } finally {
    client.dispose();
  }
}

function inputOf(name: string, wrapped: GraphQLInputType, values: Values): unknown {
  const type = getNullableType(wrapped);
  if (isListType(type)) return [inputOf(name, type.ofType, values)];
  if (!isInputObjectType(type)) return values[name];
  const fields = Object.values(type.getFields());
  return Object.fromEntries(fields.map((field) => [field.name, inputOf(field.name, field.type, values)]));
}

interface JsonSchema {
  readonly $ref?: string;
  readonly items?: JsonSchema;
  readonly properties?: Readonly<Record<string, JsonSchema>>;
}
interface RestOperation {
  readonly operationId: string;
  readonly requestBody?: { readonly content: { readonly 'application/json': { readonly schema: JsonSchema } } };
}
interface OpenApi {
  readonly paths: Readonly<Record<string, Readonly<Record<string, RestOperation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, JsonSchema>> };
}

const itemErrorSchema = z.object({ results: z.array(z.object({ error: z.object({ code: z.string() }) })) });

async function restOperations(gateway: string): Promise<[string, Operation][]> {
  const { paths, components }: OpenApi = JSON.parse(await readFile(join(root, 'bff-mobile/openapi.json'), 'utf8'));
  const bodyOf = (name: string, { $ref, items, properties }: JsonSchema, values: Values): unknown => {
    if ($ref !== undefined) return bodyOf(name, components.schemas[$ref.replace(/.*\//, '')] ?? {}, values);
    if (items?.$ref !== undefined) return [bodyOf(name, items, values)];
    if (properties === undefined) return values[name];
    return Object.fromEntries(Object.entries(properties).map(([key, one]) => [key, bodyOf(key, one, values)]));
  };
  return Object.entries(paths).flatMap(([pattern, methods]) =>
    Object.entries(methods).map(([method, { operationId, requestBody }]): [string, Operation] => [
      `REST ${operationId}`,
      async (token, values) => {
        const path = pattern.replaceAll(/\{(\w+)\}/g, (_, name: string) => encodeURIComponent(String(values[name])));
        const response = await request(`${gateway}/mobile/v1${path}`, {
          method: method.toUpperCase(),
          token,
          headers: { 'idempotency-key': String(values['idempotencyKey']) },
          json: requestBody && bodyOf('schema', requestBody.content['application/json'].schema, values),
        });
        return errorOf(response)?.code ?? itemErrorSchema.safeParse(response.body).data?.results[0]?.error.code ?? 'ok';
      },
    ]),
  );
}

/** The generated code has the descriptors of the protos. Another test keeps it equal to them. */
async function rpcs(transport: Transport): Promise<[string, Operation][]> {
  const folder = join(root, 'bff-service/src/generated/grapevine/v1');
  const modules: object[] = await Promise.all((await readdir(folder)).map((file) => import(join(folder, file))));
  const services = modules.flatMap(Object.values).filter((one): one is DescService => one.kind === 'service');
  return services.flatMap((service) =>
    service.methods.map((method): [string, Operation] => [
      `gRPC ${service.name}/${method.name}`,
      (token, values, signal) => callMethod(createClient(service, transport), method, token, values, signal),
    ]),
  );
}

const streamErrorSchema = z.object({ result: z.object({ value: z.object({ code: z.string() }) }) });

async function callMethod(
  client: object,
  { localName, methodKind, input }: DescMethod,
  token: string,
  values: Values,
  signal: AbortSignal | undefined,
): Promise<string> {
  const stop = new AbortController();
  signal?.addEventListener('abort', () => stop.abort());
  const options = { headers: { authorization: `Bearer ${token}` }, signal: stop.signal };
  const call: (request: unknown, options: object) => unknown = Reflect.get(client, localName);
  const message = messageOf(input, values);
  try {
    const result = await call(methodKind === 'bidi_streaming' ? streamOf(message) : message, options);
    if (methodKind === 'unary') return 'ok';
    const { value } = await (result as AsyncIterable<unknown>)[Symbol.asyncIterator]().next();
    return streamErrorSchema.safeParse(value).data?.result.value.code ?? 'ok';
  } catch (error) {
    return ConnectError.from(error).findDetails(ErrorDetailSchema)[0]?.code ?? String(error);
  } finally {
    stop.abort();
  }
}

async function* streamOf(message: object): AsyncGenerator<object> {
  yield message;
}

function messageOf({ fields }: DescMessage, values: Values): object {
  const fieldOf = (field: DescField): unknown => {
    if (field.fieldKind !== 'message') return values[field.localName];
    return field.message.typeName.startsWith('grapevine.') ? messageOf(field.message, values) : undefined;
  };
  return Object.fromEntries(fields.map((field) => [field.localName, fieldOf(field)]));
}
