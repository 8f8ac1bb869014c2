import type { Task } from '../background/scheduler.ts';
import type { ClusterNode } from '../node/cluster-node.ts';
import { UsageMeter } from '../store/usage/usage-meter.ts';
import type { NodeData } from './open-data.ts';
import type { Startup } from './startup.ts';

/** Milliseconds between two measurements: as often as the console asks. */
const intervalMs = 5_000;

/** Keeps up to date what the node reports about its disk, so that requests for its status measure nothing. */
export function measuringUsage({ clock }: Startup, { store, reserve }: NodeData, node: ClusterNode): Task {
  const meter = new UsageMeter({
    sizes: () => store.database.sizes(),
    roomBytes: () => reserve.roomBytes,
    isCatchingUp: () => node.catchUp() !== null,
    clock,
  });
  const measure = (): undefined => {
    try {
      node.diskUsage = meter.measure();
    } catch {
      // The error is ignored here: if the database cannot be read, its next write fails too, and reports the cause.
      node.diskUsage = undefined;
    }
  };
  measure();
  return { name: 'measuring what takes the space', everyMs: intervalMs, step: async () => measure() };
}
