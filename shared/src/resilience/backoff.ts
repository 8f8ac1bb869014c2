import type { Random } from '../ports/random.ts';

/** The bounds of a delay that doubles with each retry. */
export interface Backoff {
  readonly firstMs: number;
  readonly maxMs: number;
}

/** Returns the delay before retry number `retry`, counted from 0. */
export function backoffMs({ firstMs, maxMs }: Backoff, retry: number): number {
  // From 1,024 doublings on, the factor is infinite, and its product with a first delay of 0 is not a number.
  return firstMs === 0 ? 0 : Math.min(maxMs, firstMs * 2 ** retry);
}

/** Returns between half of `backoffMs` and all of it, so that callers that failed together do not retry together. */
export function jitteredBackoffMs(backoff: Backoff, retry: number, random: Random): number {
  return backoffMs(backoff, retry) * (0.5 + random.float() / 2);
}
