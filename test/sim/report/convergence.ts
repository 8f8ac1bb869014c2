import type { ReplicaEffect } from '@grapevine/cluster-node/replication/core/events.ts';
import { usualSettings } from '../plan/plan.ts';
import type { SimNode } from '../sim-node.ts';
import { portOf } from '../sim-process.ts';
import { World } from '../world.ts';

/** The cost of spreading something to all nodes. */
export interface Spread {
  /** Gossip intervals. */
  readonly rounds: number;
  /** Bytes of all datagrams sent in that time, per node. */
  readonly bytesPerNode: number;
}

/** How fast a cluster of one size converges, on a network without losses. */
export interface Convergence {
  readonly nodes: number;
  /** From the start of all nodes at once, each with three seeds, until every node knows every other. */
  readonly members: Spread;
  /** From one publish at one node until all nodes hold it. */
  readonly oneMessage: Spread;
  /** From one publish at each node until all roots are equal. */
  readonly oneFromEach: Spread;
}

/** Sizes from 8 up to `most`, each about twice the one before. */
export function clusterSizes(most: number): number[] {
  const sizes = [8, 16, 32, 64, 125, 250, 500, 1_000].filter((size) => size < most);
  return [...sizes, most];
}

export const bodyBytes = 256;
/**
 * Interval between checks for convergence, in simulated milliseconds. The exact time of the last event is recorded
 * separately.
 */
const checkIntervalMs = 40;
/** A cluster that has not converged after this many rounds never will. */
const mostRounds = 3_000;

/** A fixed seed, for the same results on every machine. */
export async function measureConvergence(nodes: number): Promise<Convergence> {
  const world = new UnwatchedWorld({
    ...usualSettings,
    seed: nodes,
    nodes,
    disk: 'light',
    catchUpBytes: 4 * 1024 * 1024,
  });
  for (const node of world.nodes) node.start();
  const members = await spread(world, () => world.checker.membersAgree());
  // A node that has just started first asks its peers for its own log.
  await spread(world, () => world.nodes.every(({ replica }) => replica?.mayWrite === true));
  const [first] = world.nodes;
  if (first !== undefined) publish(first);
  const oneMessage = await spread(world, () => world.nodes.every((node) => messagesAt(node) === 1));
  for (const node of world.nodes) publish(node);
  const oneFromEach = await spread(world, () => world.nodes.every((node) => messagesAt(node) === nodes + 1));
  return { nodes, members, oneMessage, oneFromEach };
}

/** Does not check effects: a thousand nodes are slow enough without that. */
class UnwatchedWorld extends World {
  /** When a node last flushed something or learned of a member, in simulated milliseconds. */
  lastNewsMs = 0;

  override observe(_node: SimNode, { type }: ReplicaEffect): void {
    if (type === 'notice') this.lastNewsMs = this.nowMs();
  }

  override flushed(): void {
    this.lastNewsMs = this.nowMs();
  }

  override send(from: SimNode, toPort: number, bytes: Uint8Array): void {
    const to = this.node(toPort);
    this.network.send(from.index, to.index, bytes, (arrived) => to.receive(arrived, portOf(from)));
  }
}

async function spread(world: UnwatchedWorld, isDone: () => boolean): Promise<Spread> {
  const { intervalMs, nodes } = world.settings;
  const startMs = world.nowMs();
  const startBytes = world.network.counts.bytes;
  for (let atMs = startMs; atMs <= startMs + mostRounds * intervalMs; atMs += checkIntervalMs) {
    while (await world.step(atMs));
    if (!isDone()) continue;
    return {
      rounds: Math.max(0, world.lastNewsMs - startMs) / intervalMs,
      bytesPerNode: Math.round((world.network.counts.bytes - startBytes) / nodes),
    };
  }
  throw new Error(`${nodes} nodes did not agree within ${mostRounds} rounds.`);
}

function publish(node: SimNode): void {
  const body = new Uint8Array(bodyBytes);
  const draft = { topic: 'report', author: 'report', contentType: 'text/plain', headers: {}, body };
  node.process?.submit([{ ticket: 0, drafts: [draft], acks: 1, timeoutMs: 0 }]);
}

function messagesAt({ replica }: SimNode): number {
  let sum = 0;
  for (const size of replica?.flushed.vector.values() ?? []) sum += size;
  return sum;
}
