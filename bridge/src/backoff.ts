import type { Random } from '@grapevine/shared/random.ts';

/** Pauses double from the first to the longest, in milliseconds. */
const firstPauseMs = 250;
const longestPauseMs = 10_000;

/** Returns the pause before retry number `attempt`, from 0. Half of it is random, so that routes that failed together do not return together. */
export function backoffMs(attempt: number, random: Random): number {
  return Math.min(longestPauseMs, firstPauseMs * 2 ** attempt) * (0.5 + random.float() / 2);
}
