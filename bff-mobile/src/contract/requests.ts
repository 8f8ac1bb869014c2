/** Schemas of requests. */
import { maxCursorLength } from '@grapevine/shared/contracts/cursor.ts';
import { expected } from '@grapevine/shared/contracts/expected.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { draftSchema, tokenSchema } from '@grapevine/shared/contracts/node-api.ts';
import { groupSettingsSchema } from '@grapevine/shared/contracts/queue-api.ts';
import { topicNameSchema } from '@grapevine/shared/contracts/topic-name.ts';
import { wholeNumber } from '@grapevine/shared/contracts/whole-number.ts';
import { z } from 'zod';

/**
 * Longest accepted consistency token in characters, enough for 279 origins. The BFF sends it to a node in the URL, and URL and headers together
 * are limited to 16 KiB.
 */
const maxTokenLength = 8_192;
/** Longest list of topics in one sync, in characters. Encoded in a node's URL it can be three times as long, within the same 16 KiB. */
const maxTopicsLength = 2_000;

/** Longest `wait` of a sync in seconds. Proxies, including the gateway, abort requests without a response after 30 s. */
const maxWaitSeconds = 25;
/** Messages in one outbox: few enough for one commit, and for a phone to send all of them again. */
export const maxOutboxItems = 100;

/** `?before=end` starts at the newest message and reads backward. Cursors have at least 40 characters, so none is equal to this text. */
export const endOfTopic = 'end';

const cursorSchema = z.string().min(1).max(maxCursorLength);
const clientTokenSchema = tokenSchema.max(maxTokenLength, expected(`a token of at most ${maxTokenLength} characters`));

export const tokenHeaderSchema = clientTokenSchema.optional();

export const topicsQuerySchema = z.strictObject({
  limit: pageLimit(),
  after: topicNameSchema.optional().describe('A topic name. The page starts after it, in byte order of the names.'),
});

export const messagesQuerySchema = z
  .strictObject({
    limit: pageLimit(),
    after: cursorSchema.optional().describe('`next` or `resume` of a page that was read forward.'),
    before: cursorSchema
      .optional()
      .describe(
        `\`next\` of a page that was read backward, or \`${endOfTopic}\` to start at the newest message. Cannot be combined with \`after\`.`,
      ),
  })
  .refine(({ after, before }) => after === undefined || before === undefined, 'expected after or before, found both');

const flagSchema = z.enum(['true', 'false']).transform((value) => value === 'true');

export const writeQuerySchema = z.strictObject({
  acks: wholeNumber(1, limits.acks)
    .optional()
    .describe('Number of nodes that must have the message on disk before the response is sent. Default: 1.'),
  timeoutMs: wholeNumber(0, limits.waitMs)
    .optional()
    .describe('Longest time to wait for these nodes, in milliseconds. Default: 5,000.'),
});

export const publishQuerySchema = writeQuerySchema.extend({
  requireAcks: flagSchema
    .optional()
    .describe(
      'Whether it is an error (`TOO_FEW_COPIES`) if fewer than `acks` nodes have the message in time. Needs an idempotency key. Default: false.',
    ),
});

export const setSchemaQuerySchema = writeQuerySchema.extend({
  force: flagSchema
    .optional()
    .describe('`true` also accepts a schema that may reject messages which the current one accepts.'),
});
/** The body of a message to check. */
export const checkBodySchema = z.strictObject({ body: draftSchema.shape.body });

/** The body of a publish. The topic is in the path, and the idempotency key in a header. */
export const publishBodySchema = draftSchema.omit({ topic: true, idempotencyKey: true });
export const idempotencyKeyHeader = 'idempotency-key';
export const idempotencyKeySchema = draftSchema.shape.idempotencyKey;

export const syncQuerySchema = z.strictObject({
  since: clientTokenSchema.optional().describe('The token of the last sync. Default: start with the oldest messages.'),
  topics: z
    .string()
    .max(maxTopicsLength)
    .transform((list) => list.split(','))
    .pipe(z.array(topicNameSchema))
    .optional()
    .describe('Topic names, separated by commas. Default: all topics.'),
  newestPerKey: z
    .enum(['true', 'false'], expected('true or false'))
    .optional()
    .describe(
      'Whether to return only messages that are the newest of their `key`, to follow the state of a topic: start with the `token` of the first page of its state. An empty body ends the key.',
    ),
  limit: pageLimit(),
  erasures: z
    .enum(['true', 'false'], expected('true or false'))
    .default('false')
    .transform((text) => text === 'true')
    .describe(
      'With `true`, the response also lists messages that were erased, so that clients can remove their copies.',
    ),
  wait: wholeNumber(0, maxWaitSeconds).default(0).describe('Seconds to wait for new messages if there are none yet.'),
});

/** The body of an outbox. Each item is validated separately, so that an invalid one does not affect the others. */
export const outboxBodySchema = z.strictObject({
  items: z.custom<readonly unknown[]>(
    (value) => Array.isArray(value) && value.length >= 1 && value.length <= maxOutboxItems,
    expected(`1 to ${maxOutboxItems} items`),
  ),
});
export const outboxItemSchema = draftSchema.required({ idempotencyKey: true });
export type OutboxItem = z.infer<typeof outboxItemSchema>;

const readableCursorSchema = z.string().min(1).max(maxCursorLength).optional().describe('`next` of the previous page.');

export const queuesQuerySchema = z.strictObject({ limit: pageLimit(), after: topicsQuerySchema.shape.after });
export const queueQuerySchema = z.strictObject({ limit: pageLimit(), after: readableCursorSchema });

const momentSchema = z.iso.datetime({ offset: true });

/** Settings of a group. Those that are left out stay as they are. */
export const groupChangesSchema = z.strictObject({
  topics: groupSettingsSchema.shape.topics.describe('Default: the topic with the name of the group.'),
  ordered: z
    .boolean()
    .optional()
    .describe('Whether messages with the same key are delivered in order, one at a time. Default: false.'),
  maxAttempts: groupSettingsSchema.shape.maxAttempts.describe(
    'After this many failed attempts, a message becomes a dead letter. Default: 5.',
  ),
  maxInFlight: groupSettingsSchema.shape.maxInFlight.describe(
    'Messages that workers can have at the same time. Default: 1,000.',
  ),
  paused: z.boolean().optional().describe('Whether messages wait until the group continues. Default: false.'),
  skipBefore: momentSchema
    .optional()
    .describe('A new group skips messages that were published before this time. Other groups ignore it.'),
});

export const replayBodySchema = z.strictObject({
  from: momentSchema.describe('Messages that were published since this time are delivered once more.'),
});

/** For resources that have no options. */
export const noQuerySchema = z.strictObject({});

function pageLimit() {
  return wholeNumber(1, limits.pageSize)
    .default(limits.defaultPageSize)
    .describe(`Maximum number of items. Default: ${limits.defaultPageSize}.`);
}
