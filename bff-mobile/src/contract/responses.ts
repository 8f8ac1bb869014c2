/** Schemas of responses. To save data on phones, fields with their default value are omitted. */
import { hashSchema, memberStateSchema, originSchema, tokenSchema } from '@grapevine/shared/contracts/node-api.ts';
import { z } from 'zod';

const size = z.int().min(0);
/** Cursor of the next page in the same direction; null at the end. */
const next = z.string().nullable().default(null);

export const messageSchema = z.object({
  id: hashSchema,
  topic: z.string(),
  author: z.string(),
  /** Time at which the first node accepted the message: ISO 8601 in UTC with milliseconds. */
  at: z.iso.datetime(),
  body: z.string(),
  /** Default: `defaultContentType`. */
  contentType: z.string().optional(),
  key: z.string().optional(),
  /** Default: no headers. */
  headers: z.record(z.string(), z.string()).optional(),
  origin: originSchema,
  seq: size,
});

export const topicSchema = z.object({
  name: z.string(),
  count: size,
  digest: hashSchema,
  /** Time of the newest message. */
  lastAt: z.iso.datetime(),
});

export const topicPageSchema = z.object({ items: z.array(topicSchema), next });
/** Messages are in topic order, newest last, for both directions. */
export const messagePageSchema = z.object({
  items: z.array(messageSchema),
  next,
  resume: z
    .string()
    .optional()
    .describe(
      'Only on a page that ends with the newest message. Pass it as `after` at any later time to get the messages that have arrived since.',
    ),
});

/** The newest message of each key, in topic order like other pages. */
export const statePageSchema = messagePageSchema.omit({ resume: true }).extend({
  token: tokenSchema.describe(
    'Covers everything on this page. To follow the state, pass the token of the first page as `since` to `/sync`, together with `newestPerKey=true`.',
  ),
});

/** Used for publishes and for items of an outbox. */
const idMayChange = z
  .boolean()
  .describe(
    'Whether another message, published with the same idempotency key at the same time, may still replace this one. False without a key, and if `acks` is a majority of the nodes while all nodes are available.',
  );

export const publishedSchema = z.object({
  id: hashSchema,
  origin: originSchema,
  seq: size,
  /** Nodes that have the message on disk. */
  heldBy: z.int().min(1),
  idMayChange,
  token: tokenSchema,
});

/** Result of one item of an outbox: the stored message, or the error. */
export const outboxResultSchema = z.union([
  z.object({
    idempotencyKey: z.string(),
    id: hashSchema,
    origin: originSchema,
    seq: size,
    heldBy: z.int().min(1),
    /** True if an earlier request had already stored the message. */
    duplicate: z.boolean(),
    idMayChange,
  }),
  z.object({
    /** Absent if the item has no valid key. */
    idempotencyKey: z.string().optional(),
    error: z.object({
      code: z.string(),
      title: z.string(),
      detail: z.string(),
      /** Whether a retry can succeed. If not, the item must be changed or dropped. */
      retryable: z.boolean(),
    }),
  }),
]);

/** One result for each item, in the same order. */
export const outboxSchema = z.object({
  results: z.array(outboxResultSchema),
  /** Covers all accepted messages; absent if there are none. */
  token: tokenSchema.optional(),
});

export const syncSchema = z.object({
  items: z.array(messageSchema),
  erased: z.array(hashSchema).optional().describe('Ids of erased messages; present with `erasures=true`.'),
  token: tokenSchema,
  more: z.boolean(),
});

export const schemaInfoSchema = z.object({
  pattern: z.string(),
  version: z.int().min(1),
  /** The principal who set this version. */
  author: z.string(),
  at: z.iso.datetime(),
});
export const schemaListSchema = z.object({ items: z.array(schemaInfoSchema) });

export const changedSchemaSchema = z.object({
  pattern: z.string(),
  version: z.int().min(1),
  /** Nodes that have the change on disk. */
  heldBy: z.int().min(1),
  token: tokenSchema,
  warnings: z.array(z.string()).describe('Keywords and formats that check nothing because they are unknown.'),
});

/** The state of a group of workers. */
export const groupSchema = z.object({
  name: z.string(),
  topics: z.array(z.string()),
  ordered: z.boolean(),
  maxAttempts: size,
  maxInFlight: size,
  paused: z.boolean(),
  owner: z.string().nullable().describe('The node that delivers the messages; null if none does at present.'),
  depth: size.describe('Messages that are not settled, whatever they wait for.'),
  oldestAt: z.iso.datetime().nullable().describe('When the oldest of them was published.'),
  inFlight: size
    .nullable()
    .describe('Messages that workers have. Null in lists if another node than the one that responded knows it.'),
  retrying: size.describe('Messages that failed and will be tried again.'),
  deadLetters: size.describe('Messages that failed for good and were not repeated since.'),
});
export const groupListSchema = z.object({ items: z.array(groupSchema), next });

export const unsettledMessageSchema = z.object({
  id: hashSchema,
  topic: z.string(),
  key: z.string().optional(),
  publishedAt: z.iso.datetime(),
  attempts: size.describe('Failed attempts so far.'),
  why: z
    .string()
    .describe(
      'Why it is not delivered now: `no-worker`, `in-flight`, `recording`, `retry`, `scheduled`, `key` (an earlier message with its key is not settled), `previous-owner` (a worker may still have a message with its key), `damaged` (it waits for its own repair), `repair` (an earlier message is damaged and may have its key), `in-flight-limit`, `paused` or `backlog`. Later releases can add reasons.',
    ),
  until: z.iso.datetime().optional().describe('When that ends at the latest, if it is known.'),
  reason: z.string().optional().describe('Why the last attempt failed.'),
  behind: hashSchema.optional().describe('Id of the earlier message with the same key.'),
});
export const groupReportSchema = groupSchema.extend({
  unsettled: z.array(unsettledMessageSchema).describe('Messages that are not settled, in topic order.'),
  next,
});

export const deadLetterSchema = z.object({
  id: hashSchema.describe('Id of the copy in the topic `GROUP.dead`.'),
  originalId: hashSchema.optional().describe('Id of the message that failed.'),
  topic: z.string().describe('The topic of the message that failed.'),
  reason: z.string().describe('Why the last attempt failed.'),
  attempts: size,
  failedAt: z.iso.datetime(),
  key: z.string().optional(),
  contentType: z.string(),
  body: z.string(),
});
export const deadLetterPageSchema = z.object({ items: z.array(deadLetterSchema), next });

export const redriveSchema = z.object({
  redriven: size.describe('Number of dead letters that are back in their topics.'),
  refused: z
    .array(z.object({ id: hashSchema, code: z.string(), detail: z.string() }))
    .describe('Those that could not be published. They stay where they are.'),
  remaining: size.describe('Number of dead letters that are left.'),
});

export const consistencySchema = z.object({
  verdict: z.enum(['equal', 'behind', 'forked', 'unreachable']),
  nodes: z.array(
    z.object({
      name: z.string(),
      origin: originSchema,
      state: memberStateSchema,
      reachable: z.boolean(),
      root: hashSchema.nullable().default(null),
      messages: size.nullable().default(null),
    }),
  ),
  pairs: z.array(
    z.object({
      a: z.string(),
      b: z.string(),
      /** State of `a` compared with `b`. */
      state: z.enum(['equal', 'behind', 'ahead', 'diverged', 'forked', 'unreachable']),
      by: size,
    }),
  ),
});
