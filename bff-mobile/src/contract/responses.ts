/**
 * Parts of responses that several endpoints have. To save data on phones, fields with their default value are omitted.
 */
import { z } from 'zod';

export const size = z.int().min(0);
/** Cursor of the next page in the same direction; null at the end. */
export const next = z.string().nullable().default(null);

export const idMayChange = z
  .boolean()
  .describe(
    'Whether another message, published with the same idempotency key at the same time, may still replace this one. False without a key, and if `acks` is a majority of the nodes while all nodes are available.',
  );
