import { z } from 'zod';
import { limits } from '../limits.ts';

/** The response to a batch is sent once all of its publishes have their responses. */
export const publishBatchSchema = z.strictObject({
  publishes: z
    .array(
      z.strictObject({
        /** The caller's identity header. */
        identity: z.string(),
        requestId: z.string().optional(),
        /** A publish request, which is validated by itself. */
        request: z.unknown(),
      }),
    )
    .min(1)
    .max(limits.publishBatch),
});
export type PublishInBatch = z.infer<typeof publishBatchSchema>['publishes'][number];

/** The responses in the order of the publishes. */
export const publishBatchResponseSchema = z.object({
  responses: z.array(
    z.object({
      status: z.int(),
      /** Value of the header `Retry-After`. */
      retryAfter: z.string().optional(),
      body: z.unknown(),
    }),
  ),
});
export type PublishBatchResponse = z.infer<typeof publishBatchResponseSchema>;
