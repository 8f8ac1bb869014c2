/**
 * What the tasks need that erase messages which a request covers without naming their ids: earlier versions of a key,
 * and late copies of a message.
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
/** New work wakes the task, so its regular pause can be as long as timers allow. */
const idleMs = 24 * 3_600_000;

/** The timing of such a task. `listen` gets the function to call when messages become due. */
export function onDemand(listen: (wake: () => void) => void): Omit<Task, 'name' | 'step'> {
  return { everyMs: idleMs, firstMs: gatherMs, retryMs, hurryWith: (hurry) => listen(() => hurry(gatherMs)) };
}
