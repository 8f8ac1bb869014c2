/** Faults that strike the owner between the steps of a round, and those of clocks, disks and forks. */

import { usualValidMs } from '@grapevine/cluster-node/queues/core/plans/plan.ts';
import { planIn } from '@grapevine/cluster-node/queues/core/plans/plan-bytes.ts';
import { majorityOf } from '@grapevine/cluster-node/replication/core/members/majority.ts';
import { cutOff, restart } from '../queue-faults.ts';
import type { QueueNode } from '../queue-node.ts';
import type { QueueWorld } from '../queue-world.ts';

type Fault = (world: QueueWorld, node: QueueNode, forMs: number) => void;

/** Its next write waits in the queue for longer than a plan is valid, while the node may lose its slot. */
const stuckWrite: Fault = (world, node, forMs) => {
  node.writeMs = 12_000;
  world.schedule(20, () => {
    node.writeMs = 3;
    if (world.random.below(4) > 0) cutOff(world, [node], 2 * forMs);
  });
};

/** Only some nodes get what the owner writes next, and then it is cut off. */
const halfSpread: Fault = (world, node, forMs) => {
  const { network, nodes, random } = world;
  const deaf = nodes.filter((other) => other !== node && random.below(3) > 0).map(({ index }) => index);
  world.schedule(forMs, network.worsen({ from: new Set([node.index]), to: new Set(deaf), loss: 1 }));
  world.schedule(random.float() * 30, () => cutOff(world, [node], forMs));
};

/**
 * The end of its log reaches only one other node, which passes on everything but that. Then the owner is cut off, and
 * the slot changes hands a few times.
 */
const laggingLog: Fault = (world, node, forMs) => {
  const { nodes, random } = world;
  const { origin } = node;
  const others = nodes.filter((other) => other !== node);
  const witness = others[random.below(others.length)];
  for (const other of others) if (other !== witness) other.lagging.add(origin);
  world.schedule(3 * forMs, () => {
    for (const other of others) other.lagging.delete(origin);
  });
  world.schedule(random.float() * 30, () => cutOff(world, [node], 3 * forMs));
  if (witness !== undefined) world.schedule(forMs, () => world.isCalm || cutOff(world, [witness], 2 * forMs));
};

/** Its log has forked, and an operator keeps the branch without the entries that only a minority has. */
const fork: Fault = (world, node, forMs) => {
  halfSpread(world, node, forMs);
  world.schedule(30, () => {
    if (world.isCalm || !world.nodes.every((each) => each.hasRecovered())) return;
    const { origin } = node;
    const voters = world.nodes.filter(({ name }) => world.voters.includes(name));
    const size = voters.map(({ disk }) => disk.size(origin)).sort((a, b) => b - a)[majorityOf(voters.length) - 1] ?? 0;
    node.crash();
    for (const each of world.nodes) each.replaceLog(origin, size);
    node.loseData(node.disk);
    world.schedule(forMs, () => node.start());
  });
};

/** Its newest messages cannot be read until they are repaired. */
const corruption: Fault = (world, { disk }, forMs) => {
  const ids = disk
    .entries()
    .slice(-20)
    .map(({ id }) => id);
  for (const id of ids) disk.corrupted.add(id);
  world.schedule(forMs / 4, () => {
    for (const id of ids) disk.corrupted.delete(id);
  });
};

const faults: readonly Fault[] = [
  (world, node, forMs) => cutOff(world, [node], forMs),
  (_, node, forMs) => node.loop.stall(forMs),
  restart,
  stuckWrite,
  stuckWrite,
  halfSpread,
  halfSpread,
  halfSpread,
  laggingLog,
  laggingLog,
  laggingLog,
  fork,
  corruption,
];

/** Now and then, a node fails right after it has written a plan or messages. */
export function strikeWriters(world: QueueWorld): void {
  const { random } = world;
  world.onEntry.add((node) => {
    if (world.isCalm || random.below(25) > 0) return;
    const fault = faults[random.below(faults.length)];
    const delayMs = random.below(3) === 0 ? 0 : random.float() * 6;
    world.schedule(delayMs, () => world.isCalm || fault?.(world, node, 500 + random.float() * 4_000));
  });
}

/** Some plans reach the voters too late, also when they are repeated. After a renewal, the next write is stuck. */
export function delayPlans(world: QueueWorld): void {
  const { nodes, random } = world;
  world.onEntry.add((node, { entry }) => {
    const plan = planIn(entry);
    if (world.isCalm || plan === undefined) return;
    if (plan.role === 'renewal') stuckWrite(world, node, 2_000 + random.float() * 4_000);
    else if (plan.role === 'renewable' || (plan.messages.length > 0 && random.below(4) === 0)) {
      for (const other of nodes) other.lagging.add(entry.origin);
      world.schedule(usualValidMs + random.float() * 3_000, () => {
        for (const other of nodes) other.lagging.delete(entry.origin);
      });
    }
  });
}

const minuteMs = 60_000;
const wrongByMs = [70_000, 100_000, 10 * minuteMs, 120 * minuteMs, 500_000 * minuteMs];

/** The clock of one member jumps ahead and back, sometimes to the right time. */
export function jumpOften(world: QueueWorld, node: QueueNode): void {
  const { random } = world;
  world.schedule(random.float() * 5_000, () => {
    if (world.isCalm) return;
    node.wallOffsetMs = (wrongByMs[random.below(wrongByMs.length + 1)] ?? 0) * (random.below(2) === 0 ? 1 : -1);
    jumpOften(world, node);
  });
}
