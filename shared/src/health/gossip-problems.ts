import { named } from '../contracts/cluster/agreement-words.ts';
import type { Problem } from './problem.ts';

export interface GossipFacts {
  readonly name: string;
  readonly reachable: boolean;
  /** `host:port` of the node's gossip socket. */
  readonly udp: string;
  /** The members that the node considers dead; null if that is unknown. */
  readonly deadPeers: readonly string[] | null;
}

/**
 * Returns the nodes that run, but whose gossip is blocked. Every node's own view counts, because a node that can send
 * but not receive stays alive for the other nodes.
 */
export function cutOffNodes<Node extends GossipFacts>(nodes: readonly Node[]): Node[] {
  const running = nodes.filter(({ reachable }) => reachable);
  const misses = (a: Node, b: Node): boolean => a.deadPeers?.includes(b.name) === true;
  const deaf = running.filter((a) => running.length > 1 && running.every((b) => a === b || misses(a, b)));
  return deaf.length > 0 ? deaf : running.filter((a) => running.some((b) => misses(b, a)));
}

export function gossipProblems(nodes: readonly GossipFacts[]): Problem[] {
  const cutOff = cutOffNodes(nodes);
  if (cutOff.length === 0) return [];
  const [responds, its] = cutOff.length === 1 ? ['responds', 'its'] : ['respond', 'their'];
  const ports = named(new Set(cutOff.map(({ udp }) => portOf(udp))));
  const subject = named(cutOff.map(({ name }) => name));
  const headline = `${subject} ${responds} by HTTP, but ${its} gossip does not arrive`;
  return [
    {
      headline,
      sentence: `${headline}: check UDP ${ports}`,
      suspects: cutOff.map(({ name }) => name),
      place: { page: 'overview' },
      runbook: 'docs/reference/runbooks.md#grapevinenodebehind',
    },
  ];
}

export function nameConflicts(contestedNames: readonly string[]): Problem[] {
  return contestedNames.map((name) => ({
    headline: `Two running processes use the name ${name}`,
    sentence: `two running processes use the name ${name}`,
    details: ['stop the one that should not run, such as a cloned machine; this problem ends a minute later'],
    place: { page: 'node', name },
    runbook: 'docs/reference/runbooks.md#grapevinenameconflict',
  }));
}

export function portOf(address: string): string {
  return address.slice(address.lastIndexOf(':') + 1);
}
