import { headlineOf, type ReplicaState } from '@grapevine/shared/health/cluster-health.ts';
import type { Cluster } from '../../api/cluster.ts';
import type { ShownHealth } from '../../api/use-health.ts';
import { count, counted, printable } from '../../format.ts';

export interface VerdictWords {
  readonly tone: string;
  readonly headline: string;
  readonly detail: string;
}

/**
 * The tone and the explanation for each replica state that is itself a fault. In all other states, the problem does not
 * concern the replicas.
 */
const faults: Partial<Record<ReplicaState, readonly [tone: string, detail: string]>> = {
  invalid: ['damaged', 'A response was changed or replayed on its way here, so do not trust this page.'],
  forked: ['forked', 'This is a fork, not lag. An operator must resolve it.'],
  unreachable: ['unreachable', 'No fork is known between the nodes that respond.'],
  incomplete: ['unreachable', 'No fork is known between the nodes that respond.'],
  behind: ['trouble', 'Some replicas lack messages that others have.'],
  differing: ['differing', 'Roots and the counts of messages include erased ones, so they do not show this.'],
  proven: ['trouble', 'The logs of the replicas agree, as proven in this browser.'],
};

const newProblem: VerdictWords = {
  tone: 'waiting',
  headline: 'Checking the cluster…',
  detail: 'The first problem below is new, and may pass by itself within seconds.',
};

/** The headline names the worst of the `lasting` problems. Without any problem, it says whether the replicas agree. */
export function verdictWords(cluster: Cluster, health: ShownHealth, lasting: ShownHealth['problems']): VerdictWords {
  const { replicas, problems } = health;
  const words = agreementWords(cluster, health);
  const headline = headlineOf({ replicas, problems: lasting });
  if (headline === undefined) return problems.length === 0 ? words : newProblem;
  // A worse problem has appeared, but has not lasted yet. That problem may have caused the state of the replicas, so
  // this state must not set the tone yet.
  if (headline !== headlineOf(health)) return { ...newProblem, tone: 'trouble', headline: printable(headline) };
  const [tone, detail] = faults[replicas] ?? ['trouble', `${words.headline.replace(/…$/, '')}. ${words.detail}`];
  return { tone, headline: printable(headline), detail };
}

function agreementWords({ nodes, consistency }: Cluster, health: ShownHealth): VerdictWords {
  const { replicas, finding, unchecked, isLoading } = health;
  const unknown = (headline: string, detail: string): VerdictWords => ({ tone: 'waiting', headline, detail });
  if (replicas === 'single') {
    const messages = counted(nodes[0]?.messages ?? 0, 'message');
    const detail = `The only node has ${messages}. There is no second copy to compare with, or to repair from.`;
    return unknown('One node, no replicas', detail);
  }
  if (finding.kind === 'unproven') {
    const isReported = finding.isInStep || consistency.verdict === 'equal';
    return unknown(`Agreement is ${isReported ? 'reported, ' : ''}not proven`, printable(finding.reason));
  }
  if (replicas !== 'proven' || isLoading) return unknown('Checking the cluster…', 'Waiting for its responses.');
  const detail = `Proven in this browser: ${count(nodes.length)} nodes have signed the same history. Reported by the server: that their keys are those of your nodes.`;
  if (unchecked.length > 0) return unknown('All replicas agree, but not everything was checked', detail);
  return { tone: 'equal', headline: 'All replicas agree', detail };
}
