import { EventEmitter } from 'node:events';
import CircuitBreaker from 'opossum';

export interface BreakerOptions {
  /**
   * Failures in a row open the breaker, however much time lies between them. With a window, the breaker counts the
   * recent calls, and opens when more than `failureRatio` of them have failed; without a ratio, only `open` opens the
   * breaker.
   */
  readonly threshold:
    | { readonly failuresInARow: number }
    | { readonly windowMs: number; readonly failureRatio?: number };
  /**
   * Returns how long the breaker stays open. `failedTrials`: how many trials have failed since the breaker was last
   * closed.
   */
  readonly resetMs: (failedTrials: number) => number;
  /** After this time, a call of `run` fails with `ETIMEDOUT`. Default: never. */
  readonly timeoutMs?: number;
}

export type BreakerState = 'closed' | 'half-open' | 'open';

const failure = new Error('the call failed');
const ignore = (): void => {};
const succeed = (): Promise<void> => Promise.resolve();
const fail = (): never => {
  throw failure;
};

/**
 * A circuit breaker. The breaker opens when too many calls fail, so that a failing peer gets no more calls. After a
 * pause, the breaker is half open, and the next outcome closes or reopens it. opossum has the states, the counts and
 * the timers; this class adds pauses that grow, and calls that have already ended. The timers keep a breaker in memory
 * until it is disposed.
 */
export class Breaker implements Disposable {
  readonly #circuit: CircuitBreaker<[() => unknown], unknown>;
  /** Failures in a row are counted in a window of one bucket, which each success replaces. */
  readonly #row: EventEmitter | undefined;
  #failedTrials = 0;
  #isFailing = false;

  constructor({ threshold, resetMs, timeoutMs }: BreakerOptions) {
    this.#row = 'failuresInARow' in threshold ? new EventEmitter() : undefined;
    const options: CircuitBreaker.Options<[() => unknown]> = {
      timeout: timeoutMs ?? false,
      enableSnapshots: false,
      // With percentiles, every failure sorts the latencies of the whole window.
      rollingPercentilesEnabled: false,
      rotateBucketController: this.#row,
      ...('failuresInARow' in threshold
        ? { rollingCountBuckets: 1, volumeThreshold: threshold.failuresInARow, errorThresholdPercentage: 0 }
        : {
            // Each bucket wakes an idle process once.
            rollingCountBuckets: 4,
            rollingCountTimeout: threshold.windowMs,
            errorThresholdPercentage: 100 * (threshold.failureRatio ?? Infinity),
          }),
    };
    this.#circuit = new CircuitBreaker((action) => action() as Promise<unknown>, options);
    // opossum keeps `options`, and its own listener reads the pause from that object.
    this.#circuit.prependListener('open', () => {
      options.resetTimeout = resetMs(this.#failedTrials++);
    });
    // If a success was recorded during the pause, the row of failures has ended, so the breaker closes without a trial.
    this.#circuit.on('halfOpen', () => this.#row === undefined || this.#isFailing || this.close());
    this.#circuit.on('close', () => {
      this.#failedTrials = 0;
    });
  }

  get state(): BreakerState {
    if (this.#circuit.opened) return 'open';
    return this.#circuit.halfOpen ? 'half-open' : 'closed';
  }

  /** Whether `run` may be called: a half-open breaker admits one call. */
  get admits(): boolean {
    return this.#circuit.closed || this.#circuit.pendingClose;
  }

  /** Counts within the window. */
  get window(): { readonly requests: number; readonly failures: number; readonly refused: number } {
    const { successes, failures, rejects } = this.#circuit.stats;
    return { requests: successes + failures, failures, refused: rejects };
  }

  /** Calls `action`, and counts its rejection as a failure. Needs a window. Rejects if the call is not admitted. */
  run<Result>(action: () => Promise<Result>): Promise<Result> {
    return this.#circuit.fire(action) as Promise<Result>;
  }

  /** Counts a call that has ended. An open breaker stays open for the same time. */
  record(outcome: 'succeeded' | 'failed'): void {
    const wasFailing = this.#isFailing;
    this.#isFailing = outcome === 'failed';
    if (this.#circuit.opened) return;
    if (!this.#isFailing && (wasFailing || this.#circuit.halfOpen)) this.close();
    // opossum counts only the calls that it makes, so the outcome is replayed as a call. For failures in a row, a
    // success need not be replayed: `close` has already reset the count.
    if (this.#isFailing || this.#row === undefined) this.run(this.#isFailing ? fail : succeed).catch(ignore);
  }

  /** Counts a call that an open breaker has kept away. */
  refuse(): void {
    if (this.#circuit.opened) this.run(succeed).catch(ignore);
  }

  open(): void {
    this.#circuit.open();
  }

  close(): void {
    this.#circuit.close();
    this.#row?.emit('rotate');
  }

  [Symbol.dispose](): void {
    this.#circuit.shutdown();
  }
}
