import type { QueueDisk } from '@grapevine/cluster-node/queues/core/queue-disk.fixture.ts';
import { fairWeather } from '../network.ts';
import type { QueueNode } from './queue-node.ts';
import type { QueueWorld } from './queue-world.ts';

/** Something that happens to a node or to the network for a while. */
type Fault = (world: QueueWorld, node: QueueNode, forMs: number) => void;

/** Cuts nodes off from the others, sometimes only in one direction. */
export function cutOff(world: QueueWorld, cut: readonly QueueNode[], forMs: number): void {
  const { nodes, network, random } = world;
  const side = new Set(cut.map(({ index }) => index));
  const others = new Set(nodes.map(({ index }) => index).filter((index) => !side.has(index)));
  const ends = [network.worsen({ from: side, to: others, loss: 1 })];
  if (random.below(4) > 0) ends.push(network.worsen({ from: others, to: side, loss: 1 }));
  world.schedule(forMs, () => {
    for (const end of ends) end();
  });
}

const partition: Fault = (world, node, forMs) => {
  const { nodes, random } = world;
  cutOff(world, random.below(2) === 0 ? [node] : nodes.filter(() => random.below(2) === 0), forMs);
};

export const restart: Fault = (world, node, forMs) => {
  node.crash();
  world.schedule(forMs, () => node.start());
};

const leave: Fault = (world, node, forMs) => {
  node.isLeaving = true;
  world.schedule(500, () => restart(world, node, forMs));
};

/**
 * The disk is lost or replaced by a backup, unless another node still recovers from that: settlements are on a majority
 * of the disks, not on all.
 */
function loseDisk(world: QueueWorld, node: QueueNode, forMs: number, backup?: QueueDisk): void {
  if (world.isCalm || !world.nodes.every((each) => each.hasRecovered())) return;
  node.crash();
  node.loseData(backup);
  world.schedule(forMs, () => node.start());
}

const loseData: Fault = (world, node, forMs) => {
  const { random } = world;
  if (random.below(2) === 0) loseDisk(world, node, forMs);
  else {
    const backup = node.disk.copy();
    world.schedule(random.float() * 2_000, () => loseDisk(world, node, forMs, backup));
  }
};

/**
 * One node misses some settlements. When it returns, a node that knew them has lost its disk, and the others cannot be
 * reached: the two must not act as a majority.
 */
const loseWitness: Fault = (world, node, forMs) => {
  const [witness, ...others] = world.nodes.filter((other) => other !== node);
  const awayMs = 500 + forMs / 2;
  cutOff(world, [node], awayMs);
  world.schedule(awayMs - 1, () => {
    if (witness === undefined) return;
    cutOff(world, others, 3_000);
    loseDisk(world, witness, 10);
  });
};

/** A node returns with settlements that nobody else knows. One other node gets them soon, the rest late. */
const returnLate: Fault = (world, node, forMs) => {
  const [prompt] = world.nodes.filter((other) => other !== node);
  const awayMs = 1_200 + forMs / 2;
  cutOff(world, [node], awayMs);
  world.schedule(awayMs - 1, () => {
    for (const other of world.nodes) if (other !== prompt) slowReceipt(world, other, 1_000);
  });
};

const weather: Fault = (world, _, forMs) => {
  const { network, random } = world;
  network.weather = { loss: random.float() * 0.3, duplication: 0.1, delay: [0.2, 1 + random.below(200)] };
  world.schedule(forMs, () => {
    network.weather = fairWeather;
  });
};

const slowWrites: Fault = (world, node, forMs) => {
  node.writeMs = 300;
  world.schedule(forMs, () => {
    node.writeMs = 3;
  });
};

/** The node learns late what others wrote, while its own entries spread as usual. */
const slowReceipt: Fault = (world, node, forMs) => {
  node.receiveMs = 300 + world.random.below(3_000);
  world.schedule(2 * forMs, () => {
    node.receiveMs = 3;
  });
};

const fullDisk: Fault = (world, node, forMs) => {
  node.isDiskFull = true;
  world.schedule(forMs / 3, () => {
    node.isDiskFull = false;
  });
};

/** Each with its weight. */
const faults: readonly (readonly [number, Fault])[] = [
  [5, partition],
  [3, (_, node, forMs) => node.loop.stall(forMs)],
  [2, restart],
  [2, leave],
  [1, loseData],
  [1, loseWitness],
  [1, returnLate],
  [1.5, weather],
  [1, slowWrites],
  [4, slowReceipt],
  [0.5, fullDisk],
  [
    0.5,
    ({ random }, node) => {
      node.wallOffsetMs = random.below(4_000) - 2_000;
    },
  ],
];

const totalWeight = faults.reduce((sum, [weight]) => sum + weight, 0);

/** Causes one fault after another, some at the same time, until the world is calm. */
export function disturb(world: QueueWorld): void {
  const { random, nodes } = world;
  // Several faults at the same moment expose more than one after another.
  const delayMs = random.below(3) === 0 ? 10 : 900;
  world.schedule(delayMs * random.float(), () => {
    const node = nodes[random.below(nodes.length)];
    if (world.isCalm || node === undefined) return;
    let chance = random.float() * totalWeight;
    const chosen = faults.find(([weight]) => {
      chance -= weight;
      return chance < 0;
    });
    chosen?.[1](world, node, random.float() * 2_500);
    disturb(world);
  });
}

/** Ends all faults. */
export function calm(world: QueueWorld): void {
  world.isCalm = true;
  world.network.heal();
  for (const node of world.nodes) {
    node.writeMs = 3;
    node.receiveMs = 3;
    node.isDiskFull = false;
    node.lagging.clear();
    node.wallOffsetMs = 0;
    node.start();
  }
}
