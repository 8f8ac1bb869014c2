import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { jitteredBackoffMs } from '@grapevine/shared/resilience/backoff.ts';

export const maxRetryDelayMs = limits.retryDelayMs;
/** Longest delay that workers did not ask for. Longer ones would hide jobs that can be processed again. */
const maxBackoffMs = 600_000;

/**
 * Exponential backoff: `firstMs` after the first failure, then twice as long each time. A random half of the delay keeps messages that
 * failed together from returning together, which would overload whatever made them fail.
 */
export function retryDelayMs(failures: number, firstMs: number, random: Random): number {
  return jitteredBackoffMs({ firstMs, maxMs: maxBackoffMs }, failures - 1, random);
}
