/**
 * Every operation of a node's API. The node's routes, the calls of the cluster client, and the scopes of BFFs and
 * gateway derive from this table. Nodes reject unknown parameters and members, so while the previous release may run, a
 * new parameter needs a new operation or a header.
 */

import { z } from 'zod';
import { maxDepth } from '../merkle/locate-difference.ts';
import { checkpointSchema, fullStatementSchema, nonceSchema } from './cluster/audit.ts';
import { forgetRequestSchema, forgetResponseSchema } from './cluster/forget.ts';
import { messageProofSchema } from './cluster/proof.ts';
import { holdingsSchema, pruningStateSchema } from './cluster/pruning-api.ts';
import { relayResponseSchema, relayUpdateSchema, sourceSchema } from './cluster/relay.ts';
import { nodeNameSchema, repairReportSchema, repairRequestSchema, repairResponseMs } from './cluster/repair.ts';
import * as revocation from './edge/revocation.ts';
import { hashSchema, originSchema } from './input/identifiers.ts';
import { parseInput } from './input/parse.ts';
import {
  consistentQuery,
  flagParameter,
  jsonParameter,
  limitParameter,
  listParameter,
  sizeParameter,
  textParameter,
  timeParameter,
} from './input/query-parameters.ts';
import { wholeNumber } from './input/whole-number.ts';
import { limits } from './limits.ts';
import { messageSchema } from './messages/message.ts';
import { examinedCountSchema, messageCountSchema } from './messages/message-count.ts';
import * as schemas from './messages/message-schema.ts';
import { overviewRequestSchema, overviewResponseSchema } from './messages/overview.ts';
import { publishRequestSchema, publishResponseSchema } from './messages/publish.ts';
import { publishBatchResponseSchema, publishBatchSchema } from './messages/publish-batch.ts';
import { publishIfRequestSchema, publishIfResponseSchema } from './messages/publish-if.ts';
import { topicOfSegment } from './messages/topic-name.ts';
import { topicPatternSchema } from './messages/topic-pattern.ts';
import * as api from './node-api.ts';
import type { DecodedResponse, Operation, SentRequest } from './operation.ts';
import * as diagnosis from './queues/diagnosis-api.ts';
import * as jobs from './queues/job-api.ts';
import * as control from './queues/job-control-api.ts';
import * as queues from './queues/queue-api.ts';
import { workBatchSchema } from './queues/work-batch.ts';
import type { Scope } from './scopes.ts';

const kib = 1024;
/** An empty object. A handler with this response returns nothing. */
const nothing: z.ZodType = z.object({});

const ofTopic = {
  method: 'GET',
  scope: 'messages:read',
  params: { topic: topicOfSegment },
  node: 'lastWriter',
} as const;
const pageQuery = consistentQuery.extend({
  limit: limitParameter,
  after: textParameter.optional(),
  before: textParameter.optional(),
  direction: z.enum(['forward', 'backward']).default('forward'),
  author: textParameter.optional(),
  key: textParameter.optional(),
  /** The `headers` of a `MessageFilter`. */
  headers: jsonParameter.optional(),
  /** By the time of the messages' clock values: from `fromMs` (inclusive) to `untilMs` (exclusive). */
  fromMs: timeParameter.optional(),
  untilMs: timeParameter.optional(),
});
const ofMessage = {
  method: 'GET',
  scope: 'messages:read',
  params: { id: (id: string) => parseInput(hashSchema, id, 'id') },
  query: consistentQuery,
  node: 'withData',
} as const;

const messageOperations = {
  /** Publishes of several callers, each of which is accepted or rejected like one `publish`. */
  publishBatch: {
    method: 'POST',
    path: '/v1/publishes',
    scope: 'perItem',
    body: publishBatchSchema,
    maxBytes: 'ofMessages',
    response: publishBatchResponseSchema,
    repeatable: false,
    node: 'any',
  },
  publish: {
    method: 'POST',
    path: '/v1/messages',
    scope: ['messages:write', 'messages:post'],
    body: publishRequestSchema,
    invalidBody: (issues) =>
      issues.every(({ path }) => path.length === 3 && path[2] === 'topic') ? 'INVALID_TOPIC' : 'INVALID_ARGUMENT',
    maxBytes: 'ofMessages',
    response: publishResponseSchema,
    repeatable: 'withKeys',
    waits: 'forAcks',
    node: 'any',
  },
  /**
   * Throws `KEY_CHANGED` unless `newest` is the newest message of the key. The operation also requires `messages:read`
   * for the topic. Nodes whose work queues are off respond with `NOT_FOUND`.
   */
  publishIf: {
    method: 'POST',
    path: '/v1/conditional-messages',
    scope: ['messages:write', 'messages:post'],
    body: publishIfRequestSchema,
    maxBytes: 'ofMessages',
    response: publishIfResponseSchema,
    repeatable: true,
    node: 'owner',
  },
  /** Messages in topic order, for both directions. */
  readPage: { ...ofTopic, path: '/v1/topics/:topic/messages', query: pageQuery, response: api.messagesResponseSchema },
  /** Like `readPage`, but only the newest message of each key, without keys that ended. */
  readState: { ...ofTopic, path: '/v1/topics/:topic/state', query: pageQuery, response: api.messagesResponseSchema },
  /** Counts from a `ReaderPosition`; `after` is a whole cursor. */
  countMessages: {
    ...ofTopic,
    path: '/v1/topics/:topic/count',
    query: consistentQuery.extend({ after: textParameter.optional(), since: textParameter.optional() }),
    response: messageCountSchema,
    node: 'withData',
  },
  /** Counts what other principals have written after the token `since`, without edits and deleted messages. */
  countUnread: {
    ...ofTopic,
    path: '/v1/topics/:topic/unread',
    query: consistentQuery.extend({ since: textParameter.optional() }),
    response: examinedCountSchema,
    node: 'withData',
  },
  /** Throws `NOT_FOUND` if the topic has no messages. */
  readTopic: { ...ofTopic, path: '/v1/topics/:topic', query: consistentQuery, response: api.topicSchema },
  /** Topics in byte order of their names, after the name `after`. */
  listTopics: {
    method: 'GET',
    path: '/v1/topics',
    scope: 'messages:read',
    query: consistentQuery.extend({ limit: limitParameter, after: textParameter.optional() }),
    response: api.topicsResponseSchema,
    node: 'lastWriter',
  },
  /** Like `listTopics` for a selection, with the last message and the result of `countUnread` for each topic. */
  readOverview: {
    method: 'POST',
    path: '/v1/overview',
    scope: 'messages:read',
    query: consistentQuery.extend({ limit: limitParameter, after: textParameter.optional() }),
    body: overviewRequestSchema,
    // A position for each topic, with the longest token that a BFF accepts.
    maxBytes: 1024 * kib,
    response: overviewResponseSchema,
    repeatable: true,
    onlyReads: true,
    node: 'lastWriterWithData',
  },
  readMessages: {
    method: 'GET',
    path: '/v1/messages',
    scope: 'messages:read',
    query: consistentQuery.extend({
      ids: listParameter.pipe(z.array(hashSchema).max(limits.idsPerRead, `expected at most ${limits.idsPerRead} ids`)),
    }),
    response: api.messagesByIdResponseSchema,
    node: 'withData',
  },
  /** Throws `ERASED` if only the hash of the message is left. */
  readMessage: { ...ofMessage, path: '/v1/messages/:id', response: messageSchema },
  /** Proves that a message is in its origin's signed log. The proof of an erased message has no entry. */
  proveMessage: { ...ofMessage, path: '/v1/messages/:id/proof', response: messageProofSchema },
  /**
   * Messages that `since` does not cover, in order for each origin. Without `since`, the result starts with the first
   * messages.
   */
  sync: {
    method: 'GET',
    path: '/v1/sync',
    scope: 'messages:read',
    query: consistentQuery.extend({
      limit: limitParameter,
      since: textParameter.optional(),
      /** A selection; see `syncQueryOf`. */
      topics: listParameter.optional(),
      filter: jsonParameter.optional(),
      erasures: flagParameter,
      newestPerKey: flagParameter,
    }),
    response: api.syncResponseSchema,
    node: 'any',
  },
  /**
   * Events with messages as they are committed, or with erasures. Without `since`, the stream starts with new events.
   */
  stream: {
    method: 'GET',
    path: '/v1/stream',
    scope: 'messages:read',
    query: z.strictObject({
      topic: textParameter.optional(),
      since: textParameter.optional(),
      erasures: flagParameter,
      newestPerKey: flagParameter,
    }),
    node: 'any',
  },
  /**
   * Events that name the topics that change, for callers that cache responses. The operation requires the scope for all
   * topics.
   */
  changes: { method: 'GET', path: '/v1/changes', scope: 'messages:read', node: 'any' },
  /**
   * Erases the bodies of messages on all nodes; all or none. Throws `NOT_FOUND` with the index of the first message
   * that the node does not have.
   */
  erase: {
    method: 'POST',
    path: '/v1/erasures',
    scope: ['messages:erase', 'messages:post'],
    query: consistentQuery,
    body: api.eraseRequestSchema,
    // The largest number of ids takes 7 KB.
    maxBytes: 16 * kib,
    response: api.eraseResponseSchema,
    repeatable: true,
    waits: 'forAcks',
    node: 'withData',
  },
} as const satisfies Record<string, Operation>;

/** Callers that may read or write a topic may use its schema. */
const schemaUse = { scope: ['messages:read', 'messages:write', 'messages:post'], node: 'withData' } as const;
const ofSchema = {
  ...schemaUse,
  params: { pattern: (text: string) => parseInput(topicPatternSchema, text, 'pattern') },
};

const schemaOperations = {
  /**
   * Sets the schema for the topics that `pattern` selects; without `schema`, removes the schema. Throws
   * `SCHEMA_INVALID`, `SCHEMA_INCOMPATIBLE` unless `force` is set, or `NOT_FOUND` if there is no schema to remove.
   * Setting the current schema changes nothing.
   */
  setSchema: {
    method: 'POST',
    path: '/v1/schemas',
    scope: 'cluster:admin',
    query: consistentQuery,
    body: schemas.setSchemaRequestSchema,
    // A schema with all characters escaped, and the other members.
    maxBytes: 6 * schemas.schemaLimits.length + 4 * kib,
    response: schemas.setSchemaResponseSchema,
    overwrites: true,
    repeatable: true,
    waits: 'forAcks',
    node: 'withData',
  },
  /** The schemas that cover a topic which the caller may read or write, in byte order of their patterns. */
  listSchemas: {
    ...schemaUse,
    method: 'GET',
    path: '/v1/schemas',
    query: consistentQuery,
    response: schemas.schemasResponseSchema,
  },
  /** The schema for a pattern, or the schema that applies to a topic. Throws `NOT_FOUND`. */
  readSchema: {
    ...ofSchema,
    method: 'GET',
    path: '/v1/schemas/:pattern',
    query: consistentQuery,
    response: schemas.schemaResponseSchema,
  },
  /** Checks a message body with the schema that `readSchema` returns. Throws `SCHEMA_MISMATCH` or `NOT_FOUND`. */
  checkBody: {
    ...ofSchema,
    method: 'POST',
    path: '/v1/schemas/:pattern/check',
    body: schemas.checkBodyRequestSchema,
    maxBytes: 'ofMessages',
    response: schemas.schemaInfoSchema,
    repeatable: true,
    onlyReads: true,
  },
} as const satisfies Record<string, Operation>;

/** Handlers also check that the caller may read all topics of the group. */
const ofGroup = {
  scope: 'queues:work',
  params: { group: (segment: string) => parseInput(queues.groupNameSchema, topicOfSegment(segment), 'group') },
  node: 'owner',
} as const;
const groupCommand = {
  ...ofGroup,
  method: 'POST',
  // A request about 100 jobs with the longest reasons takes 100 KB.
  maxBytes: 128 * kib,
  response: nothing,
  repeatable: true,
} as const;
/** JSON in a string takes up to twice its size. Stacks are smaller than results. */
const settlementBytes = groupCommand.maxBytes + 2 * limits.leasedJobs * limits.resultBytes;
const groupReaders = ['queues:work', 'cluster:inspect'] as const;
const diagnosisRead = { ...groupCommand, scope: groupReaders, onlyReads: true } as const;
const partQuery = z.strictObject({ limit: limitParameter, after: textParameter.optional() });

/** A node whose work queues are off responds to these operations with `NOT_FOUND`. */
export const queueOperations = {
  /**
   * Requests of several workers. Each request is served like a `work` that leases one more job, without waiting for
   * that job.
   */
  workBatch: {
    method: 'POST',
    path: '/v1/works',
    scope: 'perItem',
    body: workBatchSchema,
    // The largest batch that BFFs send.
    maxBytes: 1024 * kib,
    response: publishBatchResponseSchema,
    repeatable: true,
    node: 'named',
  },
  /**
   * Settles jobs, and then leases the next jobs. A busy worker needs only this request. The wait for the first job also
   * delays the results.
   */
  work: {
    ...groupCommand,
    path: '/v1/queues/:group/work',
    body: queues.workRequestSchema,
    maxBytes: settlementBytes,
    response: queues.workResponseSchema,
    waits: 'forJobs',
  },
  /** Returns jobs as soon as there are any, and an empty list after `waitMs`. */
  lease: {
    ...groupCommand,
    path: '/v1/queues/:group/lease',
    body: queues.leaseRequestSchema,
    response: queues.leaseResponseSchema,
    waits: 'forJobs',
  },
  /** Reports the outcomes of jobs. */
  settle: {
    ...groupCommand,
    path: '/v1/queues/:group/settle',
    body: queues.settleRequestSchema,
    maxBytes: settlementBytes,
    response: queues.settleResponseSchema,
  },
  extend: {
    ...groupCommand,
    path: '/v1/queues/:group/extend',
    body: queues.extendRequestSchema,
    response: queues.extendResponseSchema,
  },
  /** Records the progress of jobs for their readers. Reports about jobs that the worker no longer has are ignored. */
  reportProgress: {
    ...groupCommand,
    path: '/v1/queues/:group/progress',
    body: jobs.progressRequestSchema,
    maxBytes: groupCommand.maxBytes + 2 * limits.leasedJobs * limits.progressBytes,
  },
  /** The states of jobs, for their authors and for callers that may inspect the group. */
  readJobs: {
    ...groupCommand,
    path: '/v1/queues/:group/jobs',
    scope: [...groupReaders, 'messages:write', 'messages:post'],
    body: jobs.readJobsRequestSchema,
    response: jobs.readJobsResponseSchema,
  },
  /** Returns as soon as jobs have changed since `readJobs` returned them, or after `waitMs`. */
  jobChanges: {
    ...groupCommand,
    path: '/v1/queues/:group/job-changes',
    body: jobs.jobChangesRequestSchema,
    response: jobs.jobChangesResponseSchema,
    waits: 'forNews',
  },
  /**
   * Settles a job as cancelled. The operation changes nothing if the job is settled, or if `readJobs` would report the
   * job as unknown.
   */
  cancelJob: {
    ...groupCommand,
    path: '/v1/queues/:group/cancel',
    scope: ['queues:work', 'messages:write', 'messages:post'],
    body: control.oneJobSchema,
  },
  /** Returns cancellations of jobs that workers may have as soon as there are any, and an empty list after `waitMs`. */
  waitForCancellations: {
    ...groupCommand,
    path: '/v1/queues/:group/cancellations',
    body: control.cancellationsRequestSchema,
    response: control.cancellationsResponseSchema,
    waits: 'forNews',
  },
  /**
   * Leases one dead letter. The group has the name of the dead-letter topic. Throws `DEAD_LETTER_IN_USE` if the letter
   * is leased already.
   */
  leaseDeadLetter: {
    ...groupCommand,
    path: '/v1/queues/:group/lease-dead-letter',
    body: control.oneJobSchema,
    response: control.deadLetterLeaseSchema,
    waits: 'forJobs',
  },
  /**
   * Reports that the responses to these requests have reached no worker. Their jobs return to the queue at once, and
   * use no attempt.
   */
  abandon: { ...groupCommand, path: '/v1/queues/:group/abandon', body: queues.abandonRequestSchema },
  /** Throws `GROUP_IN_USE` if the group exists with other topics or another order. */
  defineGroup: { ...groupCommand, path: '/v1/queues/:group', body: queues.groupSettingsSchema, overwrites: true },
  /** Ends a group. Until it is defined again, other operations throw `NO_GROUP`. */
  removeGroup: { ...groupCommand, path: '/v1/queues/:group/remove', body: nothing, overwrites: true },
  /** Delivers messages again. A late repetition would undo the work that follows the first replay. */
  replayGroup: {
    ...groupCommand,
    path: '/v1/queues/:group/replay',
    body: queues.replayRequestSchema,
    repeatable: 'afterFailure',
    overwrites: true,
  },
  /** The state of a group, and a page of its unsettled messages. */
  inspectGroup: {
    ...ofGroup,
    method: 'GET',
    path: '/v1/queues/:group',
    scope: groupReaders,
    query: partQuery,
    response: queues.groupReportSchema,
  },
  /**
   * The failed attempts of a job that have a stack trace. Being the job's author is not enough to read these attempts.
   */
  readFailedAttempts: {
    ...diagnosisRead,
    path: '/v1/queues/:group/failed-attempts',
    body: control.oneJobSchema,
    response: diagnosis.failedAttemptsSchema,
  },
  /** The jobs whose ending is recorded: dead and cancelled jobs, and jobs that keep their result. */
  listFinishedJobs: {
    ...ofGroup,
    method: 'GET',
    path: '/v1/queues/:group/finished-jobs',
    scope: groupReaders,
    query: partQuery,
    response: diagnosis.finishedJobsSchema,
  },
  /** Counts dead letters by their reasons. The parameter `group` is the dead-letter topic. */
  summarizeDeadLetters: {
    ...diagnosisRead,
    path: '/v1/queues/:group/dead-letter-summary',
    body: nothing,
    response: diagnosis.letterSummarySchema,
  },
  /**
   * Finds the dead letters that a summary has counted, as far as they are left. The parameter `group` is the
   * dead-letter topic.
   */
  findDeadLetters: {
    ...diagnosisRead,
    path: '/v1/queues/:group/dead-letter-search',
    body: diagnosis.letterSearchSchema,
    response: diagnosis.foundLettersSchema,
  },
  /** The groups that the caller may inspect, by name. */
  listGroups: {
    method: 'GET',
    path: '/v1/queues',
    scope: groupReaders,
    query: partQuery,
    response: queues.groupListSchema,
    node: 'withQueues',
  },
  /**
   * For nodes that claim groups. A vote only reports what is on the voter's disk, so the operation needs only the same
   * scope as other reads of the voter's state.
   */
  vote: {
    method: 'POST',
    path: '/v1/queue-votes',
    scope: 'cluster:read',
    body: queues.voteRequestSchema,
    // Claims to all groups take 8 KB.
    maxBytes: 32 * kib,
    response: queues.voteResponseSchema,
    repeatable: true,
    node: 'named',
  },
} as const satisfies Record<string, Operation>;

const ofNode = { method: 'GET', scope: 'cluster:read', node: 'named' } as const;
/** These operations throw `NOT_FOUND` if the node has fewer entries of the origin than the request refers to. */
const ofLog = { ...ofNode, params: { id: (id: string) => parseInput(originSchema, id, 'origin') } };
const adminCommand = { method: 'POST', scope: 'cluster:admin', repeatable: true, node: 'named' } as const;

const clusterOperations = {
  /** The members of the cluster, as a node sees them. That node comes first. */
  members: { ...ofNode, path: '/v1/members', response: api.membersResponseSchema, node: 'any' },
  /** The root over all logs, and a token that covers all logs. */
  root: { ...ofNode, path: '/v1/root', response: api.rootResponseSchema, node: 'any' },
  /** The heads of all logs, which are enough to compare two nodes. The query selects a page of the heads. */
  heads: {
    ...ofNode,
    path: '/v1/heads',
    query: z.strictObject({ after: originSchema.optional(), limit: sizeParameter.optional() }),
    response: api.headsResponseSchema,
  },
  /** The node's members and heads, signed with the caller's nonce. */
  statement: {
    ...ofNode,
    path: '/v1/statement',
    query: z.strictObject({ nonce: nonceSchema }),
    response: fullStatementSchema,
  },
  /** The newest head of a log as a C2SP checkpoint, which the node signs with its own key. */
  checkpoint: { ...ofLog, path: '/v1/origins/:id/checkpoint', response: checkpointSchema },
  /**
   * The root over the first `size` entries of a log. `peaks` adds the roots of its complete subtrees, largest first.
   */
  originRoot: {
    ...ofLog,
    path: '/v1/origins/:id/root',
    query: z.strictObject({ size: sizeParameter.optional(), peaks: flagParameter }),
    response: api.originRootResponseSchema,
  },
  /** Proves that the first `from` entries of a log are a prefix of the first `to` entries (RFC 6962 section 2.1.2). */
  proveConsistency: {
    ...ofLog,
    path: '/v1/origins/:id/consistency',
    query: z
      .strictObject({ from: sizeParameter, to: sizeParameter })
      .refine(({ from, to }) => from <= to, 'expected from to be at most to'),
    response: api.consistencyResponseSchema,
  },
  /**
   * The hash of the complete subtree over leaves [index·2^level, (index+1)·2^level). With `depth`, the 2^depth hashes
   * that are `depth` levels below that subtree's root instead, from left to right.
   */
  subtree: {
    ...ofLog,
    path: '/v1/origins/:id/subtree',
    query: z
      .strictObject({ level: wholeNumber(0, 48), index: sizeParameter, depth: wholeNumber(1, maxDepth).optional() })
      .refine(({ level, depth = 0 }) => depth <= level, 'expected depth to be at most level'),
    response: api.subtreeResponseSchema.or(api.belowResponseSchema),
  },
  /**
   * A node's rules, vector and members. Other nodes ask for this state, and take the node's time from the header
   * `Date`.
   */
  pruningState: { ...ofNode, path: '/v1/pruning', response: pruningStateSchema },
  /** Which entries of a log a node has not erased. Other nodes ask for this list to compare their messages. */
  holdings: {
    ...ofLog,
    path: '/v1/origins/:id/holdings',
    query: z.strictObject({ from: sizeParameter }),
    response: holdingsSchema,
  },
  /**
   * A stream of the signed segments that `since` does not cover, for other nodes. The operation also requires
   * `messages:read` for all topics.
   */
  segments: {
    ...ofNode,
    path: '/v1/segments',
    query: z.strictObject({
      since: textParameter.optional(),
      origins: listParameter
        .pipe(z.array(originSchema).max(limits.tokenOrigins, `expected at most ${limits.tokenOrigins} origins`))
        .refine((origins) => new Set(origins).size === origins.length, 'expected each origin once')
        .optional(),
      limitBytes: wholeNumber(1, 2 ** 48 - 1).optional(),
    }),
  },
  /** Compares the node (`a`) with the member `peer` (`b`), whose signatures it verifies. */
  compare: {
    ...ofNode,
    path: '/v1/compare',
    query: z.strictObject({ peer: nodeNameSchema }),
    response: api.comparisonSchema,
  },
  /** The evidence of all forks that the node has recorded, open forks first. */
  forks: { ...ofNode, path: '/v1/forks', response: api.forksResponseSchema },
  /** Makes the node check its stored data immediately and repair corruption. */
  repair: {
    ...adminCommand,
    path: '/v1/repair',
    body: repairRequestSchema,
    maxBytes: 4 * kib,
    response: repairReportSchema,
    waits: repairResponseMs,
  },
  /**
   * Makes the node forget a member that is gone for good, and tell the other nodes. Throws `NODE_ALIVE` if the member
   * is not gone.
   */
  forget: {
    ...adminCommand,
    path: '/v1/forget',
    body: forgetRequestSchema,
    maxBytes: kib,
    response: forgetResponseSchema,
  },
} as const satisfies Record<string, Operation>;

const ofRevocations = { scope: ['cluster:revoke', 'cluster:admin'], node: 'withData' } as const;

const revocationOperations = {
  /**
   * Makes all gateways reject a token, a session, or what a principal was issued so far. Throws `TOO_MANY_REVOCATIONS`.
   */
  revoke: {
    ...ofRevocations,
    method: 'POST',
    path: '/v1/revocations',
    body: revocation.revokeRequestSchema,
    // The longest token, with all characters escaped.
    maxBytes: 100 * kib,
    response: revocation.revokeResponseSchema,
    repeatable: true,
    waits: revocation.revocationLimits.spreadMs,
  },
  /** The newest revocations that still apply. */
  listRevocations: {
    ...ofRevocations,
    method: 'GET',
    path: '/v1/revocations',
    scope: [...ofRevocations.scope, 'cluster:inspect'],
    query: revocation.revocationsQuerySchema,
    response: revocation.revocationsResponseSchema,
  },
  /**
   * The long poll of gateways. Gateways retry the poll themselves. As a repeatable call, the poll would keep idle BFFs
   * checking the health of the polled node.
   */
  followRevocations: {
    ...ofRevocations,
    method: 'POST',
    path: '/v1/revocations/changes',
    body: revocation.followRequestSchema,
    // A position with 4,000 origins.
    maxBytes: 256 * kib,
    response: revocation.followResponseSchema,
    repeatable: false,
    waits: 'forNews',
  },
} as const satisfies Record<string, Operation>;

/**
 * Signals and presence. BFFs call these operations for all their clients, so they require their scopes for all topics.
 */
const relayOperations = {
  relay: {
    method: 'POST',
    path: '/v1/relay',
    scope: 'messages:write',
    body: relayUpdateSchema,
    // The largest update that a BFF sends, with every character escaped.
    maxBytes: 16 * kib * kib,
    response: relayResponseSchema,
    repeatable: false,
    node: 'named',
  },
  /** Events with the signals and members of the topics that a BFF watches. */
  followRelay: {
    method: 'GET',
    path: '/v1/relay',
    scope: 'messages:read',
    query: z.strictObject({ source: sourceSchema }),
    node: 'named',
  },
} as const satisfies Record<string, Operation>;

/** Express tries routes in this order, so the frequent operations come first. */
export const operations = {
  ...messageOperations,
  ...queueOperations,
  ...relayOperations,
  ...schemaOperations,
  ...revocationOperations,
  ...clusterOperations,
};

export type Operations = typeof operations;
export type OperationName = keyof Operations;
export type RequestOf<Name extends OperationName> = SentRequest<Operations[Name]>;
export type ResponseOf<Name extends OperationName> = DecodedResponse<Operations[Name]>;

/**
 * Returns the scopes of which the caller of an operation needs one; an empty list if each item of the request has its
 * own caller.
 */
export function scopesOf(name: OperationName): readonly Scope[] {
  const { scope }: Operation = operations[name];
  if (typeof scope !== 'string') return scope;
  return scope === 'perItem' ? [] : [scope];
}

/**
 * Returns what the speed of an operation at a node depends on: only its `cpu`, also its `disk`, or also a `majority` of
 * the voters. BFFs keep the three kinds apart, so that trouble with one kind does not hold up the other kinds.
 */
export function bottleneckOf(name: OperationName): 'cpu' | 'disk' | 'majority' {
  const operation: Operation = operations[name];
  // Nodes keep signals and presence only in memory.
  if (operation.method === 'GET' || operation.onlyReads === true || name === 'relay') return 'cpu';
  return operation.node === 'owner' || name === 'workBatch' ? 'majority' : 'disk';
}
