import { consistencyHeader } from '@grapevine/shared/contracts/headers.ts';
import { tokenSchema } from '@grapevine/shared/contracts/input/identifiers.ts';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { draftSchema } from '@grapevine/shared/contracts/messages/message.ts';
import { jsonSchemaSchema, type SchemaInfo } from '@grapevine/shared/contracts/messages/message-schema.ts';
import { nameInSegment, topicPathSegment } from '@grapevine/shared/contracts/messages/topic-name.ts';
import { patternSegmentSchema, topicPatternSchema } from '@grapevine/shared/contracts/messages/topic-pattern.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { hlcHexMs } from '@grapevine/shared/log/hlc.ts';
import { z } from 'zod';
import { earlierToken, requiredConsistency, tokenJoiner, tokenParameter } from '../contract/consistency-header.ts';
import { bodyErrors, publishErrors } from '../contract/errors.ts';
import { flagSchema, ifNoneMatch, writeQuerySchema } from '../contract/requests.ts';
import { content, type EndpointRequest, endpoint, type Parameter } from '../endpoint.ts';

const patternParameter: Parameter = {
  name: 'pattern',
  in: 'path',
  schema: patternSegmentSchema,
  description: 'A topic name, or a prefix followed by *, as one path segment: in the URL, a slash in it becomes %2F.',
};

const setSchemaQuerySchema = writeQuerySchema.extend({
  force: flagSchema
    .optional()
    .describe('`true` also accepts a schema that may reject messages which the current one accepts.'),
});
/** The body of a message to check. */
const checkBodySchema = z.strictObject({ body: draftSchema.shape.body });

const schemaInfoSchema = z.object({
  pattern: z.string(),
  version: z.int().min(1),
  /** The principal who set this version. */
  author: z.string(),
  at: z.iso.datetime(),
});
const schemaListSchema = z.object({ items: z.array(schemaInfoSchema) });

const changedSchemaSchema = z.object({
  pattern: z.string(),
  version: z.int().min(1),
  /** Nodes that have the change on disk. */
  heldBy: z.int().min(1),
  token: tokenSchema,
  warnings: z.array(z.string()).describe('Keywords and formats that check nothing because they are unknown.'),
});

export const schemaEndpoints = [
  endpoint({
    method: 'get',
    path: '/schemas',
    id: 'listSchemas',
    tag: 'schemas',
    summary: 'List schemas',
    description: 'The schemas that cover a topic which the caller may read or write, in byte order of their patterns.',
    scope: operations.listSchemas.scope,
    parameters: [tokenParameter, ifNoneMatch],
    responses: content('The patterns that have a schema.', { name: 'SchemaList', of: schemaListSchema }),
    errors: ['INVALID_CURSOR', 'NOT_YET'],
    async handle({ request, caller }, { cluster }) {
      const { items } = await cluster.call(caller, 'listSchemas', { consistency: requiredConsistency(request) });
      return { body: { items: items.map(infoOf) } };
    },
  }),
  endpoint({
    method: 'put',
    path: '/schemas/{pattern}',
    id: 'setSchema',
    tag: 'schemas',
    summary: 'Set a schema',
    description:
      'Messages to topics that the pattern selects must then match this JSON Schema. If several patterns select a topic, only the most specific one applies. A schema that could reject messages which the current one accepts is refused, unless `force` is set.',
    scope: operations.setSchema.scope,
    parameters: [patternParameter, earlierToken],
    query: setSchemaQuerySchema,
    body: {
      name: 'JsonSchema',
      of: jsonSchemaSchema,
      example: { type: 'object', required: ['crates'] },
      label: 'schema',
    },
    responses: [
      {
        status: 200,
        description: 'The schema is on disk. Nodes apply it as soon as they have received it.',
        schema: { name: 'ChangedSchema', of: changedSchemaSchema },
        headers: ['Grapevine-Consistency'],
      },
    ],
    errors: [...publishErrors, 'INVALID_CURSOR', 'NOT_YET', 'SCHEMA_INVALID', 'SCHEMA_INCOMPATIBLE'],
    async handle({ request, caller, query, body: schema }, { cluster }) {
      const pattern = patternOf(request);
      const joined = tokenJoiner(request);
      const changed = await cluster.call(caller, 'setSchema', {
        pattern,
        schema,
        ...query,
        consistency: requiredConsistency(request),
      });
      const { version, heldBy, warnings } = changed;
      const token = joined(changed.token);
      return { headers: { [consistencyHeader]: token }, body: { pattern, version, heldBy, token, warnings } };
    },
  }),
  endpoint({
    method: 'get',
    path: '/schemas/{pattern}',
    id: 'getSchema',
    tag: 'schemas',
    summary: 'Read a schema',
    description: 'The JSON Schema for a pattern, or the one that applies to a topic.',
    scope: operations.readSchema.scope,
    parameters: [patternParameter, tokenParameter, ifNoneMatch],
    responses: content(
      'The schema.',
      { name: 'JsonSchema', of: jsonSchemaSchema },
      'Content-Location',
      'Grapevine-Schema-Version',
    ),
    errors: ['INVALID_CURSOR', 'NOT_FOUND', 'NOT_YET'],
    async handle({ request, caller }, { cluster }) {
      const pattern = patternOf(request);
      const found = await cluster.find(caller, 'readSchema', { pattern, consistency: requiredConsistency(request) });
      if (found === undefined) throw new GrapevineError('NOT_FOUND', `No schema applies to ${pattern}.`);
      const headers = {
        'grapevine-schema-version': String(found.version),
        'content-location': `${request.baseUrl}/schemas/${topicPathSegment(found.pattern)}`,
      };
      return { headers, body: found.schema };
    },
  }),
  endpoint({
    method: 'post',
    path: '/schemas/{pattern}/check',
    id: 'checkMessage',
    tag: 'schemas',
    summary: 'Check a message',
    description: 'Whether a message with this body would be accepted. Nothing is published.',
    scope: operations.checkBody.scope,
    parameters: [patternParameter],
    body: { name: 'MessageToCheck', of: checkBodySchema, example: { body: '{"crates":4}' } },
    responses: [
      {
        status: 200,
        description: 'The body matches this schema.',
        schema: { name: 'SchemaInfo', of: schemaInfoSchema },
        headers: [],
      },
    ],
    errors: [...bodyErrors, 'NOT_FOUND', 'SCHEMA_MISMATCH'],
    async handle({ request, caller, body: { body } }, { cluster }) {
      return { body: infoOf(await cluster.call(caller, 'checkBody', { pattern: patternOf(request), body })) };
    },
  }),
  endpoint({
    method: 'delete',
    path: '/schemas/{pattern}',
    id: 'removeSchema',
    tag: 'schemas',
    summary: 'Remove a schema',
    description: 'Removes the schema for exactly this pattern. A repeated request has the same result.',
    scope: operations.setSchema.scope,
    parameters: [patternParameter, earlierToken],
    query: writeQuerySchema,
    responses: [{ status: 204, description: 'The change is on disk.', headers: ['Grapevine-Consistency'] }],
    errors: ['DISK_FULL', 'DISK_FAILED', 'OUTCOME_UNKNOWN', 'INVALID_CURSOR', 'NOT_FOUND', 'NOT_YET'],
    async handle({ request, caller, query }, { cluster }) {
      const pattern = patternOf(request);
      const joined = tokenJoiner(request);
      const { token } = await cluster.call(caller, 'setSchema', {
        pattern,
        ...query,
        consistency: requiredConsistency(request),
      });
      return { status: 204, headers: { [consistencyHeader]: joined(token) } };
    },
  }),
];

function patternOf({ params }: EndpointRequest): string {
  return parseInput(topicPatternSchema, nameInSegment(String(params['pattern'])), 'pattern');
}

function infoOf({ pattern, version, author, hlc }: SchemaInfo): z.output<typeof schemaInfoSchema> {
  return { pattern, version, author, at: new Date(hlcHexMs(hlc)).toISOString() };
}
