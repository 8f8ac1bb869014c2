/** The one rule by which the console and `grapevine status` judge a cluster. Also runs in browsers. */
import { knownDifferences } from '../contracts/cluster/agreement-words.ts';
import type { Finding } from '../verifier/agreement/finding.ts';
import { type GatewayFacts, gatewayProblems, type ServiceFacts } from './gateway-problems.ts';
import { missingVoters } from './lost-nodes.ts';
import { type NodeFacts, nodeProblems } from './node-problems.ts';
import type { Problem } from './problem.ts';
import { type GroupFacts, queueProblems } from './queue-problems.ts';
import { type PairFacts, replicaProblems } from './replica-problems.ts';
import { voterProblems } from './voter-problems.ts';

/** What the servers report, and what the nodes have signed. */
export interface ClusterFacts {
  readonly nodes: readonly NodeFacts[];
  readonly consistency: { readonly verdict: string; readonly pairs: readonly PairFacts[] };
  readonly finding: Finding;
  readonly services: readonly ServiceFacts[];
  readonly gateways: readonly GatewayFacts[];
  readonly groups: readonly GroupFacts[];
  /** Milliseconds since 1970. */
  readonly nowMs: number;
}

/**
 * Only `proven` is a positive verdict. `differing`: the nodes report differences that their logs do not show.
 * `single`: there is only one node. The others are kinds of `Finding`, or verdicts of the server.
 */
export type ReplicaState = Finding['kind'] | 'unreachable' | 'differing' | 'single';

export interface Health {
  readonly replicas: ReplicaState;
  /** A clause such as `the nodes differ in rules`; undefined if no difference is known. */
  readonly differences: string | undefined;
  /** Those of the replicas come first. */
  readonly problems: readonly Problem[];
}

export function healthOf(facts: ClusterFacts): Health {
  const { consistency, finding, services, gateways, groups, nowMs } = facts;
  // On a busy machine, a sound node can miss the deadline of a report. It still gossips, and has signed a moment ago.
  const nodes = facts.nodes.map((node) =>
    !node.reachable && node.state === 'alive' && finding.kind === 'proven'
      ? { ...node, reachable: true, trouble: null }
      : node,
  );
  const differences = knownDifferences(nodes);
  return {
    replicas: replicaState({ ...facts, nodes }, differences !== undefined),
    differences,
    problems: [
      ...replicaProblems(finding, consistency.pairs, nodes),
      ...nodeProblems(nodes, nowMs),
      ...voterProblems(nodes),
      ...missingVoters(nodes, finding.kind === 'incomplete' ? finding.missing : []),
      ...gatewayProblems(services, gateways, nowMs),
      ...queueProblems(groups, nowMs),
    ],
  };
}

/** The server's word is enough for bad news. Good news needs a proof. */
function replicaState(
  { nodes, consistency: { verdict }, finding: { kind } }: ClusterFacts,
  differ: boolean,
): ReplicaState {
  if (kind === 'invalid') return kind;
  if (kind === 'forked' || verdict === 'forked') return 'forked';
  if (nodes.some(({ reachable }) => !reachable)) return 'unreachable';
  if (kind === 'incomplete' || kind === 'behind') return kind;
  if (nodes.length === 1) return 'single';
  return differ ? 'differing' : kind;
}
