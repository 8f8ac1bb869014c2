import type { Random } from '@grapevine/shared/ports/random.ts';

/** The first attempt and one after each delay. */
export function maxAttemptsOf(delaysMs: readonly number[]): number {
  return delaysMs.length + 1;
}

/**
 * Returns how long to wait after attempt number `attempt` (from 1) has failed. Up to a fifth of the delay is random, so
 * that webhooks that failed together do not return together. If an operator has allowed further attempts, these get the
 * last delay.
 */
export function retryDelayMs(delaysMs: readonly number[], attempt: number, random: Random): number {
  return (delaysMs[attempt - 1] ?? delaysMs.at(-1) ?? 0) * (1 - random.float() / 5);
}
