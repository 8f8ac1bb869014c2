import type { DataOf } from './graphql.ts';

export type Cluster = DataOf<'clusterChanged'>['clusterChanged'];
export type ClusterNode = Cluster['nodes'][number];
export type Verdict = Cluster['consistency']['verdict'];
export type Pair = Cluster['consistency']['pairs'][number];
export type PairState = Pair['state'];

const opposite: Partial<Record<PairState, PairState>> = { behind: 'ahead', ahead: 'behind' };

/** Returns the state of `a` compared with `b`; undefined if they are the same node. */
export function pairOf(cluster: Cluster, a: string, b: string): Pair | undefined {
  const pair = cluster.consistency.pairs.find((one) => (one.a === a && one.b === b) || (one.a === b && one.b === a));
  if (pair === undefined || pair.a === a) return pair;
  return { a, b, state: opposite[pair.state] ?? pair.state, by: pair.by };
}

/** Returns how many messages the node is missing compared with the most complete other node. */
export function lagOf(cluster: Cluster, name: string): number {
  const own = cluster.nodes.find((node) => node.name === name)?.messages ?? 0;
  const lags = cluster.nodes.map((other) => {
    const pair = pairOf(cluster, name, other.name);
    // `by` is the sum of the messages that each node is missing. The two totals differ by the difference of these
    // numbers, so both numbers can be computed.
    if (pair?.state === 'diverged') return (pair.by + (other.messages ?? 0) - own) / 2;
    return pair?.state === 'behind' ? pair.by : 0;
  });
  return Math.max(0, ...lags);
}
