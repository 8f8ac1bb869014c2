import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { jitteredBackoffMs } from '@grapevine/shared/resilience/backoff.ts';
import type { Now } from '../../../replication/core/ports.ts';
import type { Message } from '../message.ts';
import type { Failure } from '../records/records.ts';

export const maxRetryDelayMs = limits.retryDelayMs;
/** Longest delay that workers did not ask for. Longer delays would hide jobs that can be processed again. */
const maxBackoffMs = 600_000;

/**
 * Exponential backoff: `firstMs` after the first failure, then twice as long each time. A random half of the delay
 * keeps messages that failed together from returning together, which would overload whatever made them fail.
 */
export function retryDelayMs(failures: number, firstMs: number, random: Random): number {
  return jitteredBackoffMs({ firstMs, maxMs: maxBackoffMs }, failures - 1, random);
}

/** Gives a message the run, the count and the time of the next attempt from its last failure. */
export function applyFailure(message: Message, { runMs, attempts, retryAtMs }: Failure, now: Now): void {
  message.runMs = runMs;
  message.failures = attempts;
  const isNextRun = attempts === 0 && retryAtMs === runMs;
  // A wrong clock must not delay the message for longer than any retry.
  message.retryMs = isNextRun ? 0 : now.monotonicMs + Math.min(maxRetryDelayMs, retryAtMs - now.wallMs);
}
