import { cutOff, restart } from './queue-faults.ts';
import type { QueueNode } from './queue-node.ts';
import type { Request, SimGroup } from './queue-workers.ts';
import type { QueueWorld } from './queue-world.ts';

/** Only replayed, so its workers keep their jobs. */
export const replayedGroup: SimGroup = { name: 'reports', topics: ['reports'], isOrdered: false, isSlow: true };
/** Also removed, and defined with other topics, filter and order. */
export const redefinedGroup: SimGroup = { name: 'audit', topics: ['audit'], isOrdered: false };

/** Changes a group again and again until the world is calm. */
export function changeOften(world: QueueWorld, group: SimGroup, number = 0): void {
  const { random, nodes } = world;
  world.schedule(random.float() * 600, () => {
    if (world.isCalm) return;
    const owner = nodes.find((node) => node.queues?.mayDeliver(group.name, node.now().monotonicMs) === true);
    if (owner !== undefined) world.workers.change(group, owner, anyChange(world, group, number));
    changeOften(world, group, number + 1);
  });
}

/** Some changes lose their owner at one of their records. It returns later. */
export function loseOwnersOften(world: QueueWorld, { name }: SimGroup): void {
  world.onRecord.add((node, record) => {
    const isOfChange = record.kind === 'change' || record.kind === 'define' || record.kind === 'replay';
    if (isOfChange && record.group === name && world.random.below(16) === 0) loseOwner(world, node);
  });
}

function anyChange({ random }: QueueWorld, group: SimGroup, number: number): Request {
  const chance = group === replayedGroup ? 0 : random.below(4);
  if (chance === 0) return { type: 'replay', fromMs: 0 };
  if (chance === 1) return { type: 'remove' };
  const limits = { maxInFlight: 100 + number };
  if (chance === 2) return { type: 'define', rules: limits };
  const topics = random.below(2) === 0 ? ['audit'] : ['audit', 'news'];
  const filter = number % 2 === 0 ? { author: 'ada' } : undefined;
  return { type: 'define', rules: { ...limits, topics, filter, isOrdered: random.below(2) === 0 } };
}

/** What the owner writes from now on reaches the others only after its successor has started. */
function loseOwner(world: QueueWorld, owner: QueueNode): void {
  if (world.isCalm) return;
  const awayMs = 1_500 + world.random.below(1_500);
  cutOff(world, [owner], awayMs);
  if (world.random.below(2) === 0) world.schedule(50, () => restart(world, owner, awayMs));
}
