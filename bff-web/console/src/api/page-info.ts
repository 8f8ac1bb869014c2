import { z } from 'zod';

/** Decodes `pageInfo { hasNextPage endCursor }` to the cursor of the next page, or undefined at the end. */
export const forwardSchema = z
  .object({ hasNextPage: z.boolean(), endCursor: z.string().nullable() })
  .transform(({ hasNextPage, endCursor }) => ({ next: hasNextPage ? (endCursor ?? undefined) : undefined }));

/** The same for `pageInfo { hasPreviousPage startCursor }`, in a list that is read from its end. */
export const backwardSchema = z
  .object({ hasPreviousPage: z.boolean(), startCursor: z.string().nullable() })
  .transform(({ hasPreviousPage, startCursor }) => ({
    next: hasPreviousPage ? (startCursor ?? undefined) : undefined,
  }));
