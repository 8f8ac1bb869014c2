import type { Task } from './scheduler.ts';

/** The longest time until a paused task notices that it may go on, in milliseconds. */
const checkMs = 1_000;

/** Returns a task that leaves out its steps while `isAllowed` returns false. */
export function onlyWhile(isAllowed: () => boolean, task: Task): Task {
  const { name, everyMs, firstMs = everyMs, retryMs = everyMs } = task;
  return {
    name,
    everyMs,
    firstMs,
    retryMs,
    step: async (stop, tookMs) => (isAllowed() ? task.step(stop, tookMs) : Math.min(everyMs, checkMs)),
    hurryWith: (hurry) => task.hurryWith?.(hurry),
  };
}
