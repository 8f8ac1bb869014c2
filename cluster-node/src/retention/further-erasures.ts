/**
 * The parts that `versionEraser` and `lateCopyEraser` share. Both tasks erase messages that a request covers without
 * naming their ids: earlier versions of a key, and late copies of a message.
 */
import type { Task } from '../background/scheduler.ts';
import type { Views } from '../views/views.ts';

export interface ErasingNode {
  readonly views: Views;
  /** Requests that all nodes erase the messages `ids`. */
  erase(requester: string, ids: readonly string[], concern: { acks: number; timeoutMs: number }): Promise<unknown>;
}

/**
 * Time until due messages are erased, in milliseconds. Meanwhile, another node may notice the same messages first, and
 * its erasure may arrive.
 */
const gatherMs = 50;
/** Time until the next attempt, in milliseconds, for example while the node cannot write yet. */
const retryMs = 1_000;
/**
 * The regular pause between two steps of a task, in milliseconds. It can be very long, because new work wakes the task.
 */
const idleMs = 24 * 3_600_000;

/** Returns the timing of a task that runs when messages become due. `listen` gets the function that wakes the task. */
export function onDemand(listen: (wake: () => void) => void): Omit<Task, 'name' | 'step'> {
  return { everyMs: idleMs, firstMs: gatherMs, retryMs, hurryWith: (hurry) => listen(() => hurry(gatherMs)) };
}
