/** The part of the node API for work queues. */

import { z } from 'zod';
import { boundedList } from '../input/bounded-list.ts';
import { expected } from '../input/expected.ts';
import { jsonTextSchema } from '../input/json-text.ts';
import { limits } from '../limits.ts';
import { messageSchema } from '../messages/message.ts';
import { readableTopicSchema } from '../messages/topic-name.ts';
import { currentSettingsSchema, groupChangesSchema } from './group-settings.ts';

const maxCount = Number.MAX_SAFE_INTEGER;
const count = z.int().min(0).max(maxCount);
/** Milliseconds since 1970, before the year 10000. Negative times are before every message. */
const timeMs = z.int().max(253_402_300_799_999);

/** A group that is not defined reads the topic with its own name. */
export const groupNameSchema = readableTopicSchema;

/** Records have 48 bits for each of the first three numbers. */
const receiptPattern = /^[0-9a-f]{32}(\.\d{1,14}){3}\.\d{1,15}$/;
/** Identifies one delivery of a message. Clients send it back as they received it. */
export const receiptSchema = z
  .string()
  .regex(receiptPattern, expected('a receipt exactly as it was received'))
  .meta({ description: 'origin.seq.epoch.counter.attempt' });

export const leaseRequestSchema = z.strictObject({
  count: z.int().min(1).max(limits.leasedJobs).default(1),
  /** How long to wait for the first job. */
  waitMs: z.int().min(0).max(limits.leaseWaitMs).default(0),
});
export type LeaseRequestInput = z.input<typeof leaseRequestSchema>;

/** The header with the id of a request for jobs. */
export const leaseCallHeader = 'x-grapevine-lease-call';
export const leaseCallSchema = z.string().regex(/^[0-9a-f]{16}$/, expected('16 hexadecimal digits'));

export const abandonRequestSchema = z.strictObject({ calls: boundedList(leaseCallSchema, 1, limits.inFlight) });

export const jobSchema = z.object({
  message: messageSchema,
  receipt: receiptSchema,
  /**
   * Increases with every delivery of the group. A resource that remembers the highest token can refuse earlier workers.
   */
  fencingToken: z.string(),
  /** The number of this attempt, from 1. */
  attempt: count,
  /** Time until the job is delivered to another worker, unless this worker extends the lease. */
  leaseMs: z.number(),
  /**
   * The idempotency key with which the message was published, if its author chose one. A second message with the same
   * key can be delivered too, if two nodes accepted the key.
   */
  idempotencyKey: z.string().optional(),
  /** Whether the job or its group asks for a result. The results of other jobs are ignored. */
  keepsResult: z.literal(true).optional(),
  /**
   * Whether nothing waits for the job's success, so that its worker may report that later, together with other jobs.
   */
  maySettleLater: z.literal(true).optional(),
});
export type Job = z.infer<typeof jobSchema>;
export const leaseResponseSchema = z.object({ jobs: z.array(jobSchema) });
export type LeaseResponse = z.infer<typeof leaseResponseSchema>;

const reason = z.string().max(limits.failureReason).default('');
const stack = z.string().max(limits.failureStack).optional();

/** What a worker says about a job. */
const outcomeSchema = z.discriminatedUnion('outcome', [
  z.strictObject({
    outcome: z.literal('done'),
    receipt: receiptSchema,
    result: jsonTextSchema(limits.resultBytes).optional(),
  }),
  z.strictObject({
    outcome: z.literal('retry'),
    receipt: receiptSchema,
    reason,
    stack,
    /** Replaces the usual delay, which grows with each attempt. */
    delayMs: z.int().min(0).max(limits.retryDelayMs).optional(),
    /** The job has not failed, so this attempt does not count. */
    postpone: z.literal(true).optional(),
  }),
  /** More attempts would be useless. */
  z.strictObject({ outcome: z.literal('reject'), receipt: receiptSchema, reason, stack }),
  /** The worker has not started the job. Another worker gets it immediately, and no attempt is counted. */
  z.strictObject({ outcome: z.literal('release'), receipt: receiptSchema }),
]);
export const settleRequestSchema = z.strictObject({
  settlements: boundedList(outcomeSchema, 1, limits.leasedJobs),
});
export type SettleRequest = z.output<typeof settleRequestSchema>;
export type SettleRequestInput = z.input<typeof settleRequestSchema>;

/** `late`: the worker no longer had the job, which may be delivered again. */
export const settleResponseSchema = z.object({ results: z.array(z.enum(['settled', 'late'])) });
export type SettleResponse = z.infer<typeof settleResponseSchema>;

export const workRequestSchema = leaseRequestSchema.extend(settleRequestSchema.shape);
export const workResponseSchema = leaseResponseSchema.extend({
  ...settleResponseSchema.shape,
  /** Set if leasing has failed. The next owner may know of leases for this call, so the BFF has to abandon the call. */
  lostCall: leaseCallSchema.optional(),
});
export type WorkResponse = z.infer<typeof workResponseSchema>;

export const extendRequestSchema = z.strictObject({ receipts: boundedList(receiptSchema, 1, limits.leasedJobs) });
/** The remaining time per receipt; 0 if the worker no longer has the job. */
export const extendResponseSchema = z.object({ leaseMs: z.array(z.number()) });
export type ExtendResponse = z.infer<typeof extendResponseSchema>;

/** The changes to the settings of a group as nodes take them; see `withNodeNames`. */
export const groupSettingsSchema = groupChangesSchema.omit({ ordered: true, paused: true }).extend({
  isOrdered: groupChangesSchema.shape.ordered,
  isPaused: groupChangesSchema.shape.paused,
  /**
   * A new group skips messages that were published before this time, in milliseconds since 1970. Existing groups ignore
   * this field.
   */
  skipBeforeMs: timeMs.optional(),
});
export type GroupSettings = z.output<typeof groupSettingsSchema>;

/**
 * Delivers again every message that was published since this time. Messages that are not settled are delivered anyway.
 */
export const replayRequestSchema = z.strictObject({ fromMs: timeMs });
export type ReplayRequest = z.output<typeof replayRequestSchema>;

/** Why an unsettled message is not delivered now. `atMs` is the time at which that ends, in milliseconds since 1970. */
export const waitingMessageSchema = z.object({
  id: z.string(),
  topic: z.string(),
  key: z.string().nullable(),
  /** When the message was published, in milliseconds since 1970. */
  publishedMs: z.number(),
  /** Failed attempts. */
  attempts: count,
  /** Not an enumeration, because a node of the next release may give other reasons. */
  why: z.string(),
  atMs: z.number().optional(),
  /** Why the last attempt failed. */
  reason: z.string().optional(),
  /** Id of the earlier message with the same key. */
  behind: z.string().optional(),
});
export type WaitingMessage = z.infer<typeof waitingMessageSchema>;

/** The workers of a group that have the same principal. */
const workerReportSchema = z.object({
  principal: z.string(),
  /** Requests that wait for jobs. */
  waiting: count,
  /** Time since the last request; 0 while a request waits. */
  idleMs: z.number(),
  doneLastMinute: count,
  failedLastMinute: count,
});
export type WorkerReport = z.infer<typeof workerReportSchema>;

/** What the workers of a group have done at its present owner. */
const groupActivitySchema = z.object({
  /** Requests that wait for jobs. An idle worker has one such request. */
  waitingWorkers: count,
  /** Time since the last request of a worker; null if the owner has seen no request. */
  idleMs: z.number().nullable(),
  doneLastMinute: count,
  /** Attempts that workers reported as failed, and leases that ended. */
  failedLastMinute: count,
  /** The workers with the newest requests, newest first. */
  workers: z.array(workerReportSchema),
});
export type GroupActivity = z.infer<typeof groupActivitySchema>;

/** The state of a group. */
const groupSummarySchema = z.object({
  group: z.string(),
  /** The node that delivers the group's messages; null if no node does at present. */
  owner: z.string().nullable(),
  ...currentSettingsSchema.omit({ ordered: true, paused: true }).shape,
  isOrdered: z.boolean(),
  isPaused: z.boolean(),
  /** Messages that are not settled, whatever they wait for. */
  depth: count,
  /** When the oldest unsettled message was published, in milliseconds since 1970; null if there is no such message. */
  oldestMs: z.number().nullable(),
  /** Messages that failed and will be tried again. */
  retrying: count,
  /** Messages that failed for good and were not redriven or discarded. */
  deadLetters: count,
  /** Messages that workers have. Only the owner knows; null if the responding node is not the owner. */
  inFlight: count.nullable(),
  /** Present only if the responding node is the owner. */
  activity: groupActivitySchema.optional(),
});
export type GroupSummary = z.infer<typeof groupSummarySchema>;

/** Nodes say `isOrdered` and `isPaused`. BFFs get the names of the public APIs. */
function withPublicNames<Summary extends GroupSummary>({ isOrdered, isPaused, ...others }: Summary) {
  return { ...others, ordered: isOrdered, paused: isPaused };
}
export type Group = ReturnType<typeof withPublicNames<GroupSummary>>;

/** Returns settings with the names that `defineGroup` takes. */
export function withNodeNames<Settings extends Partial<Record<'ordered' | 'paused', boolean | undefined>>>({
  ordered,
  paused,
  ...others
}: Settings) {
  return { ...others, isOrdered: ordered, isPaused: paused };
}

export const groupListSchema = z.object({
  groups: z.array(groupSummarySchema.transform(withPublicNames)),
  /** Pass it as `after` to get the next page; null at the end. */
  next: z.string().nullable(),
});
export type GroupList = z.input<typeof groupListSchema>;

export const groupReportSchema = groupSummarySchema
  .extend({
    owner: z.string(),
    inFlight: count,
    /** Unsettled messages, in topic order. */
    unsettled: z.array(waitingMessageSchema),
    /** Pass it as `after` to get the next page; null at the end. */
    next: z.string().nullable(),
  })
  .transform(withPublicNames);
export type GroupReport = z.input<typeof groupReportSchema>;

/** Which part of a list to return. */
export interface ListPart {
  readonly limit: number;
  readonly after?: string | undefined;
}

const origin = z.string().regex(/^[0-9a-f]{32}$/);

/**
 * A node asks a voter to vote on the node's claims. A *claim* asks to own a *slot*, which is a set of groups that have
 * the same owner.
 */
export const voteRequestSchema = z.strictObject({
  requestId: count,
  /** The node that asks, if it is about to stop and hands its groups over. */
  leaving: z.strictObject({ name: z.string(), boot: count }).optional(),
  claims: boundedList(z.strictObject({ slot: count, epoch: count, origin, boot: count }), 0, 256),
  /** The slots whose claimant will ask again before it starts. */
  preliminary: boundedList(count, 0, 256).readonly().optional(),
  /** Asks for `groups`. */
  wantsGroups: z.literal(true).optional(),
});
/** `vector` is a consistency token. */
export const voteResponseSchema = z.object({
  requestId: count,
  agreed: z.array(count),
  vector: z.string(),
  isRecovering: z.boolean(),
  /** The voters that this voter considers unable to take part. */
  doubts: z.array(z.string()),
  /** Set if the voter is not eligible to own slots. */
  rank: z.enum(['last-resort', 'unfit']).optional(),
  /** The other voters that respond to this voter. A voter that lists itself in `doubts` is treated as ineligible. */
  reached: z.array(z.object({ name: z.string(), rank: z.enum(['fit', 'last-resort', 'unfit']) })).optional(),
  /** The longest time for which the voter has lately waited for a majority, in milliseconds. */
  waitMs: z.number().nonnegative().optional(),
  /** The groups that the voter knows, for a node that has no free space to copy their records. */
  groups: z
    .array(
      z.object({
        name: z.string(),
        topics: z.array(z.string()).readonly(),
        replay: z.object({ epoch: count, counter: count }),
      }),
    )
    .optional(),
  /** The names in the voter's `addedSettings`. */
  knownSettings: z.array(z.string()),
});
