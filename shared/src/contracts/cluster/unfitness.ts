/** Why a node is not fit to own groups and the topics of conditional publishes. */
import { z } from 'zod';

export type UnfitReason =
  | 'out-of-service'
  | 'asking'
  | 'wrong-clock'
  | 'other-rules'
  | 'other-voters'
  | 'behind'
  | 'unchecked-holes'
  | 'old-data'
  | 'disk-trouble'
  | 'disk-reserve'
  | 'dates-ahead'
  | 'slow';

export const unfitnessSchema = z.object({
  /** An `UnfitReason`. Later releases can add others. */
  reason: z.string(),
  /** A sentence about "this node". */
  found: z.string(),
  /** What an operator should do, as a clause. Null if the state passes in a moment, or the node's `trouble` has it. */
  remedy: z.string().nullable(),
  /** Whether the node still owns slots while no voter is fit. It then serves what it can. */
  isLastResort: z.boolean(),
});
export type Unfitness = z.infer<typeof unfitnessSchema>;

/** The field of GraphQL's `ClusterNode` that `unfitnessSchema` decodes. */
export const unfitnessFields = 'unfitness { reason found remedy isLastResort }';
