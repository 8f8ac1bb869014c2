/** The one rule by which the console and `grapevine status` judge a cluster. Also runs in browsers. */
import { knownDifferences } from '../contracts/cluster/agreement-words.ts';
import type { Finding } from '../verifier/agreement/finding.ts';
import { type HostCertificate, hostCertificateProblems } from './certificate-problems.ts';
import { type GatewayFacts, gatewayProblems, type ServiceFacts } from './gateway-problems.ts';
import { gossipProblems, nameConflicts } from './gossip-problems.ts';
import type { HostFacts } from './host-facts.ts';
import { type HostFindings, judgeHosts, runningNodes } from './host-problems.ts';
import { missingVoters, withAdvice } from './lost-nodes.ts';
import { type NodeFacts, nodeProblems } from './node-problems.ts';
import { overloadProblems } from './overload-problems.ts';
import type { Problem } from './problem.ts';
import { type ProcessFacts, strayNodes, uncheckedProcesses } from './process-problems.ts';
import { queueProblems } from './queue-problems.ts';
import type { ReadGroups } from './read-groups.ts';
import { type PairFacts, replicaProblems } from './replica-problems.ts';
import { compareSeverities, type Severity, severityOfUnchecked } from './severity.ts';
import { voterProblems } from './voter-problems.ts';

/** What the servers report, and what the nodes have signed. */
export interface ClusterFacts extends ReadGroups {
  readonly nodes: readonly (NodeFacts & { readonly catchUp: object | null })[];
  readonly consistency: { readonly verdict: string; readonly pairs: readonly PairFacts[] };
  readonly finding: Finding;
  /** Undefined if they have not been read. */
  readonly services: readonly ServiceFacts[] | undefined;
  readonly gateways: readonly GatewayFacts[];
  readonly processes: readonly ProcessFacts[];
  /** Undefined if bff-web has not compared the hosts. */
  readonly hosts?: HostFacts | undefined;
  /** Names that two running processes use. Undefined if bff-web has not reported them. */
  readonly contestedNames?: readonly string[] | undefined;
  /** Names of nodes and URLs of services. Undefined if they have not been read. */
  readonly overloaded?: readonly string[] | undefined;
  /** The certificates of planned nodes and BFFs. Undefined if they have not been read. */
  readonly certificates?: readonly HostCertificate[] | undefined;
  /** What the caller has run into while it read these facts. */
  readonly failures?: readonly Problem[];
  /** Milliseconds since 1970. */
  readonly nowMs: number;
}

/**
 * Only `proven` is a positive verdict. `differing`: the nodes report differences that their logs do not show. `single`:
 * there is only one node. The other states are kinds of `Finding`, or verdicts of the server.
 */
export type ReplicaState = Finding['kind'] | 'unreachable' | 'differing' | 'single';

export interface Health extends HostFindings {
  readonly replicas: ReplicaState;
  /** The sentence about the worst problem, if there is one. */
  readonly cause: string | undefined;
  /**
   * The worst severity of the problems, and of the parts that were not checked. Undefined if all is proven, checked and
   * healthy.
   */
  readonly severity: Severity | undefined;
  /** Sentences about the parts of the cluster whose problems are not known. */
  readonly unchecked: readonly string[];
}

/**
 * The wording for the states in which a proof has failed. In these states, nothing else that the servers report can be
 * trusted.
 */
const disproofs: Partial<Record<ReplicaState, Pick<Problem, 'sentence' | 'headline'>>> = {
  invalid: { sentence: 'a statement does not verify', headline: 'A statement does not verify' },
  forked: { sentence: 'replicas have different histories', headline: 'Replicas have different histories' },
};

export function healthOf(facts: ClusterFacts): Health {
  const { consistency, finding, services = [], gateways, processes, hosts, failures = [], groups, nowMs } = facts;
  const nodes = finding.kind === 'proven' ? facts.nodes.map(afterProof) : facts.nodes;
  const replicas = replicaState({ ...facts, nodes }, knownDifferences(nodes) !== undefined);
  const { overloaded = [] } = facts;
  const unlisted = finding.kind === 'incomplete' ? finding.missing : [];
  const found = [
    ...replicaProblems(finding, consistency.pairs, nodes),
    ...overloadProblems(overloaded, services),
    // An overloaded node may have refused its report, but it responds.
    ...nodeProblems(nodes, nowMs).filter(({ about = '' }) => !overloaded.includes(about)),
    ...gossipProblems(nodes),
    ...nameConflicts(facts.contestedNames ?? []),
    ...strayNodes(processes, [...nodes.map(({ name }) => name), ...unlisted]),
    ...voterProblems(nodes),
    ...missingVoters(nodes, unlisted),
    ...gatewayProblems(services, gateways, nowMs),
    ...hostCertificateProblems(facts.certificates ?? [], nowMs),
    ...failures,
    // Most faults of the cluster also hold up queues.
    ...queueProblems(groups, nowMs).map((problem): Problem => ({ ...problem, rank: 'effect' })),
  ];
  const running = runningNodes(processes, hosts);
  const advised = found.map((problem) => withAdvice(problem, nodes, running));
  const { problems, notes } = judgeHosts(processes, hosts, advised);
  const worst = disproofs[replicas] ?? problems[0];
  const gaps = uncheckedIn(facts);
  const [severity] = [...problems, ...gaps].map((one) => one.severity).sort(compareSeverities);
  return {
    replicas,
    problems,
    notes,
    cause: worst?.sentence,
    severity: finding.kind === 'proven' ? severity : 'blocking',
    unchecked: gaps.map(({ sentence }) => sentence),
  };
}

/** Returns the short form of the `cause`, for the title of a page. */
export function headlineOf({ replicas, problems }: Pick<Health, 'replicas' | 'problems'>): string | undefined {
  const worst = disproofs[replicas] ?? problems[0];
  return worst?.headline ?? worst?.sentence;
}

/** Corrects the facts about a node that a proof of agreement has refuted. */
function afterProof(node: ClusterFacts['nodes'][number]): ClusterFacts['nodes'][number] {
  // On a busy machine, a sound node can miss the deadline of a report. The node still gossips, and has signed a moment
  // ago.
  if (!node.reachable && node.state === 'alive') return { ...node, reachable: true, trouble: null };
  if (node.pruning === null) return node;
  // A node keeps reporting what held up its pruning until it tries again, up to a minute later. So outdated reasons are
  // dropped.
  const heldUpBy = node.pruning.heldUpBy.filter((one) =>
    one.reason === 'other-rules' ? node.agreement?.otherRules.includes(one.node) !== false : one.reason !== 'behind',
  );
  return { ...node, pruning: { ...node.pruning, heldUpBy } };
}

function uncheckedIn(facts: ClusterFacts): { readonly sentence: string; readonly severity: Severity }[] {
  const { nodes, services, processes, hosts, unchecked } = facts;
  const about = (part: keyof typeof severityOfUnchecked, sentences: readonly (string | false | undefined)[]) =>
    sentences.flatMap((sentence) => (sentence ? { sentence, severity: severityOfUnchecked[part] } : []));
  const sizeless = nodes.filter(({ disk }) => disk?.roomBytes === null);
  return [
    ...about('processes', [
      services?.length === 0 && 'Gateways and BFFs are not checked: bffWeb.gatewayMetrics is not set.',
      ...uncheckedProcesses(processes),
      ...(hosts?.unchecked ?? []),
    ]),
    ...about(
      'disks',
      sizeless.map(({ name }) => `The disk of ${name} reports no size.`),
    ),
    ...about('queues', [unchecked]),
  ];
}

/**
 * Returns the state of the replicas. A bad state, such as a fork, is accepted from the server's report alone. The state
 * `proven` needs the nodes' signed statements.
 */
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
