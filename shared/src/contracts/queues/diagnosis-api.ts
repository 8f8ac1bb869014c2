/** The part of the node API with which operators find out why jobs fail. */
import { z } from 'zod';
import { boundedList } from '../input/bounded-list.ts';
import { hashSchema } from '../input/identifiers.ts';
import { limits } from '../limits.ts';

const failedAttemptSchema = z.object({
  /** The number of the attempt, from 1. */
  attempt: z.int(),
  /** In milliseconds since 1970. */
  failedMs: z.number(),
  /** The principal of the worker. */
  worker: z.string(),
  reason: z.string(),
  stack: z.string(),
});
export type FailedAttempt = z.infer<typeof failedAttemptSchema>;
/** Newest first. */
export const failedAttemptsSchema = z.object({ attempts: z.array(failedAttemptSchema) });

const finishedJobSchema = z.object({
  id: z.string(),
  /** `done`, `dead` or `cancelled`. */
  state: z.string(),
  /** Failed attempts. */
  attempts: z.int(),
  /** In milliseconds since 1970. */
  finishedMs: z.number(),
  reason: z.string().optional(),
  /** The first characters of what the job's worker returned. */
  resultStart: z.string().optional(),
});
export type FinishedJob = z.infer<typeof finishedJobSchema>;
export const finishedJobsSchema = z.object({
  /** Newest first. A page can be short or empty although older jobs follow. */
  jobs: z.array(finishedJobSchema),
  /** Pass it as `after` to get the next page; null at the end. */
  next: z.string().nullable(),
});
export type FinishedJobs = z.infer<typeof finishedJobsSchema>;

/**
 * Names the dead letters that a summary has counted. The snapshot contains a consistency token, which takes 30 bytes
 * per origin.
 */
const snapshot = z.string().max(32 * limits.tokenOrigins);

const letterReasonSchema = z.object({
  /** The reason, with `#` in place of ids and numbers. */
  pattern: z.string(),
  count: z.int(),
  /** When the oldest and the newest of these dead letters were given up, in milliseconds since 1970. */
  firstMs: z.number(),
  lastMs: z.number(),
  /** The reason of the newest dead letter, and the id of its job. */
  example: z.string(),
  exampleJobId: z.string().nullable(),
});
export type LetterReason = z.infer<typeof letterReasonSchema>;

export const letterSummarySchema = z.object({
  count: z.int(),
  /** False if only the oldest dead letters were counted. */
  isComplete: z.boolean(),
  /** Null if no dead letter was counted. */
  snapshot: z.string().nullable(),
  /** The most frequent reasons first. Rare reasons can be missing. */
  reasons: z.array(letterReasonSchema),
});
export type LetterSummary = z.infer<typeof letterSummarySchema>;

export const letterSearchSchema = z.strictObject({
  snapshot,
  /** A pattern, or a reason that has this pattern. */
  reason: z.string().max(limits.failureReason).optional(),
  after: z.string().max(200).optional(),
});
export type LetterSearch = z.infer<typeof letterSearchSchema>;

export const foundLettersSchema = z.object({
  /** Oldest first. A page can be short or empty although more follow. */
  ids: z.array(z.string()),
  /** Pass it as `after` to get the next page; null at the end. */
  next: z.string().nullable(),
});
export type FoundLetters = z.infer<typeof foundLettersSchema>;

export const letterIdsSchema = boundedList(hashSchema, 1, limits.leasedJobs);
