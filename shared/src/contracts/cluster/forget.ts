/** The schemas of the operation `forget`. */
import { z } from 'zod';
import { originSchema } from '../input/identifiers.ts';
import { memberStateSchema } from '../node-api.ts';
import { nodeNameSchema } from './repair.ts';

export const forgetRequestSchema = z.strictObject({
  /** Name of the member. */
  node: nodeNameSchema,
  /** Reports what the node knows of the member, without forgetting it. */
  dryRun: z.boolean().default(false),
});

const sizeSchema = z.int().min(0);

/** A log of which a member reported more entries than the responding node has. */
const missingLogSchema = z.object({ origin: originSchema, reported: sizeSchema, held: sizeSchema });
export type MissingLog = z.infer<typeof missingLogSchema>;

export const forgetResponseSchema = z.object({
  /** Name of the responding node. */
  node: z.string(),
  /** What the responding node knew of the member until now. */
  member: z.object({ name: z.string(), origin: originSchema, state: memberStateSchema }),
  missing: z.array(missingLogSchema),
});
export type ForgetResponse = z.infer<typeof forgetResponseSchema>;
