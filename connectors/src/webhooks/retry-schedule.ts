import type { Random } from '@grapevine/shared/ports/random.ts';

const minuteMs = 60_000;
const hourMs = 60 * minuteMs;

/** Waits after each failed attempt, as Standard Webhooks recommends. Together they last three days. */
const delaysMs = [
  5_000,
  5 * minuteMs,
  30 * minuteMs,
  2 * hourMs,
  5 * hourMs,
  10 * hourMs,
  14 * hourMs,
  20 * hourMs,
  24 * hourMs,
];
const longestMs = 24 * hourMs;

/** The first attempt and one after each delay. */
export const maxAttempts = delaysMs.length + 1;

/**
 * Returns how long to wait after attempt number `attempt` (from 1) has failed. Up to a fifth of the delay is random, so that webhooks that
 * failed together do not return together.
 */
export function retryDelayMs(attempt: number, random: Random): number {
  return (delaysMs[attempt - 1] ?? longestMs) * (1 - random.float() / 5);
}
