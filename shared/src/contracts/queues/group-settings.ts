/**
 * The settings of a group, under the names of the public APIs. Nodes, APIs and the command line derive their forms from
 * these schemas, or are checked against `EveryField`.
 */
import { z } from 'zod';
import { boundedList } from '../input/bounded-list.ts';
import { limits } from '../limits.ts';
import { messageFilterSchema } from '../messages/message-filter.ts';
import { readableTopicSchema } from '../messages/topic-name.ts';

/** Workers get at most `jobs` in any `perMs` milliseconds, all together. Every attempt counts. */
export const rateLimitSchema = z.strictObject({
  jobs: z.int().min(1).max(limits.rateJobs),
  perMs: z.int().min(1).max(limits.ratePeriodMs),
});
export type RateLimit = z.output<typeof rateLimitSchema>;

/**
 * What a request can change. Settings that the request leaves out stay as they are, and null turns a setting off.
 * Topics, filter and order cannot change once the group has delivered messages. The descriptions are written for the
 * REST API.
 */
export const groupChangesSchema = z.strictObject({
  topics: boundedList(readableTopicSchema, 1, limits.groupTopics)
    .optional()
    .describe('Default: the topic with the name of the group.'),
  filter: messageFilterSchema
    .optional()
    .describe(
      'The group skips messages that lack any of these values. With `topics` and without `filter`, it has none.',
    ),
  ordered: z
    .boolean()
    .optional()
    .describe('Whether messages with the same key are delivered in order, one at a time. Default: false.'),
  orderAcrossAuthors: z
    .boolean()
    .optional()
    .describe(
      'Orders jobs by their key, ignoring the prefix of the author: `~ada~A1`, `~bob~A1` and `A1` are one key, which workers get as `A1`. Implies `ordered`. Default: false.',
    ),
  maxAttempts: z
    .int()
    .min(1)
    .max(limits.attempts)
    .optional()
    .describe('After this many failed attempts, a message becomes a dead letter. Default: 5.'),
  maxInFlight: z
    .int()
    .min(1)
    .max(limits.inFlight)
    .optional()
    .describe('Messages that workers can have at the same time. Default: 1,000.'),
  rateLimit: rateLimitSchema
    .nullable()
    .optional()
    .describe('All workers together get at most `jobs` in any `perMs` milliseconds. Default: null, which is no limit.'),
  maxDepth: z
    .int()
    .min(1)
    .max(limits.depth)
    .nullable()
    .optional()
    .describe(
      'With about so many unsettled messages, publishes to its topics fail with `QUEUE_FULL`. Default: null, which is no limit.',
    ),
  leaseMs: z
    .int()
    .min(limits.minLeaseMs)
    .max(limits.maxLeaseMs)
    .nullable()
    .optional()
    .describe(
      'Milliseconds for which a worker has a job without extending its lease. Default: null, which is `node.queues.leaseMs`.',
    ),
  keepResults: z
    .boolean()
    .optional()
    .describe('Whether the results of all jobs are kept, also of those that do not ask for it. Default: false.'),
  paused: z.boolean().optional().describe('Whether messages wait until the group continues. Default: false.'),
});
export type GroupChanges = z.output<typeof groupChangesSchema>;

const count = z.int().min(0);

/**
 * The settings that a group has. A new setting has to be optional here, because stored groups and the nodes of the
 * previous release do not have it.
 */
export const currentSettingsSchema = z.object({
  topics: z.array(z.string()),
  filter: messageFilterSchema.optional(),
  ordered: z.boolean(),
  orderAcrossAuthors: z.boolean(),
  maxAttempts: count,
  maxInFlight: count,
  rateLimit: rateLimitSchema.optional(),
  maxDepth: count.optional(),
  leaseMs: count.optional(),
  keepResults: z.boolean(),
  paused: z.boolean(),
} satisfies Record<keyof GroupChanges, z.ZodType>);
export type CurrentSettings = z.output<typeof currentSettingsSchema>;

/** The settings that every supported release knows. Unlike `addedSettings`, nodes need not list them in votes. */
type KnownToAll =
  'topics' | 'filter' | 'ordered' | 'maxAttempts' | 'maxInFlight' | 'rateLimit' | 'maxDepth' | 'keepResults' | 'paused';

/**
 * The first release of each later setting. Any voter can become the owner of a group, so nodes list these settings in
 * their votes, and refuse to turn a setting on while a voter does not list that setting. An entry stays here while
 * owners of the previous release look for that entry in votes.
 */
export const addedSettings = {
  orderAcrossAuthors: '0.4.0',
  leaseMs: '0.7.0',
} as const satisfies Record<Exclude<keyof GroupChanges, KnownToAll>, string>;
export type AddedSetting = keyof typeof addedSettings;
