import { forkSchema } from '@grapevine/shared/contracts/node-api.ts';
import { z } from 'zod';
import { ask, type DataOf } from './graphql.ts';

export type OriginComparison = DataOf<'comparison'>['cluster']['compare']['origins'][number];

export type RepairReport = DataOf<'repair'>['repair'];
export type SetAsideReport = NonNullable<RepairReport['origins'][number]['setAside']>;

const shownForkSchema = forkSchema
  .omit({ foundMs: true, seenMs: true, endedMs: true })
  .extend({ foundAt: z.iso.datetime(), endedAt: z.string().nullable() });
export type Fork = z.infer<typeof shownForkSchema>;
export type ForkSide = Fork['own'];

/** The browser verifies the evidence of forks without trust in the server, so it also checks their format. */
const evidenceSchema = z.array(z.object({ name: z.string(), forkEvidence: z.array(shownForkSchema).nullable() }));

/** Compares the nodes `a` and `b`, and reads every node's evidence of forks. Throws like `ask`. */
export async function readComparison(a: string, b: string) {
  const { compare, nodes } = (await ask('comparison', { a, b })).cluster;
  return { compare, nodes: evidenceSchema.parse(nodes) };
}
