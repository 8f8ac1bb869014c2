/** Why a node is not eligible to own groups and the topics of conditional publishes. */
import { z } from 'zod';

export type IneligibilityReason =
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

export const ineligibilitySchema = z.object({
  /** An `IneligibilityReason`. Later releases can add other reasons. */
  reason: z.string(),
  /** A sentence about "this node". */
  found: z.string(),
  /**
   * What an operator should do, as a clause. Null if the state passes in a moment, or the node's `trouble` has the
   * remedy.
   */
  remedy: z.string().nullable(),
  /** Whether the node may still own groups as a last resort, if no voter is eligible. It then serves what it can. */
  isLastResort: z.boolean(),
});
export type Ineligibility = z.infer<typeof ineligibilitySchema>;

/** The field of GraphQL's `ClusterNode` that `ineligibilitySchema` decodes. */
export const ineligibilityFields = 'unfitness { reason found remedy isLastResort }';
