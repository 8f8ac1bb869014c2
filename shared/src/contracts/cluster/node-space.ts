/** What a node reports about its disk, and about the pruning that frees it. */
import { z } from 'zod';
import { agreementSchema } from './agreement.ts';

/** Not limited to safe integers: some network file systems report exabytes. */
const bytesSchema = z.number().min(0);

/** The first five sizes add up to the database's file. */
export const diskUsageSchema = z.object({
  /** Messages with their signatures, and what remains of expired messages. */
  messagesBytes: bytesSchema,
  /** The Merkle trees and heads of the logs. */
  proofsBytes: bytesSchema,
  /** The indexes that find messages by topic, id and idempotency key. */
  indexesBytes: bytesSchema,
  /** The current state of keys, and the node's own records. */
  otherBytes: bytesSchema,
  /** Free pages inside the file. */
  reusableBytes: bytesSchema,
  /**
   * Free disk space plus free pages in the file, minus the space that the node keeps free (`node.reserveBytes`). Null
   * if the file system does not report its space.
   */
  roomBytes: bytesSchema.nullable(),
  /** Negative if the data shrinks; null until the node has measured for long enough. */
  growthBytesPerDay: z.number().nullable(),
  /**
   * The days until the node refuses new messages; null if the data does not grow, or if the free space or the growth is
   * unknown.
   */
  daysUntilFull: z.number().min(0).nullable(),
});
export type DiskUsage = z.infer<typeof diskUsageSchema>;

export const pruningSchema = z.object({
  /** The value of `node.pruneAfterSeconds`. */
  afterSeconds: z.number().min(0),
  /** The entries that were pruned since the node started. */
  prunedEntries: z.int().min(0),
  /** The members for which pruning waits. */
  heldUpBy: z.array(
    z.object({
      node: z.string(),
      reason: z.enum(['behind', 'unreachable', 'earlier-release', 'other-rules', 'forked']),
    }),
  ),
});
export type PruningReport = z.infer<typeof pruningSchema>;

/** The fields of GraphQL's `ClusterNode` that `nodeSpaceSchema` decodes, apart from `agreementFields`. */
export const nodeSpaceFields = `disk { ${Object.keys(diskUsageSchema.shape).join(' ')} }
  pruning { afterSeconds prunedEntries heldUpBy { node reason } }`;

export const nodeSpaceSchema = z.object({
  name: z.string(),
  disk: diskUsageSchema.nullable(),
  pruning: pruningSchema.nullable(),
  /** The node's `agreement` may explain what holds up pruning. */
  agreement: agreementSchema.nullable(),
});
export type NodeSpace = z.infer<typeof nodeSpaceSchema>;
