import { jsonSchemaSchema } from '@grapevine/shared/contracts/message-schema.ts';
import { hashSchema } from '@grapevine/shared/contracts/node-api.ts';
import { messageProofSchema } from '@grapevine/shared/contracts/proof.ts';
import { topicSegmentSchema } from '@grapevine/shared/contracts/topic-name.ts';
import type { ErrorCode } from '@grapevine/shared/errors/catalogue.ts';
import type { Scope } from '@grapevine/shared/identity/scopes.ts';
import { z } from 'zod';
import {
  checkBodySchema,
  groupChangesSchema,
  idempotencyKeySchema,
  maxOutboxItems,
  messagesQuerySchema,
  outboxItemSchema,
  publishBodySchema,
  publishQuerySchema,
  queueQuerySchema,
  queuesQuerySchema,
  replayBodySchema,
  setSchemaQuerySchema,
  syncQuerySchema,
  tokenHeaderSchema,
  topicsQuerySchema,
  writeQuerySchema,
} from '../contract/requests.ts';
import {
  changedSchemaSchema,
  consistencySchema,
  deadLetterPageSchema,
  groupListSchema,
  groupReportSchema,
  groupSchema,
  messagePageSchema,
  messageSchema,
  outboxSchema,
  publishedSchema,
  redriveSchema,
  schemaInfoSchema,
  schemaListSchema,
  statePageSchema,
  syncSchema,
  topicPageSchema,
} from '../contract/responses.ts';

/** A header or a part of the path. */
export interface ParameterDescription {
  readonly name: string;
  readonly in: 'path' | 'header';
  readonly schema: z.ZodType;
  readonly description: string;
}

/** A response that is not an error. `schema` is absent if it has no body. */
export interface AnswerDescription {
  readonly status: number;
  readonly description: string;
  readonly schema?: { readonly name: string; readonly of: z.ZodType };
  readonly headers: readonly HeaderName[];
  /** Headers that only some of these responses have. */
  readonly optional?: readonly HeaderName[];
}

/** The documentation of one operation. Its schemas also validate requests and responses. */
export interface OperationDescription {
  readonly method: 'get' | 'post' | 'put' | 'patch' | 'delete';
  /** Path below `/mobile/v1`, in OpenAPI's notation. */
  readonly path: string;
  readonly id: string;
  readonly tag: string;
  readonly summary: string;
  readonly description: string;
  /** Required scope, or several of which one is enough. */
  readonly scope: Scope | readonly Scope[];
  readonly parameters: readonly ParameterDescription[];
  readonly query?: z.ZodObject;
  readonly body?: { readonly name: string; readonly of: z.ZodType; readonly example: unknown };
  readonly answers: readonly AnswerDescription[];
  /** Error codes in addition to `commonErrors`. */
  readonly errors: readonly ErrorCode[];
}

export const answerHeaders = {
  ETag: 'Validator of the content. If it is sent as If-None-Match, the response is 304 while the content is unchanged, at any node.',
  Link: 'The URL of the next page (RFC 8288), if there is one.',
  Location: 'The URL of the message.',
  'Content-Location': 'The URL of the schema that applies, if the request names a topic.',
  'Grapevine-Schema-Version': 'Version of the schema.',
  'Grapevine-Consistency':
    'Consistency token for the content of this response. Reads that send it include all of this content, at any node.',
} as const;
export type HeaderName = keyof typeof answerHeaders;

/** Errors that every operation can return, including those of the gateway. */
export const commonErrors: readonly ErrorCode[] = [
  'BAD_REQUEST',
  'INVALID_ARGUMENT',
  'UNAUTHENTICATED',
  'REVOKED',
  'FORBIDDEN',
  'ADDRESS_REFUSED',
  'REQUEST_TIMEOUT',
  'HEADERS_TOO_LARGE',
  'RATE_LIMITED',
  'UPSTREAM_FAILED',
  'UNAVAILABLE',
  'INTERNAL_AUTH_FAILED',
  'OVERLOADED',
  'UPSTREAM_TIMEOUT',
];
const readErrors: readonly ErrorCode[] = ['QUARANTINED', 'NOT_CACHED'];
const bodyErrors: readonly ErrorCode[] = ['INVALID_JSON', 'PAYLOAD_TOO_LARGE', 'UNSUPPORTED_MEDIA_TYPE'];
const queueErrors: readonly ErrorCode[] = ['NO_QUORUM'];
/** Of requests about one group. */
const groupErrors: readonly ErrorCode[] = [...queueErrors, 'INVALID_TOPIC', 'NO_GROUP'];
const publishErrors: readonly ErrorCode[] = [...bodyErrors, 'DISK_FULL', 'DISK_FAILED', 'OUTCOME_UNKNOWN'];

const topic: ParameterDescription = {
  name: 'topic',
  in: 'path',
  schema: topicSegmentSchema,
  description:
    'The topic name as one path segment: write a slash in it as %2F. URLs cannot contain the topics . and ..; send them as ~. and ~..',
};
const group: ParameterDescription = {
  name: 'group',
  in: 'path',
  schema: topicSegmentSchema,
  description:
    'The name of the group, written like a topic. A group that is not defined reads the topic with its own name.',
};
const pattern: ParameterDescription = {
  name: 'pattern',
  in: 'path',
  schema: z.string().regex(/^([A-Za-z0-9._:/-]{1,200}|[A-Za-z0-9._:/-]{0,199}\*|~\.{1,2})$/),
  description: 'A topic name, or a prefix followed by *, as one path segment: write a slash in it as %2F.',
};
const id: ParameterDescription = {
  name: 'id',
  in: 'path',
  schema: hashSchema,
  description: 'The id of the message, which is the hash of its content.',
};
const token: ParameterDescription = {
  name: 'Grapevine-Consistency',
  in: 'header',
  schema: tokenHeaderSchema,
  description:
    'Consistency token from an earlier response. This response then includes everything that the token covers; 409 NOT_YET if no node has all of it yet.',
};
const lookupToken: ParameterDescription = {
  ...token,
  description:
    'Consistency token from an earlier response. With it, 404 means that the message does not exist in anything that the token covers; 409 NOT_YET means that no node has all of it yet.',
};
const earlierToken: ParameterDescription = {
  ...token,
  description:
    'Consistency token from an earlier response. The token of this response covers everything that it covers.',
};
const ifNoneMatch: ParameterDescription = {
  name: 'If-None-Match',
  in: 'header',
  schema: z.string().optional(),
  description: 'The ETag of the content that the client already has.',
};

const unchanged: AnswerDescription = {
  status: 304,
  description: 'The content that the client has is unchanged.',
  headers: ['ETag'],
};

/** The responses of a read. `Link` is absent on the last page. */
function content(
  description: string,
  schema: NonNullable<AnswerDescription['schema']>,
  ...headers: readonly HeaderName[]
): readonly AnswerDescription[] {
  const optional = headers.filter((name) => name === 'Link');
  return [{ status: 200, description, schema, headers: ['ETag', ...headers], optional }, unchanged];
}

export const operations: readonly OperationDescription[] = [
  {
    method: 'get',
    path: '/topics',
    id: 'listTopics',
    tag: 'topics',
    summary: 'List topics',
    description: 'Topics with messages, in byte order of their names. Pass `next` as `after` to get the next page.',
    scope: 'messages:read',
    parameters: [token, ifNoneMatch],
    query: topicsQuerySchema,
    answers: content('A page of topics.', { name: 'TopicPage', of: topicPageSchema }, 'Link', 'Grapevine-Consistency'),
    errors: [...readErrors, 'INVALID_CURSOR', 'NOT_YET'],
  },
  {
    method: 'get',
    path: '/topics/{topic}/messages',
    id: 'listMessages',
    tag: 'messages',
    summary: 'Read a topic',
    description:
      'A page in topic order, newest last, for both directions. Without a cursor, reading starts at the oldest message and goes forward; `before=end` starts at the newest and goes backward. Pass `next` as `after` or `before` to continue in the same direction. Reading forward returns every message once, even while others write: messages that reached a node late come at the start of a page.',
    scope: 'messages:read',
    parameters: [topic, token, ifNoneMatch],
    query: messagesQuerySchema,
    answers: content(
      'A page of messages; empty for a topic without messages.',
      { name: 'MessagePage', of: messagePageSchema },
      'Link',
      'Grapevine-Consistency',
    ),
    errors: [...readErrors, 'INVALID_TOPIC', 'INVALID_CURSOR', 'NOT_YET'],
  },
  {
    method: 'get',
    path: '/topics/{topic}/state',
    id: 'readState',
    tag: 'messages',
    summary: 'Read the current state of a topic',
    description:
      'The newest message of each `key`, in pages like those of all messages. A message with an empty body ends its key, which is then no longer part of the state; messages without a key never are. Send the `Grapevine-Consistency` of each page with the request for the next one. If a key changes meanwhile, its new message follows on a later page and replaces the earlier one.',
    scope: 'messages:read',
    parameters: [topic, token, ifNoneMatch],
    query: messagesQuerySchema,
    answers: content(
      'A page of messages; empty for a topic without keys.',
      { name: 'StatePage', of: statePageSchema },
      'Link',
      'Grapevine-Consistency',
    ),
    errors: [...readErrors, 'INVALID_TOPIC', 'INVALID_CURSOR', 'NOT_YET'],
  },
  {
    method: 'post',
    path: '/topics/{topic}/messages',
    id: 'publish',
    tag: 'messages',
    summary: 'Publish a message',
    description:
      'With an idempotency key, retries are safe: they return the same message. A message that `acks` nodes have on disk is lost only if all these nodes are lost.',
    scope: 'messages:write',
    parameters: [
      topic,
      {
        name: 'Idempotency-Key',
        in: 'header',
        schema: idempotencyKeySchema,
        description: 'A key that the client chooses for each message, and sends again with every retry of it.',
      },
      earlierToken,
    ],
    query: publishQuerySchema,
    body: { name: 'Draft', of: publishBodySchema, example: { body: '4 crates of grapes' } },
    answers: [
      {
        status: 201,
        description: 'At least `acks` nodes have the message on disk.',
        schema: { name: 'Published', of: publishedSchema },
        headers: ['Location', 'ETag', 'Grapevine-Consistency'],
      },
      {
        status: 202,
        description:
          'Accepted, but fewer than `acks` nodes had it on disk within `timeoutMs`; `heldBy` is their number.',
        schema: { name: 'Published', of: publishedSchema },
        headers: ['Location', 'ETag', 'Grapevine-Consistency'],
      },
    ],
    errors: [...publishErrors, 'INVALID_TOPIC', 'INVALID_CURSOR', 'SCHEMA_MISMATCH', 'TOO_FEW_COPIES'],
  },
  {
    method: 'get',
    path: '/messages/{id}',
    id: 'getMessage',
    tag: 'messages',
    summary: 'Read one message',
    description: 'The message with this id, from any node that has it.',
    scope: 'messages:read',
    parameters: [id, lookupToken, ifNoneMatch],
    answers: content('The message.', { name: 'Message', of: messageSchema }, 'Grapevine-Consistency'),
    errors: [...readErrors, 'INVALID_CURSOR', 'NOT_FOUND', 'ERASED', 'NOT_YET'],
  },
  {
    method: 'delete',
    path: '/messages/{id}',
    id: 'eraseMessage',
    tag: 'messages',
    summary: 'Erase a message',
    description:
      'Erases the body, headers and other texts of the message on all nodes, also on those that are away now. Its id, position and proof remain; reading it then returns 410. A repeated request has the same result.',
    scope: 'messages:erase',
    parameters: [id, earlierToken],
    query: writeQuerySchema,
    answers: [
      {
        status: 204,
        description: 'The request is on disk. Reads that send the token do not return the message any more.',
        headers: ['Grapevine-Consistency'],
      },
    ],
    errors: ['DISK_FULL', 'DISK_FAILED', 'OUTCOME_UNKNOWN', 'INVALID_CURSOR', 'NOT_FOUND'],
  },
  {
    method: 'get',
    path: '/messages/{id}/proof',
    id: 'getProof',
    tag: 'messages',
    summary: 'Prove a message',
    description:
      'The proof that the message is in the signed log of the node that accepted it (RFC 6962). Clients can verify it themselves, without trust in the cluster.',
    scope: 'messages:read',
    parameters: [id, lookupToken, ifNoneMatch],
    answers: content('The proof.', { name: 'Proof', of: messageProofSchema }, 'Grapevine-Consistency'),
    errors: [...readErrors, 'INVALID_CURSOR', 'NOT_FOUND', 'NOT_YET'],
  },
  {
    method: 'get',
    path: '/sync',
    id: 'sync',
    tag: 'offline',
    summary: 'Fetch new messages',
    description:
      'Messages that the client has not received yet, from any node. Send the last `token` as `since`; without it, the response starts with the oldest messages. If `more` is true, send the next request immediately. With `wait`, the response is delayed until there are new messages, at most for this many seconds.',
    scope: 'messages:read',
    parameters: [token, ifNoneMatch],
    query: syncQuerySchema,
    answers: content(
      'New messages, and the token for the next request.',
      { name: 'Delta', of: syncSchema },
      'Grapevine-Consistency',
    ),
    errors: [...readErrors, 'INVALID_CURSOR', 'NOT_YET'],
  },
  {
    method: 'post',
    path: '/outbox',
    id: 'sendOutbox',
    tag: 'offline',
    summary: 'Send messages written offline',
    description: `Up to ${maxOutboxItems} messages, oldest first. The response has one result per item, in the same order. Valid items are accepted together and in order. If the response is lost or the whole request fails with a retryable error, the items may be stored: send the same request again. After 413, send fewer items at once.`,
    scope: 'messages:write',
    parameters: [earlierToken],
    query: publishQuerySchema,
    body: {
      name: 'Outbox',
      of: z.strictObject({ items: z.array(outboxItemSchema).min(1).max(maxOutboxItems) }),
      example: { items: [{ topic: 'orders/eu', body: '2 more', idempotencyKey: 'order-17' }] },
    },
    answers: [
      {
        status: 200,
        description: 'One result for each item. The token and the header are absent if no item was accepted.',
        schema: { name: 'OutboxResults', of: outboxSchema },
        headers: ['Grapevine-Consistency'],
        optional: ['Grapevine-Consistency'],
      },
    ],
    errors: [...publishErrors, 'INVALID_CURSOR', 'TOO_FEW_COPIES'],
  },
  {
    method: 'get',
    path: '/schemas',
    id: 'listSchemas',
    tag: 'schemas',
    summary: 'List schemas',
    description: 'The schemas that cover a topic which the caller may read or write, in byte order of their patterns.',
    scope: ['messages:read', 'messages:write'],
    parameters: [token, ifNoneMatch],
    answers: content('The patterns that have a schema.', { name: 'SchemaList', of: schemaListSchema }),
    errors: ['INVALID_CURSOR', 'NOT_YET'],
  },
  {
    method: 'put',
    path: '/schemas/{pattern}',
    id: 'setSchema',
    tag: 'schemas',
    summary: 'Set a schema',
    description:
      'Messages to topics that the pattern selects must then match this JSON Schema. If several patterns select a topic, only the most specific one applies. A schema that could reject messages which the current one accepts is refused, unless `force` is set.',
    scope: 'cluster:admin',
    parameters: [pattern, earlierToken],
    query: setSchemaQuerySchema,
    body: { name: 'JsonSchema', of: jsonSchemaSchema, example: { type: 'object', required: ['crates'] } },
    answers: [
      {
        status: 200,
        description: 'The schema is on disk. Nodes apply it as soon as they have received it.',
        schema: { name: 'ChangedSchema', of: changedSchemaSchema },
        headers: ['Grapevine-Consistency'],
      },
    ],
    errors: [...publishErrors, 'INVALID_CURSOR', 'NOT_YET', 'SCHEMA_INVALID', 'SCHEMA_INCOMPATIBLE'],
  },
  {
    method: 'get',
    path: '/schemas/{pattern}',
    id: 'getSchema',
    tag: 'schemas',
    summary: 'Read a schema',
    description: 'The JSON Schema for a pattern, or the one that applies to a topic.',
    scope: ['messages:read', 'messages:write'],
    parameters: [pattern, token, ifNoneMatch],
    answers: content(
      'The schema.',
      { name: 'JsonSchema', of: jsonSchemaSchema },
      'Content-Location',
      'Grapevine-Schema-Version',
    ),
    errors: ['INVALID_CURSOR', 'NOT_FOUND', 'NOT_YET'],
  },
  {
    method: 'post',
    path: '/schemas/{pattern}/check',
    id: 'checkMessage',
    tag: 'schemas',
    summary: 'Check a message',
    description: 'Whether a message with this body would be accepted. Nothing is published.',
    scope: ['messages:read', 'messages:write'],
    parameters: [pattern],
    body: { name: 'MessageToCheck', of: checkBodySchema, example: { body: '{"crates":4}' } },
    answers: [
      {
        status: 200,
        description: 'The body matches this schema.',
        schema: { name: 'SchemaInfo', of: schemaInfoSchema },
        headers: [],
      },
    ],
    errors: [...bodyErrors, 'NOT_FOUND', 'SCHEMA_MISMATCH'],
  },
  {
    method: 'delete',
    path: '/schemas/{pattern}',
    id: 'removeSchema',
    tag: 'schemas',
    summary: 'Remove a schema',
    description: 'Removes the schema for exactly this pattern. A repeated request has the same result.',
    scope: 'cluster:admin',
    parameters: [pattern, earlierToken],
    query: writeQuerySchema,
    answers: [{ status: 204, description: 'The change is on disk.', headers: ['Grapevine-Consistency'] }],
    errors: ['DISK_FULL', 'DISK_FAILED', 'OUTCOME_UNKNOWN', 'INVALID_CURSOR', 'NOT_FOUND', 'NOT_YET'],
  },
  {
    method: 'get',
    path: '/queues',
    id: 'listGroups',
    tag: 'queues',
    summary: 'List groups',
    description:
      'The groups that the caller may use, in byte order of their names. A group exists as soon as it is defined or has processed a job.',
    scope: 'queues:work',
    parameters: [ifNoneMatch],
    query: queuesQuerySchema,
    answers: content('A page of groups.', { name: 'GroupList', of: groupListSchema }, 'Link'),
    errors: queueErrors,
  },
  {
    method: 'get',
    path: '/queues/{group}',
    id: 'inspectGroup',
    tag: 'queues',
    summary: 'Inspect a group',
    description:
      'The state of a group, and why each of its messages waits. Pass `next` as `after` to get the next page of messages.',
    scope: 'queues:work',
    parameters: [group, ifNoneMatch],
    query: queueQuerySchema,
    answers: content(
      'The state of the group, and a page of its unsettled messages.',
      { name: 'GroupReport', of: groupReportSchema },
      'Link',
    ),
    errors: [...groupErrors, 'INVALID_CURSOR'],
  },
  {
    method: 'patch',
    path: '/queues/{group}',
    id: 'defineGroup',
    tag: 'queues',
    summary: 'Define, pause or resume a group',
    description:
      'Changes settings of a group; those that are left out stay as they are. Topics and order cannot change once the group has delivered messages. While a group is paused, its messages wait, and workers can still settle those that they have.',
    scope: 'queues:work',
    parameters: [group],
    body: { name: 'GroupChanges', of: groupChangesSchema, example: { maxAttempts: 10, paused: false } },
    answers: [
      {
        status: 200,
        description: 'The state of the group with its new settings.',
        schema: { name: 'Group', of: groupSchema },
        headers: [],
      },
    ],
    errors: [...queueErrors, ...bodyErrors, 'INVALID_TOPIC', 'GROUP_IN_USE'],
  },
  {
    method: 'delete',
    path: '/queues/{group}',
    id: 'removeGroup',
    tag: 'queues',
    summary: 'Remove a group',
    description:
      'Its messages are not delivered any more, and retention can erase them. Its workers get `NO_GROUP` until it is defined again; it then starts as a new group. A repeated request has the same result.',
    scope: 'queues:work',
    parameters: [group],
    answers: [{ status: 204, description: 'The group is removed.', headers: [] }],
    errors: groupErrors,
  },
  {
    method: 'post',
    path: '/queues/{group}/replay',
    id: 'replayGroup',
    tag: 'queues',
    summary: 'Repeat messages',
    description: 'Delivers every message once more that was published since a time, as if it had never been delivered.',
    scope: 'queues:work',
    parameters: [group],
    body: { name: 'Replay', of: replayBodySchema, example: { from: '2026-01-31T12:00:00Z' } },
    answers: [
      { status: 200, description: 'The state of the group.', schema: { name: 'Group', of: groupSchema }, headers: [] },
    ],
    errors: [...groupErrors, ...bodyErrors],
  },
  {
    method: 'get',
    path: '/queues/{group}/dead-letters',
    id: 'listDeadLetters',
    tag: 'queues',
    summary: 'List dead letters',
    description:
      'Messages that failed for good and were not repeated since, oldest first. They are in the topic with the name of the group, followed by `.dead`, which needs the same permissions as the group.',
    scope: 'queues:work',
    parameters: [group, ifNoneMatch],
    query: queueQuerySchema,
    answers: content('A page of dead letters.', { name: 'DeadLetterPage', of: deadLetterPageSchema }, 'Link'),
    errors: [...queueErrors, ...readErrors, 'INVALID_TOPIC', 'INVALID_CURSOR'],
  },
  {
    method: 'post',
    path: '/queues/{group}/redrive',
    id: 'redriveDeadLetters',
    tag: 'queues',
    summary: 'Repeat dead letters',
    description:
      'Publishes the oldest dead letters to their topics once more, up to 100; repeat it while `redriven` is not 0. Other groups that read these topics skip them. Also requires `messages:write`.',
    scope: 'queues:work',
    parameters: [group],
    answers: [
      {
        status: 200,
        description: 'What became of the dead letters.',
        schema: { name: 'Redrive', of: redriveSchema },
        headers: [],
      },
    ],
    errors: [...queueErrors, 'INVALID_TOPIC'],
  },
  {
    method: 'get',
    path: '/cluster/consistency',
    id: 'getConsistency',
    tag: 'cluster',
    summary: 'Compare the replicas',
    description: 'Checks now whether all nodes have the same messages.',
    scope: 'cluster:read',
    parameters: [ifNoneMatch],
    answers: content('The verdict, with the state of every node and every pair of nodes.', {
      name: 'Consistency',
      of: consistencySchema,
    }),
    errors: [],
  },
];
