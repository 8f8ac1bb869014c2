/** The part of the node API that acts on one job: cancelling it, and taking one dead letter. */
import { z } from 'zod';
import { expected } from '../input/expected.ts';
import { hashSchema } from '../input/identifiers.ts';
import { limits } from '../limits.ts';
import { jobSchema } from './queue-api.ts';

export const oneJobSchema = z.strictObject({ id: hashSchema });

/** Without `job`, the dead letter is settled or does not exist. */
export const deadLetterLeaseSchema = z.object({ job: jobSchema.optional() });
export type DeadLetterLease = z.infer<typeof deadLetterLeaseSchema>;

export const cancellationsRequestSchema = z.strictObject({
  /** The `fencingToken` of the last cancellation that the worker knows. */
  after: z.string().regex(/^\d{1,20}$/, expected('a fencing token')),
  waitMs: z.int().min(0).max(limits.leaseWaitMs),
});
export type CancellationsRequest = z.infer<typeof cancellationsRequestSchema>;

/**
 * The cancellation of a job that a worker may have. The cancellation ends the deliveries of the job that have a lower
 * `fencingToken`.
 */
const cancellationSchema = z.object({ id: z.string(), fencingToken: z.string() });
export type Cancellation = z.infer<typeof cancellationSchema>;
/** Oldest first. */
export const cancellationsResponseSchema = z.object({ cancellations: z.array(cancellationSchema) });
