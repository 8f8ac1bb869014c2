import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { backoffMs } from '@grapevine/shared/resilience/backoff.ts';
import { Breaker } from '@grapevine/shared/resilience/breaker.ts';

/** Failures in a row after which the endpoint itself is the likely reason. */
const failuresInARow = 5;
const pauses = { firstMs: 5_000, maxMs: 300_000 };

/** A request that did not deliver its webhook. */
export interface Failure {
  /** Absent if there was no response. */
  readonly status?: number;
  /** For how long the receiver wants no requests, if it said so. */
  readonly retryAfterMs?: number;
}

/**
 * Pauses an endpoint whose requests fail one after the other. Its backlog then waits without losing attempts. After
 * each pause, a single request decides whether the endpoint works again; the pauses double from 5 s to 5 min. Failures
 * that a message may have caused must not hold up other messages, so they count less or not at all.
 */
export class EndpointBreaker {
  readonly #clock: Clock;
  readonly #breaker: Breaker;
  #doublings = 0;
  #pausedUntilMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    // Starts the next pause when the breaker opens, unless a pause is running already. A request that fails during a
    // pause was sent before the pause, and so is no reason for a longer pause.
    const resetMs = (): number => (this.waitMs > 0 ? 0 : this.#pause(backoffMs(pauses, this.#doublings++)));
    this.#breaker = new Breaker({ threshold: { failuresInARow }, resetMs });
  }

  /** Whether only one request may be open: the endpoint has not worked since the last pause. */
  get isTrial(): boolean {
    return this.#breaker.state !== 'closed';
  }

  /** How long requests have to wait. */
  get waitMs(): number {
    return Math.max(0, this.#pausedUntilMs - this.#clock.monotonicMs());
  }

  /** The receiver works. */
  succeeded(): void {
    this.#doublings = 0;
    this.#breaker.record('succeeded');
  }

  /** `attempt`: the number of this attempt for its message, from 1. */
  failed({ status, retryAfterMs = 0 }: Failure, attempt: number): void {
    if (isRefusal(status)) this.succeeded();
    // A message that has failed before may always fail. Its own delays limit how often it is tried.
    else if (attempt === 1) {
      // Status 500 shows that the receiver runs, and may fail only for some messages. So the pauses do not grow.
      if (status === 500 && this.waitMs === 0) this.#doublings = 0;
      this.#breaker.record('failed');
    }
    this.#pause(retryAfterMs);
  }

  /** Returns `ms`. */
  #pause(ms: number): number {
    this.#pausedUntilMs = Math.max(this.#pausedUntilMs, this.#clock.monotonicMs() + ms);
    return ms;
  }
}

/**
 * Whether the receiver works, but does not accept this message. 408 and 429 say that it is too busy for any message.
 */
function isRefusal(status: number | undefined): boolean {
  return status !== undefined && status >= 400 && status < 500 && status !== 408 && status !== 429;
}
