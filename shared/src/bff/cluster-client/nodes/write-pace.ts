import type { Clock } from '../../../ports/clock.ts';
import { backoffMs } from '../../../resilience/backoff.ts';
import { Breaker, type BreakerState } from '../../../resilience/breaker.ts';

/** A publish that takes longer is slow, in milliseconds. A healthy node needs a few, and a busy one some dozens. */
const slowMs = 500;
/**
 * A node counts as slow once all its publishes have been slow for this many milliseconds. So a single stall of the disk
 * or the process does not move publishes to other nodes.
 */
const lastingMs = 2_000;
/** Time until a slow node gets one publish as a trial. It is long, because each trial may be slow for its caller. */
const pauses = { firstMs: 30_000, maxMs: 300_000 };

/**
 * Tracks whether a node's publishes are slow, as with a failing disk. One quick publish makes the node count as fast
 * again, so a client with slow publishes cannot make it count as slow while others publish.
 */
export class WritePace {
  readonly #clock: Clock;
  readonly #breaker: Breaker;
  /** When the first of the current consecutive slow publishes ended. */
  #slowSinceMs: number | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    const resetMs = (failedTrials: number): number => backoffMs(pauses, failedTrials);
    this.#breaker = new Breaker({ threshold: { failuresInARow: 1 }, resetMs });
  }

  /** Open while the node is slow. */
  get state(): BreakerState {
    return this.#breaker.state;
  }

  /** Records a publish that has just ended. */
  record(tookMs: number): void {
    if (tookMs <= slowMs) {
      if (this.#slowSinceMs !== undefined) this.#breaker.close();
      this.#slowSinceMs = undefined;
      return;
    }
    const nowMs = this.#clock.monotonicMs();
    this.#slowSinceMs ??= nowMs;
    // This publish counts only if it began after the first slow one had ended. Otherwise both have waited for the same
    // stall.
    const sinceMs = nowMs - this.#slowSinceMs;
    if (sinceMs >= Math.max(lastingMs, tookMs)) this.#breaker.record('failed');
  }
}
