import { signedHeadSchema } from '@grapevine/shared/contracts/node-api.ts';
import { z } from 'zod';
import { ask, type DataOf } from './graphql.ts';

export type OriginComparison = DataOf<'comparison'>['cluster']['compare']['origins'][number];

export type RepairReport = DataOf<'repair'>['repair'];
export type SetAsideReport = NonNullable<RepairReport['origins'][number]['setAside']>;

const sideSchema = z.object({ id: z.string(), root: z.string(), path: z.array(z.string()), head: signedHeadSchema });
export type ForkSide = z.infer<typeof sideSchema>;

const forkSchema = z.object({
  origin: z.string(),
  seq: z.number(),
  size: z.number(),
  own: sideSchema,
  other: sideSchema,
  peer: z.string(),
  foundAt: z.string(),
  endedAt: z.string().nullable(),
});
export type Fork = z.infer<typeof forkSchema>;

/** The browser verifies the evidence of forks without trust in the server, so it also checks their format. */
const evidenceSchema = z.array(z.object({ name: z.string(), forkEvidence: z.array(forkSchema).nullable() }));

/** Compares the nodes `a` and `b`, and reads every node's evidence of forks. Throws like `ask`. */
export async function readComparison(a: string, b: string) {
  const { compare, nodes } = (await ask('comparison', { a, b })).cluster;
  return { compare, nodes: evidenceSchema.parse(nodes) };
}
