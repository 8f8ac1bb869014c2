import { setTimeout as delay } from 'node:timers/promises';

/** Pauses between two checks grow up to this, in milliseconds, so that a long wait puts no load on the cluster. */
const longestPauseMs = 1_000;

/**
 * Returns whether `condition` became true within `deadlineMs`. Checks at least once. Rejects if `condition` rejects.
 */
export async function waitUntil(condition: () => boolean | Promise<boolean>, deadlineMs: number): Promise<boolean> {
  const endMs = performance.now() + deadlineMs;
  for (let pauseMs = 10; !(await condition()); pauseMs = Math.min(2 * pauseMs, longestPauseMs)) {
    if (performance.now() >= endMs) return false;
    await delay(pauseMs);
  }
  return true;
}

/** Waits until `count` is 0, or has not fallen for `stalledMs`. */
export async function waitWhileFalling(count: () => number, stalledMs: number): Promise<void> {
  for (let left = count(); left > 0; left = count()) {
    if (!(await waitUntil(() => count() < left, stalledMs))) return;
  }
}
