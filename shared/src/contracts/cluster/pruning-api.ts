/** What nodes ask each other before they prune, and after they have missed entries that are pruned. */
import { z } from 'zod';

const seq = z
  .int()
  .min(0)
  .max(2 ** 48 - 1);

export const pruningStateSchema = z.object({
  /** A consistency token for everything that the node has. */
  token: z.string(),
  /** A digest of its retention rules and of `pruneAfterSeconds`. */
  rules: z.string(),
  /** False while it may have messages whose erasure it has missed. */
  isReconciled: z.boolean(),
  /** The node still has every erasure and every end of a key that was written after this time. */
  keptSinceMs: z.int().min(0),
});
export type PruningState = z.infer<typeof pruningStateSchema>;

/** Which entries of a log a node has not erased, from a requested entry on. */
export const holdingsSchema = z.object({
  /** The start of the gap that contains the requested entry. That entry itself if it is not pruned. */
  prunedFrom: seq,
  /** The first entry that this response does not describe. The requested one if the node's log does not have it. */
  endSeq: seq,
  held: z.array(seq),
});
export type Holdings = z.infer<typeof holdingsSchema>;
