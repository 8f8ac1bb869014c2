import { problemContentType } from '@grapevine/shared/contracts/problem.ts';
import { catalogue, type ErrorCode } from '@grapevine/shared/errors/catalogue.ts';
import { z } from 'zod';
import { commonErrors, describedProblemSchema } from '../contract/errors.ts';
import { type Endpoint, type RequestBody, type ResponseDescription, responseHeaders } from '../endpoint.ts';
import { endpoints } from '../endpoints.ts';
import { reference, withNamedParts } from './named-schemas.ts';

type Json = Readonly<Record<string, unknown>>;

const tags = [
  { name: 'topics', description: 'Topics that can be read.' },
  { name: 'messages', description: 'Reading, publishing and verifying messages.' },
  { name: 'offline', description: 'For devices that are not always connected.' },
  { name: 'presence', description: 'Signals, which are not stored, and who is present in a topic.' },
  { name: 'schemas', description: 'JSON Schemas that messages must match.' },
  { name: 'revocations', description: 'Credentials that all gateways reject.' },
  { name: 'queues', description: 'Work queues: why messages wait, and what to do about it.' },
  { name: 'audit', description: 'Signed heads, and proofs that logs have only grown.' },
  { name: 'cluster', description: 'For operators.' },
];

/** Version of the API. The first number is part of the path; the second number increases with every addition. */
const apiVersion = '1.4';

/**
 * Returns the OpenAPI 3.1 document of the mobile API, generated from the schemas that validate requests and responses.
 */
export function openApiDocument(): Json {
  const schemas = new Map<string, z.ZodType>([['Problem', describedProblemSchema]]);
  for (const { body, responses } of endpoints) {
    if (body !== undefined) schemas.set(body.name, body.documented ?? body.of);
    for (const { schema } of responses) if (schema !== undefined) schemas.set(schema.name, schema.of);
  }
  return {
    openapi: '3.1.0',
    info: {
      title: 'Grapevine for mobile clients',
      version: apiVersion,
      description:
        'Publish at any node, read at any other. Errors are problem documents (RFC 9457) with a `code`, and `retryable` says whether the same request can succeed later. In requests, null stands for an absent field, unless the field gives null a meaning. A topic, group or pattern can also be in the query, with `~` in its place in the path: `/topics/~/messages?topic=rooms/lobby`.',
      license: { name: 'MIT', identifier: 'MIT' },
      contact: { name: 'The operators of this cluster' },
    },
    servers: [{ url: '/mobile/v1', description: 'This gateway' }],
    security: [{ bearer: [] }, { apiKey: [] }],
    tags,
    paths: paths(),
    components: {
      securitySchemes: {
        bearer: { type: 'http', scheme: 'bearer', bearerFormat: 'JWT' },
        apiKey: { type: 'apiKey', in: 'header', name: 'X-API-Key' },
      },
      schemas: withNamedParts(new Map([...schemas].map(([name, schema]) => [name, jsonSchema(schema, ioOf(name))]))),
    },
  };
}

/** Whether a schema describes a request body (before defaults are applied) or a response. */
function ioOf(name: string): 'input' | 'output' {
  return endpoints.some(({ body }) => body?.name === name) ? 'input' : 'output';
}

function paths(): Json {
  const all: Record<string, Record<string, Json>> = {};
  for (const operation of endpoints) {
    all[operation.path] = { ...all[operation.path], [operation.method]: operationObject(operation) };
  }
  return all;
}

function operationObject(operation: Endpoint): Json {
  const { id, tag, summary, description, scope, body } = operation;
  return {
    operationId: id,
    tags: [tag],
    summary,
    description: `${description}\n\nRequires the scope ${[scope]
      .flat()
      .map((one) => `\`${one}\``)
      .join(' or ')}.`,
    parameters: [...parameters(operation), ...queryParameters(operation)],
    ...(body === undefined
      ? {}
      : {
          requestBody: {
            required: true,
            content: { 'application/json': { schema: reference(body.name), ...exampleOf(body) } },
          },
        }),
    responses: Object.fromEntries([...operation.responses.map(responseEntry), ...errors(operation)]),
  };
}

/**
 * Returns the example of a request body, as `examples`, because the API explorer ignores OpenAPI's field `example`. A
 * schema without declared fields gets no example, because openapi-generator-plus would fail on it.
 */
function exampleOf({ of, example }: RequestBody<unknown>): Json {
  return jsonSchema(of, 'input')['properties'] === undefined ? {} : { examples: { example: { value: example } } };
}

function parameters({ parameters: described }: Endpoint): readonly Json[] {
  return described.map(({ name, in: place, schema, description }) => ({
    name,
    in: place,
    required: place === 'path',
    description,
    schema: jsonSchema(schema, 'input'),
  }));
}

function queryParameters({ query }: Endpoint): readonly Json[] {
  return Object.entries(query?.shape ?? {}).map(([name, schema]) => {
    const { description, ...rest } = jsonSchema(schema as z.ZodType, 'input');
    return {
      name,
      in: 'query',
      required: !(schema as z.ZodType).safeParse(undefined).success,
      description,
      schema: rest,
    };
  });
}

function responseEntry({ status, description, schema, headers, optional = [] }: ResponseDescription): [string, Json] {
  const content = schema === undefined ? {} : { content: { 'application/json': { schema: reference(schema.name) } } };
  const described = headers.map((name) => [
    name,
    { description: responseHeaders[name], required: !optional.includes(name), schema: { type: 'string' } },
  ]);
  return [String(status), { description, headers: Object.fromEntries(described), ...content }];
}

/** Returns one response per status; its description lists all codes with this status. */
function errors({ errors: own }: Endpoint): readonly [string, Json][] {
  const byStatus = Map.groupBy([...commonErrors, ...own], (code) => catalogue[code].status);
  return [...byStatus]
    .sort(([a], [b]) => a - b)
    .map(([status, codes]) => [
      String(status),
      {
        description: codes.map((code) => `\`${code}\`: ${catalogue[code].title}.`).join('\n\n'),
        ...(codes.some(tellsWhen) ? { headers: { 'Retry-After': retryAfter } } : {}),
        content: { [problemContentType]: { schema: reference('Problem') } },
      },
    ]);
}

const retryAfter = {
  description: 'Seconds to wait before a retry.',
  schema: { type: 'integer', format: 'int64', minimum: 0 },
};

function tellsWhen(code: ErrorCode): boolean {
  return catalogue[code].status === 429 || catalogue[code].status === 503;
}

/**
 * Generators copy patterns into source code, some without escaping quotes. Go's regular expressions repeat at most
 * 1,000 times.
 */
const unportablePattern = /["']|\d{4}\}/;

/** Converts a schema to JSON Schema 2020-12, which OpenAPI 3.1 uses. */
function jsonSchema(schema: z.ZodType, io: 'input' | 'output'): Json {
  // JSON Schema cannot express checks that are code; the description of the schema explains them.
  const { $schema: _dialect, ...rest } = z.toJSONSchema(schema, {
    io,
    unrepresentable: 'any',
    override: ({ jsonSchema: made, path }) => {
      // Patterns that repeat a format, and the limits of safe integers, do not help readers.
      if (made.format !== undefined || made.type === 'integer') delete made.pattern;
      if (made.maximum === Number.MAX_SAFE_INTEGER) delete made.maximum;
      if (made.minimum === Number.MIN_SAFE_INTEGER) delete made.minimum;
      // Without a format, generators choose 32 bits for integers, and a decimal type or 32 bits for other numbers.
      if (made.type === 'integer' && (made.maximum ?? Number.POSITIVE_INFINITY) >= 2 ** 31) made.format = 'int64';
      if (made.type === 'number') made.format = 'double';
      if (made.pattern !== undefined && unportablePattern.test(made.pattern)) delete made.pattern;
      // Later versions may add fields to responses, so clients must accept unknown fields. Types of values, as in
      // `headers`, are kept.
      if (io === 'output' && Object.keys(made.additionalProperties ?? {}).length === 0)
        delete made.additionalProperties;
      // Property names are always text, and some code generators lose the type of the values because of this keyword.
      delete made.propertyNames;
      // Code generators make fields with a default required, although requests may omit them. So the description
      // contains the default.
      if (io === 'input' && path.length > 0 && made.default !== undefined) {
        const value = typeof made.default === 'string' ? made.default : JSON.stringify(made.default);
        made.description = [made.description, `Default: \`${value}\`.`].filter(Boolean).join(' ');
        delete made.default;
      }
    },
  });
  return rest;
}
