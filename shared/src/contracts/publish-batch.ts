import { z } from 'zod';
import { limits } from './limits.ts';

/**
 * `POST /v1/publishes`: publishes of several callers. Each is accepted or rejected by itself, as if it had been sent to `/v1/messages`.
 * The response is sent once all of them have theirs.
 */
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
