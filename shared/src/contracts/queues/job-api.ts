/** The part of the node API for single jobs: their state, progress and result. */
import { z } from 'zod';
import { boundedList } from '../input/bounded-list.ts';
import { hashSchema } from '../input/identifiers.ts';
import { jsonTextSchema } from '../input/json-text.ts';
import { limits } from '../limits.ts';
import { receiptSchema } from './queue-api.ts';

/** `unknown`: the group has no such job, or the caller may not see it. */
const jobStates = ['waiting', 'running', 'done', 'dead', 'cancelled', 'erased', 'unknown'] as const;

/** The status of one job. After you add a field, `npm run check` names each BFF that does not have it. */
export const jobStatusSchema = z.object({
  id: z.string(),
  state: z.enum(jobStates),
  /** Failed attempts. */
  attempts: z.int().min(0),
  /**
   * What the job waits for, as in `waitingMessageSchema`. `recording`: its state is about to change, or is not certain
   * yet.
   */
  why: z.string().optional(),
  /** When that wait ends, in milliseconds since 1970. */
  atMs: z.number().optional(),
  /**
   * Why the last attempt failed, why a job that is done has no result, or why an `unknown` message is no job of the
   * group.
   */
  reason: z.string().optional(),
  /** What the job's worker reported last, as JSON. */
  progress: z.string().optional(),
  /** What the job's worker returned, as JSON. */
  result: z.string().optional(),
});
export type JobStatus = z.infer<typeof jobStatusSchema>;
/** The fields that every public API returns under these names. The APIs show `atMs` as `until`. */
export type PublicJobStatus = Omit<JobStatus, 'atMs'>;
/** The status of a job that exists. */
export type KnownJobStatus = JobStatus & { readonly state: Exclude<JobStatus['state'], 'unknown'> };

/** Whether no later status follows. */
export function hasEnded({ state }: JobStatus): boolean {
  return state !== 'waiting' && state !== 'running';
}

export const jobIdsSchema = boundedList(hashSchema, 1, limits.idsPerRead);
export const readJobsRequestSchema = z.strictObject({ ids: jobIdsSchema });
/** In the order of the ids. */
export const readJobsResponseSchema = z.object({ jobs: z.array(jobStatusSchema) });

export const jobChangesRequestSchema = z.strictObject({
  /** `cursor` of the previous response. */
  after: z.string().max(100).optional(),
  waitMs: z.int().min(0).max(limits.leaseWaitMs),
});
export const jobChangesResponseSchema = z.object({
  cursor: z.string(),
  /** The jobs that have changed since they were read; null if any job may have changed. */
  ids: z.array(z.string()).nullable(),
});
export type JobChangesResponse = z.infer<typeof jobChangesResponseSchema>;

export const progressRequestSchema = z.strictObject({
  reports: boundedList(
    z.strictObject({ receipt: receiptSchema, progress: jsonTextSchema(limits.progressBytes) }),
    1,
    limits.leasedJobs,
  ),
});
export type ProgressRequest = z.infer<typeof progressRequestSchema>;
