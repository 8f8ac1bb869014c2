import type { Finding } from '@grapevine/shared/verifier/agreement/finding.ts';
import { type Cluster, lagOf } from '../../api/cluster.ts';
import type { ShownHealth } from '../../api/use-health.ts';
import { count, counted, printable } from '../../format.ts';

export interface VerdictWords {
  readonly tone: string;
  readonly headline: string;
  readonly detail: string;
}

/** A fault of the replicas is the headline. Otherwise the problems are, and without any, the agreement. */
export function verdictWords(cluster: Cluster, health: ShownHealth): VerdictWords {
  const words = replicaWords(cluster, health);
  const { problems } = health;
  if (problems.length === 0 || (words.tone !== 'equal' && words.tone !== 'waiting')) return words;
  const headline = `${counted(problems.length, 'problem')} ${problems.length === 1 ? 'needs' : 'need'} attention`;
  const detail =
    words.tone === 'equal'
      ? 'The logs of the replicas agree, as proven in this browser.'
      : `${words.headline}. ${words.detail}`;
  return { tone: 'trouble', headline, detail };
}

function replicaWords(cluster: Cluster, { replicas, finding, differences }: ShownHealth): VerdictWords {
  const { nodes } = cluster;
  switch (replicas) {
    case 'proven': {
      const detail = `Proven in this browser: ${count(nodes.length)} nodes have signed the same history. Reported by the server: that their keys are those of your nodes.`;
      return { tone: 'equal', headline: 'All replicas agree', detail };
    }
    case 'invalid': {
      const detail = 'A response was changed or replayed on its way here, so do not trust this page.';
      return { tone: 'damaged', headline: 'A statement does not verify', detail };
    }
    case 'forked': {
      const detail = 'This is a fork, not lag. An operator must resolve it.';
      return { tone: 'forked', headline: 'Replicas have different histories', detail };
    }
    case 'unreachable':
    case 'incomplete': {
      const silent = nodes.filter(({ reachable }) => !reachable).map(({ name }) => name);
      const names = [...silent, ...(finding.kind === 'incomplete' ? finding.missing : [])];
      const subject = names.length === 1 ? `${printable(names.join())} is` : `${count(names.length)} nodes are`;
      const headline = `${subject} ${replicas === 'incomplete' ? 'missing' : 'unreachable'}`;
      return { tone: 'unreachable', headline, detail: 'No fork is known between the others.' };
    }
    case 'behind':
      return lagWords(cluster, finding.kind === 'behind' ? finding.lags.length : 0);
    case 'differing': {
      const detail = 'Roots and the counts of messages include erased ones, so they do not show this.';
      const logs = finding.kind === 'proven' && !finding.isExact ? 'The logs agree' : 'Roots are equal';
      const lead = finding.kind === 'proven' ? logs : 'Agreement is not proven';
      return {
        tone: 'differing',
        headline: `${lead}, ${finding.kind === 'proven' ? 'but' : 'and'} ${differences}`,
        detail,
      };
    }
    case 'single': {
      const detail = `The only node has ${counted(nodes[0]?.messages ?? 0, 'message')}. There is no second copy to compare with, or to repair from.`;
      return { tone: 'waiting', headline: 'One node, no replicas', detail };
    }
    default:
      return unprovenWords(cluster, finding);
  }
}

function lagWords(cluster: Cluster, lagging: number): VerdictWords {
  const { nodes } = cluster;
  const missing = Math.max(1, ...nodes.map(({ name }) => lagOf(cluster, name)));
  const blocked = nodes.filter(({ reachable, trouble }) => reachable && trouble !== null).map(({ name }) => name);
  const outlook =
    blocked.length === 0
      ? 'This is lag, not damage: gossip delivers the missing messages.'
      : `${blocked.join(', ')} cannot store messages now.`;
  return {
    tone: 'behind',
    headline: `${lagging} of ${counted(nodes.length, 'node')} ${lagging === 1 ? 'is' : 'are'} behind`,
    detail: `By at most ${counted(missing, 'message')}. ${outlook}`,
  };
}

function unprovenWords({ consistency }: Cluster, finding: Finding): VerdictWords {
  if (finding.kind !== 'unproven') {
    return { tone: 'waiting', headline: 'Checking the replicas…', detail: 'Waiting for the statements of the nodes.' };
  }
  const isReported = finding.isInStep || consistency.verdict === 'equal';
  const headline = isReported ? 'Agreement is reported, not proven' : 'Agreement is not proven';
  return { tone: 'waiting', headline, detail: printable(finding.reason) };
}
