import type { Api } from '@grapevine/client/transport/api.ts';
import { z } from 'zod';
import { type Check, codeOf, notChecked, reasonOf } from './check.ts';
import { waitUntil } from './wait-until.ts';

/** Time for all nodes to converge after the last fault, on a busy machine, in milliseconds. */
export const convergenceMs = 60_000;
/** Time for one response, with retries, in milliseconds. */
export const retryForMs = 20_000;

const rootsSchema = z.object({
  cluster: z.object({
    nodes: z.array(z.object({ name: z.string(), root: z.string().nullable() })),
    consistency: z.object({ verdict: z.string() }),
  }),
});
const rootsQuery = '{ cluster { nodes { name root } consistency { verdict } } }';

/** The nodes with their roots, and the verdict on them. Throws `FORBIDDEN` without the scope `cluster:read`. */
export async function readRoots(api: Api, retryMs: number): Promise<z.infer<typeof rootsSchema>['cluster']> {
  return rootsSchema.parse(await api.graphql(rootsQuery, {}, { retryForMs: retryMs })).cluster;
}

/** Waits until all nodes have the same root. Fails only if nodes that respond still differ after `deadlineMs`. */
export async function checkRoots(api: Api, deadlineMs = convergenceMs): Promise<Check> {
  const name = 'all roots are equal';
  const startedMs = performance.now();
  let nodes: z.infer<typeof rootsSchema>['cluster']['nodes'] = [];
  let passed: boolean;
  try {
    passed = await waitUntil(async () => {
      const cluster = await readRoots(api, Math.min(retryForMs, deadlineMs));
      ({ nodes } = cluster);
      return cluster.consistency.verdict === 'equal' && new Set(nodes.map(({ root }) => root)).size === 1;
    }, deadlineMs);
  } catch (error) {
    if (codeOf(error) !== 'FORBIDDEN') return notChecked(name, reasonOf(error));
    return { ...notChecked(name, 'the token lacks the scope cluster:read'), isOptional: true };
  }
  const roots = nodes.map((node) => `${node.name} ${node.root?.slice(0, 16) ?? 'no response'}`).join(', ');
  const found = `${roots}, after ${((performance.now() - startedMs) / 1_000).toFixed(1)} s`;
  const known = nodes.flatMap(({ root }) => root ?? []);
  if (!passed && known.length < nodes.length && new Set(known).size <= 1) return notChecked(name, found);
  return { name, passed, found };
}
