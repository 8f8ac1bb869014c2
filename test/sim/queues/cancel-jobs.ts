import { cutOff } from './queue-faults.ts';
import type { SimGroup } from './queue-workers.ts';
import type { QueueWorld } from './queue-world.ts';

/** Older jobs are usually settled. */
const recentJobs = 6;

/**
 * Cancels jobs until the world is calm, at each node that considers itself the owner. They may be waiting, running or
 * settled. Now and then, the owner is cut off at that moment.
 */
export function cancelOften(world: QueueWorld, group: SimGroup): void {
  const { random, checker } = world;
  world.schedule(random.float() * 300, () => {
    if (world.isCalm) return;
    const position = checker.newest(group, recentJobs)[random.below(recentJobs)];
    for (const node of world.nodes) {
      if (position === undefined || node.queues?.inFlight(group.name) === undefined) continue;
      checker.askedToCancel(group.name, position);
      world.workers.ask(group, node, { type: 'cancel-job', position }, () => {});
      if (random.below(40) === 0) cutOff(world, [node], 2_000);
    }
    cancelOften(world, group);
  });
}
