/** What an operator has to do about nodes that are gone. That depends on whether they are voters. */
import type { GossipFacts } from './gossip-problems.ts';
import type { Problem } from './problem.ts';

export interface VoterFacts {
  readonly name: string;
  /** The node's list of voters; null if the node does not respond or does not report the list. */
  readonly voters: readonly string[] | null;
}

/**
 * Adds what to do if the node of a problem is gone for good. That advice gives up the node's data, so at least two
 * nodes, and at least half of all nodes, must confirm that the node is down. The nodes in `running` have shown a sign
 * of life, and never get that advice.
 */
export function withAdvice(
  problem: Problem,
  nodes: readonly (VoterFacts & GossipFacts)[],
  running: readonly string[],
): Problem {
  const { about: name, mayBeLost, details = [] } = problem;
  if (name === undefined || mayBeLost !== true) return problem;
  const members = new Set(nodes.map((node) => node.name));
  const observers = nodes
    .filter(({ reachable, deadPeers }) => reachable && (!members.has(name) || deadPeers?.includes(name) !== false))
    .map((node) => node.name);
  const isConfirmed = observers.length >= Math.max(2, members.union(votersOf(nodes)).size / 2);
  const ifSilent = isConfirmed
    ? ifGoneForGood(name, nodes)
    : `too few nodes confirm that ${name} is down: look at its host`;
  const advice = running.includes(name) ? `${name} still runs, so keep its data` : ifSilent;
  return { ...problem, observers, details: [...details, advice] };
}

function ifGoneForGood(name: string, nodes: readonly VoterFacts[]): string {
  return votersOf(nodes).has(name)
    ? `if ${name} is gone for good, start an empty node with the name ${name}, because it is a voter`
    : `if ${name} is gone for good, run: grapevine forget ${name}`;
}

/**
 * Nodes forget a dead node after an hour, and the cluster would then look sound although a voter is missing. `unlisted`
 * are additional members, which the server does not list in `nodes`.
 */
export function missingVoters(nodes: readonly VoterFacts[], unlisted: readonly string[]): Problem[] {
  const members = new Set([...nodes.map(({ name }) => name), ...unlisted]);
  const voters = votersOf(nodes);
  const missing = voters.difference(members);
  const effect = missing.size < voters.size / 2 ? 'jobs survive the loss of fewer nodes' : 'no jobs are delivered';
  return Array.from(missing, (name) => ({
    headline: `The voter ${name} is not in the cluster`,
    sentence: `the voter ${name} is not in the cluster, so ${effect}`,
    mayBeLost: true,
    about: name,
    place: { page: 'overview' },
    runbook: 'docs/reference/runbooks.md#a-voter-is-missing',
  }));
}

function votersOf(nodes: readonly VoterFacts[]): Set<string> {
  return new Set(nodes.flatMap(({ voters }) => voters ?? []));
}
