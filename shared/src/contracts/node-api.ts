/**
 * The node's internal HTTP API (`/v1`). Nodes validate requests with these schemas, and the cluster client validates
 * responses.
 */

import { z } from 'zod';
import { estimateSchema } from '../progress/progress.ts';
import { agreementSchema } from './cluster/agreement.ts';
import { ineligibilitySchema } from './cluster/ineligibility.ts';
import { diskUsageSchema, pruningSchema } from './cluster/node-space.ts';
import { boundedList } from './input/bounded-list.ts';
import { expected } from './input/expected.ts';
import { hashSchema, hlcSchema, originSchema, sizeSchema, tokenSchema } from './input/identifiers.ts';
import { limits } from './limits.ts';
import { messageSchema } from './messages/message.ts';
import { publishRequestSchema } from './messages/publish.ts';
import { historyKinds } from './positions/expired-history.ts';

export const eraseRequestSchema = z.strictObject({
  ids: boundedList(hashSchema, 1, limits.idsPerRead),
  /** Also erases all other messages with the key of the only id. */
  allVersions: z.literal(true).optional(),
  acks: publishRequestSchema.shape.acks,
  timeoutMs: publishRequestSchema.shape.timeoutMs,
});
/** Describes the option `allVersions` in the APIs. */
export const allVersionsText =
  'Also erase all other messages with the same key in the topic. With `messages:post`, the call is `FORBIDDEN` and erases nothing if another author has written one of them.';
export const eraseResponseSchema = z.object({ heldBy: z.int().min(1), token: tokenSchema });

export const topicSchema = z.object({
  name: z.string(),
  count: z.int().min(0),
  /** Sum of the message ids modulo 2^256: equal on every node with the same messages, in any order. */
  digest: hashSchema,
  /** The newest message's clock value. */
  lastHlc: hlcSchema,
});
export type Topic = z.infer<typeof topicSchema>;

export const topicsResponseSchema = z.object({
  items: z.array(topicSchema),
  next: z.string().nullable(),
  /** Covers everything in this response. */
  token: tokenSchema,
});
export type TopicsResponse = z.infer<typeof topicsResponseSchema>;

/** A page in topic order: by `(hlc, origin, seq)`. */
export const messagesResponseSchema = z.object({
  topic: topicSchema,
  items: z.array(messageSchema),
  hasNext: z.boolean(),
  hasPrevious: z.boolean(),
  /**
   * The cursor to continue a search by author or headers that ended before it found `limit` messages, because a node
   * limits how many messages one request searches.
   */
  stop: z.string().optional(),
  /**
   * These three fields are only for callers that send `grapevine-watermarks`; see `watermarks.ts`. A message's cursor
   * is its position followed by `watermarks`. `lateCursors` are complete cursors for the first messages of the page, if
   * these messages arrived late. `end` is the cursor to continue from after the page.
   */
  watermarks: z.string().optional(),
  lateCursors: z.array(z.string()).optional(),
  end: z.string().optional(),
  /** Covers everything in this response. */
  token: tokenSchema,
});
export type MessagesResponse = z.infer<typeof messagesResponseSchema>;

/**
 * One item per id, in the order of the request; null if the node does not have the message. `erased` lists the ids of
 * messages of which only the hashes are left.
 */
export const messagesByIdResponseSchema = z.object({
  items: z.array(messageSchema.nullable()),
  erased: z.array(hashSchema),
});

export const signedHeadSchema = z.object({
  origin: originSchema,
  size: sizeSchema,
  root: hashSchema,
  hlc: hlcSchema,
  publicKey: hashSchema,
  signature: z.string().regex(/^[0-9a-f]{128}$/, expected('128 hexadecimal digits')),
});
export type SignedHeadJson = z.infer<typeof signedHeadSchema>;

export const headsResponseSchema = z.object({ node: z.string(), root: hashSchema, heads: z.array(signedHeadSchema) });
export type HeadsResponse = z.infer<typeof headsResponseSchema>;

export const rootResponseSchema = z.object({
  node: z.string(),
  origin: originSchema,
  root: hashSchema,
  messages: sizeSchema,
  origins: sizeSchema,
  token: tokenSchema,
});
export type RootResponse = z.infer<typeof rootResponseSchema>;

/** Concatenated hashes in base64url, which is shorter than hex: locating a fork among a million entries takes 4 KB. */
const hashesSchema = z.base64url().max(16_384);

export const originRootResponseSchema = z.object({
  origin: originSchema,
  size: sizeSchema,
  root: hashSchema,
  peaks: hashesSchema.optional(),
});

export const consistencyResponseSchema = z.object({
  origin: originSchema,
  from: sizeSchema,
  to: sizeSchema,
  path: z.array(hashSchema),
});

export const subtreeResponseSchema = z.object({
  origin: originSchema,
  level: z.int().min(0).max(48),
  index: sizeSchema,
  hash: hashSchema,
});
export const belowResponseSchema = z.object({ below: hashesSchema });

/** Result of comparing one origin's log on two nodes, at the smaller of the two sizes. */
export const originStateSchema = z.enum(['equal', 'behind', 'ahead', 'forked']);
export const originComparisonSchema = z.object({
  origin: originSchema,
  state: originStateSchema,
  sizeA: sizeSchema,
  sizeB: sizeSchema,
  /** How many entries `a` is behind or ahead; 0 when equal or forked. */
  by: sizeSchema,
  /** The first entry that differs, and its id on both sides. Absent if too many logs forked to locate each fork. */
  fork: z.object({ seq: sizeSchema, a: hashSchema, b: hashSchema }).optional(),
});
export type OriginComparison = z.infer<typeof originComparisonSchema>;

/** `verdict` is the worst of the origins; a node both behind and ahead is `diverged`, which is lag, not corruption. */
export const comparisonSchema = z.object({
  a: z.string(),
  b: z.string(),
  verdict: z.enum(['equal', 'behind', 'ahead', 'diverged', 'forked']),
  behindBy: sizeSchema,
  aheadBy: sizeSchema,
  origins: z.array(originComparisonSchema),
});
export type Comparison = z.infer<typeof comparisonSchema>;

/** One side of a fork: the head that a node reported for a log, and the proof for it. */
const forkSideSchema = z.object({
  head: signedHeadSchema,
  /** Root over the first `size` entries of the head's log. */
  root: hashSchema,
  /** Proves that the head's log begins with those entries (RFC 6962 section 2.1.2). */
  path: z.array(hashSchema).max(128),
  /** Id of the first entry that differs. */
  id: hashSchema,
});
/**
 * Two histories that one origin has signed. This data proves the fork to third parties: both heads are signed, both
 * paths lead to roots of the same size, and these roots differ.
 */
export const forkSchema = z.object({
  origin: originSchema,
  /** The first entry that differs. */
  seq: sizeSchema,
  /** The size at which the two logs were compared: the size of the shorter log. */
  size: sizeSchema,
  own: forkSideSchema,
  other: forkSideSchema,
  /** The node that reported the other side most recently. */
  peer: z.string(),
  foundMs: z.int().min(0),
  seenMs: z.int().min(0),
  /** When the peer's log stopped differing; null while the fork is open. */
  endedMs: z.int().min(0).nullable(),
});
export type ForkSide = z.infer<typeof forkSideSchema>;
export type Fork = z.infer<typeof forkSchema>;

export const forksResponseSchema = z.object({ forks: z.array(forkSchema) });

export const memberStateSchema = z.enum(['alive', 'suspect', 'dead', 'left']);
export type MemberState = z.infer<typeof memberStateSchema>;

/** Progress of a node that is far behind and streams segments from a peer. */
export const catchUpSchema = z.object({
  /** Name of the peer. */
  from: z.string(),
  /** Messages received so far, and (`of`) how many the node was missing when the stream began. */
  entries: sizeSchema,
  of: sizeSchema,
  /** Average since the stream began. */
  bytesPerSecond: sizeSchema,
});
export type CatchUp = z.infer<typeof catchUpSchema>;

/** The corrupted segments, tree nodes and view records that a node has ever found in its data, repaired or not. */
const corruptionHistorySchema = z.object({ records: sizeSchema, lastFoundMs: z.int().min(0).nullable() });
export type DamageHistory = z.infer<typeof corruptionHistorySchema>;

const memberSchema = z.object({
  name: z.string(),
  origin: originSchema,
  /** Base URL of the member's HTTP API. */
  http: z.string(),
  /** `host:port` of the member's gossip socket. */
  udp: z.string(),
  state: memberStateSchema,
  /** Wall clock in milliseconds when the member started, or higher: it increases with every start. */
  bootEpoch: z.int().min(0),
  incarnation: z.int().min(0),
  heartbeat: z.int().min(0),
  /** Versions of the node protocol that the member supports. */
  versions: z.object({ lowest: z.int(), highest: z.int() }),
  /** The origin of another live process with the same name, if there is such a process. */
  rival: originSchema.optional(),
  /** Total number of messages that this member last reported; 0 if it has not reported any. */
  messages: sizeSchema,
  /** Whether the member is far behind or a slow voter, so that clients should use other nodes. */
  catchingUp: z.boolean().optional(),
  /**
   * Null if no catch-up is running. Like the following fields, this field is present only in the responding node's own
   * record.
   */
  catchUp: catchUpSchema.nullable().optional(),
  /** The steps of long work that are under way, such as the steps of a repair. */
  progress: z.array(estimateSchema).optional(),
  /** Start time in milliseconds since 1970, by the node's current clock. */
  startedMs: z.int().optional(),
  /** The code that the node runs. */
  version: z.string().optional(),
  commit: z.string().optional(),
  /** Corrupted segments in quarantine that are not repaired yet. */
  quarantined: z.int().min(0).optional(),
  /** Corrupted records of views that were rebuilt from the logs since the node started. */
  mendedViews: z.int().min(0).optional(),
  damage: corruptionHistorySchema.optional(),
  /** The names of the first few objects of the archive that the node has found broken and could not repair. */
  brokenObjects: z.array(z.string()).optional(),
  /** Why the node rejects publishes, such as a full disk; null if the node accepts publishes. */
  trouble: z.string().nullable().optional(),
  /** Open forks between the node's logs and the logs of other nodes. */
  forks: z.int().min(0).optional(),
  /** Absent while the database cannot be read. */
  disk: diskUsageSchema.optional(),
  /** Absent if the node does not prune. */
  pruning: pruningSchema.optional(),
  agreement: agreementSchema.optional(),
  /** The node's `node.queues.voters`. */
  voters: z.array(z.string()).readonly().optional(),
  /** Absent if the node is eligible to own slots. */
  unfitness: ineligibilitySchema.optional(),
});
export type Member = z.infer<typeof memberSchema>;

export const membersResponseSchema = z.object({
  self: z.string(),
  members: z.array(memberSchema),
  /** A later process with this node's name or origin, if there is one. This node then no longer accepts writes. */
  superseded: z.string().optional(),
  /** Origins that recently sent datagrams in protocol versions that this node does not support. */
  incompatible: z.array(z.object({ origin: originSchema, version: z.int() })),
  /** Nodes that an operator has told the cluster to forget, with the last base URLs of their HTTP APIs. */
  forgotten: z.array(z.object({ name: z.string(), http: z.string() })),
});
export type MembersResponse = z.infer<typeof membersResponseSchema>;

/** A message whose erasure was requested. The topic is empty if retention had already erased the message. */
export const erasedMessageSchema = z.object({ id: hashSchema, topic: z.string() });
export type ErasedMessage = z.infer<typeof erasedMessageSchema>;

/**
 * The data of an event `erased`. `until` covers the erasure, which the event's own token does not if other erasures
 * follow immediately.
 */
export const erasureEventSchema = erasedMessageSchema.extend({ until: tokenSchema });

/**
 * How long a node waits for what a reader of a state already has, in milliseconds. The wait times out only if messages
 * were lost with a node, or the node is far behind.
 */
export const stateWaitMs = 5_000;

/** `erased` is present if the request has `erasures`. */
export const syncResponseSchema = z.object({
  items: z.array(messageSchema),
  erased: z.array(erasedMessageSchema).optional(),
  /** What retention may have removed after `since`. Absent if nothing was removed. */
  expired: z.array(z.enum(historyKinds)).optional(),
  token: tokenSchema,
  more: z.boolean(),
});
export type SyncResponse = z.infer<typeof syncResponseSchema>;

/**
 * The operation `changes` returns `text/event-stream`. The first event `changes` is sent immediately and has no topics;
 * each later event lists the topics that changed since the previous event. `token` covers everything that the node has;
 * a topic without messages has count 0. The stream cannot be resumed: a new connection starts at the current state.
 */
export const changesEventSchema = z.object({
  token: tokenSchema,
  topics: z.array(topicSchema.pick({ name: true, count: true, digest: true })),
  /**
   * Whether a read with `token` finds every other topic as it was at the previous event. That is not so after an
   * erasure, which can hide a message before the digest of its topic changes. Nodes of release 0.7.0 never send this
   * field.
   */
  isComplete: z.boolean().optional(),
});
export type ChangesEvent = z.infer<typeof changesEventSchema>;

/**
 * The operation `stream` returns `text/event-stream`: one event `message` per entry, with a `Message` as `data` and a
 * token as `id`. A comment line every 10 s keeps idle connections open. Without `since`, the stream starts with new
 * messages. If a client reads too slowly, its stream ends with the event `cut` and the data `{"reason":"slow-reader"}`.
 * The client can resume with its last token.
 */
export const streamKeepAliveMs = 10_000;
