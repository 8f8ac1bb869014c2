import type { Finding, Lag } from '../verifier/agreement/finding.ts';
import { type GossipFacts, portOf } from './gossip-problems.ts';
import type { Problem } from './problem.ts';

export interface PairFacts {
  readonly a: string;
  readonly b: string;
  readonly state: string;
}

type Nodes = readonly (GossipFacts & { readonly catchUp: object | null })[];

/** Returns what the statements of the nodes, and the server's comparison of their logs, have found. */
export function replicaProblems(finding: Finding, pairs: readonly PairFacts[], nodes: Nodes): Problem[] {
  const forks = pairs.filter(({ state }) => state === 'forked').map(forkProblem);
  const isTold = finding.kind === 'forked' && forks.length > 0;
  // A comparison can time out on a busy machine. That matters only if there is no proof either.
  const uncompared = finding.kind === 'unproven' ? pairs.filter((pair) => isUncompared(pair, nodes)) : [];
  return [...(isTold ? [] : problemsIn(finding, nodes)), ...forks, ...uncompared.map(comparisonProblem)];
}

function problemsIn(finding: Finding, nodes: Nodes): Problem[] {
  switch (finding.kind) {
    case 'invalid':
    case 'forked': {
      const sentence = finding.reason.replace(/\.$/, '');
      return finding.kind === 'forked'
        ? [{ sentence, place: { page: 'compare' }, runbook: 'docs/reference/runbooks.md#grapevineforked' }]
        : [{ sentence, place: { page: 'gateway' }, runbook: 'docs/reference/runbooks.md#a-response-does-not-verify' }];
    }
    case 'behind':
      return finding.lags.map((lag) => lagProblem(lag, nodes));
    case 'incomplete':
      return finding.missing.map((name) => ({
        sentence: `${name} is a member, but it was stopped, or the server hides it`,
        mayBeLost: true,
        about: name,
        place: { page: 'overview' },
        runbook: 'docs/reference/runbooks.md#grapevinenodedown',
      }));
    default:
      return [];
  }
}

/**
 * Describes a node that lags. The node is called "catching up" only while it streams from a peer, because only then is
 * it known to make progress.
 */
function lagProblem({ node, lagMs }: Lag, nodes: Nodes): Problem {
  const { catchUp = null, udp = '' } = nodes.find(({ name }) => name === node) ?? {};
  const outlook =
    catchUp === null ? `and is not catching up: check its load, and UDP ${portOf(udp)}` : 'and is catching up';
  return {
    headline: `${node} lacks messages that other nodes have`,
    sentence: `${node} lacks messages that other nodes have had for at least ${Math.floor(lagMs / 1_000)} s, ${outlook}`,
    place: { page: 'node', name: node },
    runbook: 'docs/reference/runbooks.md#grapevinenodebehind',
    rank: 'effect',
  };
}

function forkProblem({ a, b }: PairFacts): Problem {
  return {
    sentence: `${a} and ${b} have different entries at the same position of a log`,
    place: { page: 'compare', a, b },
    runbook: 'docs/reference/runbooks.md#grapevineforked',
  };
}

function isUncompared({ a, b, state }: PairFacts, nodes: Nodes): boolean {
  return state === 'unreachable' && nodes.every(({ name, reachable }) => reachable || (name !== a && name !== b));
}

function comparisonProblem({ a, b }: PairFacts): Problem {
  return {
    sentence: `${a} and ${b} respond, but their logs could not be compared`,
    place: { page: 'compare', a, b },
    runbook: 'docs/reference/runbooks.md#grapevinearrivalslow',
    rank: 'effect',
  };
}
