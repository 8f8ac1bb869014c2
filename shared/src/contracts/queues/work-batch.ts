import { z } from 'zod';
import { limits } from '../limits.ts';

/** The header with the `leaseCallHeader` of each request of a batch, in their order and separated by commas. */
export const leaseCallsHeader = 'x-grapevine-lease-calls';

/** The response has the form of `publishBatchResponseSchema`, and is sent once all requests have their responses. */
export const workBatchSchema = z.strictObject({
  works: z
    .array(
      z.strictObject({
        /** The worker's identity header. */
        identity: z.string(),
        requestId: z.string().optional(),
        group: z.string(),
        /** The request and its group are validated separately, not as part of the batch. */
        request: z.unknown(),
      }),
    )
    .min(1)
    .max(limits.leasedJobs),
});
