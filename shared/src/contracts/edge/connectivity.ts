import { z } from 'zod';

/** How much of the cluster a BFF reaches. Its `/readyz` has this in the field `nodes`, from 0.7.0 on. */
export const connectivitySchema = z.object({
  /** The live members, according to the best of the nodes that respond to the BFF. */
  reached: z.int().min(0),
  /** The members that have not left, or the BFF's seeds if there are more seeds. */
  known: z.int().min(0),
});
export type Connectivity = z.output<typeof connectivitySchema>;
