import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { Breaker } from '@grapevine/shared/resilience/breaker.ts';

export interface EjectionOptions {
  /** Consecutive failures after which an instance is ejected. */
  readonly failures: number;
  /** Duration of the first ejection. Each further one in a row lasts longer by this much. */
  readonly baseMs: number;
}

/** Longest ejection, so that a repaired service is used again within minutes. */
const maxEjectionMs = 300_000;

/**
 * Returns the breaker that ejects an instance while it is open (outlier detection). Unlike the instance's other breaker
 * it refuses nothing: an ejected instance still gets requests if no better one is left. `confirm` is that of `Breaker`.
 */
export function ejectionBreaker(
  { failures, baseMs }: EjectionOptions,
  clock: Clock,
  confirm?: () => Promise<boolean>,
): Breaker {
  return new Breaker({
    threshold: { failuresInARow: failures },
    resetMs: (failedTrials) => Math.min(maxEjectionMs, baseMs * (failedTrials + 1)),
    confirm,
    clock,
  });
}
