/** Failures in a row after which the endpoint itself is the likely reason. */
const failuresToOpen = 5;
const firstPauseMs = 5_000;
const longestPauseMs = 300_000;

/** A request that did not deliver its webhook. */
export interface Failure {
  /** Absent if there was no response. */
  readonly status?: number;
  /** For how long the receiver wants no requests, if it said so. */
  readonly retryAfterMs?: number;
}

/**
 * Pauses an endpoint whose requests fail one after the other. Its backlog then waits without losing attempts. After each pause, a single
 * request decides whether the endpoint works again; the pauses double from 5 s to 5 min. Failures that a message may have caused must not
 * hold up other messages, so they count less or not at all. All times are monotonic milliseconds.
 */
export class Breaker {
  #failures = 0;
  #pauseMs = firstPauseMs;
  #openUntilMs = 0;

  /** Whether only one request may be open: the endpoint has not worked since the last pause. */
  get isTrial(): boolean {
    return this.#failures >= failuresToOpen;
  }

  /** How long requests have to wait. */
  waitMs(nowMs: number): number {
    return Math.max(0, this.#openUntilMs - nowMs);
  }

  /** The receiver works. */
  succeeded(): void {
    this.#failures = 0;
    this.#pauseMs = firstPauseMs;
  }

  /** `attempt`: the number of this attempt for its message, from 1. */
  failed(nowMs: number, { status, retryAfterMs = 0 }: Failure, attempt: number): void {
    const wasOpen = this.waitMs(nowMs) > 0;
    this.#pause(nowMs + retryAfterMs);
    if (isRefusal(status)) {
      this.succeeded();
      return;
    }
    // A message that has failed before may always fail. Its own delays limit how often it is tried.
    if (attempt > 1) return;
    this.#failures++;
    // Requests that were open when the endpoint was paused say nothing new.
    if (!this.isTrial || wasOpen) return;
    // The receiver runs, and may fail only for some messages.
    if (status === 500) this.#pauseMs = firstPauseMs;
    this.#pause(nowMs + this.#pauseMs);
    this.#pauseMs = Math.min(longestPauseMs, 2 * this.#pauseMs);
  }

  #pause(untilMs: number): void {
    this.#openUntilMs = Math.max(this.#openUntilMs, untilMs);
  }
}

/** Whether the receiver works, but does not accept this message. 408 and 429 say that it is too busy for any. */
function isRefusal(status: number | undefined): boolean {
  return status !== undefined && status >= 400 && status < 500 && status !== 408 && status !== 429;
}
