import { EventEmitter } from 'node:events';
import CircuitBreaker from 'opossum';
import type { Clock } from '../ports/clock.ts';

/** Opens a breaker when a share of the recent calls has failed. */
export interface FailureRatio {
  readonly failureRatio: number;
  /** Fewest calls in the window that can open the breaker. */
  readonly volume: number;
  readonly windowMs: number;
}

export interface BreakerOptions {
  /** A breaker that counts failures in a row gets its outcomes by `record`. */
  readonly threshold: FailureRatio | { readonly failuresInARow: number };
  /** Returns how long the breaker stays open. `failedTrials`: how many trials have failed since it was closed. */
  readonly resetMs: (failedTrials: number) => number;
  /** After this time, a call of `run` fails with `ETIMEDOUT`. Default: never. */
  readonly timeoutMs?: number;
  /**
   * Is asked whenever failures have reached the threshold, and must not reject. A closed breaker stays closed until the
   * result is true. If it is false, the breaker closes and forgets these failures. Default: failures need no
   * confirmation.
   */
  readonly confirm?: (() => Promise<boolean>) | undefined;
  readonly clock: Clock;
}

export type BreakerState = 'closed' | 'half-open' | 'open';

/** `abandoned`: the call ended because of its caller, which proves neither success nor failure. */
export type CallOutcome = 'succeeded' | 'failed' | 'abandoned';

/** Counts within the window. */
export interface BreakerWindow {
  readonly requests: number;
  readonly failures: number;
  /** Requests that the breaker did not admit. */
  readonly refused: number;
}

type Circuit = CircuitBreaker<[() => unknown], unknown>;
/** opossum documents `state`, but its types lack it. */
type CircuitOptions = CircuitBreaker.Options<[() => unknown]> & { readonly state?: Partial<CircuitBreaker.State> };

/** The window advances by one of these buckets at a time. */
const buckets = 10;
/** opossum opens above its threshold; `failureRatio` is inclusive. */
const epsilon = 1e-9;
const longestTimerMs = 2 ** 31 - 1;
const failure = new Error('the call failed');
const ignore = (): void => {};
const fail = (): never => {
  throw failure;
};

/**
 * A circuit breaker. It opens when too many calls fail, so that a failing peer gets no more of them. After a while it
 * is half open: one call is admitted as a trial, and its outcome closes or reopens the breaker.
 *
 * opossum counts the calls and decides. Its timers are replaced by a look at the clock whenever the breaker is used, so
 * an idle process does not wake up, and tests control the time.
 */
export class Breaker {
  readonly #options: BreakerOptions;
  /** Undefined for failures in a row, which count without a time limit. */
  readonly #ratio: FailureRatio | undefined;
  readonly #rotation = new EventEmitter();
  #circuit: Circuit;
  #bucket = 0;
  /** Buckets that have been dropped so far. */
  #rotations = 0;
  /** Calls that were not admitted, by bucket, the newest first. opossum would build an error for each. */
  readonly #refused: number[] = new Array(buckets).fill(0);
  /** Whether the circuit has opened, but `confirm` has not agreed yet. */
  #isUnconfirmed = false;
  /** Changes whenever the circuit opens or closes, which makes a pending confirmation obsolete. */
  #changes = 0;
  #halfOpenAtMs = 0;
  #openings = 0;
  #failedTrials = 0;
  #hasTrial = false;
  /** Whether the last recorded outcome was a failure. */
  #isFailing = false;

  constructor(options: BreakerOptions) {
    this.#options = options;
    this.#ratio = 'windowMs' in options.threshold ? options.threshold : undefined;
    this.#circuit = this.#createCircuit({});
  }

  get state(): BreakerState {
    if (this.#isUnconfirmed) return 'closed';
    if (this.#circuit.opened && this.#options.clock.monotonicMs() >= this.#halfOpenAtMs) this.#endPause();
    if (this.#circuit.closed) return 'closed';
    return this.#circuit.opened ? 'open' : 'half-open';
  }

  /** Whether a call may start now. */
  get admits(): boolean {
    return this.state === 'closed' || (this.#circuit.pendingClose && !this.#hasTrial);
  }

  /** How often the breaker has opened. */
  get openings(): number {
    return this.#openings;
  }

  get window(): BreakerWindow {
    this.#moveWindow();
    const { fires, failures } = this.#circuit.stats;
    return { requests: fires, failures, refused: this.#refused.reduce((sum, count) => sum + count) };
  }

  /** Calls `action`, which the breaker must admit, and counts its rejection as a failure. */
  run<Result>(action: () => Result | Promise<Result>): Promise<Result> {
    this.#moveWindow();
    return this.#circuit.fire(action) as Promise<Result>;
  }

  /**
   * Follows a call that has just started, even if the breaker did not admit it. `outcome` must not reject. A call that
   * `mayTakeLong`, such as a long poll, is not a trial: a healthy peer would get no other call for as long as it lasts.
   */
  follow(outcome: Promise<CallOutcome>, mayTakeLong: boolean): void {
    const { state } = this;
    if (this.#circuit.closed) {
      this.run(() => this.#judge(outcome)).catch(ignore);
      return;
    }
    // opossum gets this call when it has ended, because it cannot take back a trial that is abandoned.
    const isTrial = state === 'half-open' && !mayTakeLong;
    this.#hasTrial ||= isTrial;
    void outcome.then((known) => {
      if (isTrial) this.#hasTrial = false;
      this.record(known);
    });
  }

  /** Counts a call that has ended. An open breaker stays open for the same time. */
  record(outcome: CallOutcome): void {
    if (outcome === 'abandoned') return;
    const { state } = this;
    const endsRow = this.#ratio === undefined && this.#isFailing;
    this.#isFailing = outcome === 'failed';
    if (this.#circuit.opened) return;
    if (this.#isFailing) this.run(fail).catch(ignore);
    else if (state === 'half-open' || endsRow) this.close();
  }

  /** Counts a call that was not admitted. */
  refuse(): void {
    this.#moveWindow();
    this.#refused[0] = (this.#refused[0] ?? 0) + 1;
  }

  /** Closes the breaker and forgets earlier calls. */
  close(): void {
    if (this.#circuit.closed) this.#rotate(buckets);
    else this.#circuit.close();
  }

  #createCircuit(options: CircuitOptions): Circuit {
    const { threshold, timeoutMs, resetMs, confirm, clock } = this.#options;
    const circuit: Circuit = new CircuitBreaker((action) => action() as Promise<unknown>, {
      ...options,
      rollingCountBuckets: buckets,
      rotateBucketController: this.#rotation,
      enableSnapshots: false,
      // With percentiles, every failure sorts the latencies of the whole window.
      rollingPercentilesEnabled: false,
      errorThresholdPercentage: 100 * (this.#ratio?.failureRatio ?? 1) - epsilon,
      volumeThreshold: 'volume' in threshold ? threshold.volume : threshold.failuresInARow,
      timeout: timeoutMs ?? false,
      resetTimeout: longestTimerMs,
    });
    circuit.on('open', () => {
      this.#isUnconfirmed = confirm !== undefined && this.#failedTrials === 0;
      this.#halfOpenAtMs = clock.monotonicMs() + resetMs(this.#failedTrials++);
      this.#changes++;
      if (confirm === undefined) this.#openings++;
      else void this.#awaitConfirmation(confirm);
    });
    circuit.on('close', () => {
      this.#failedTrials = 0;
      this.#isUnconfirmed = false;
      this.#changes++;
      this.#rotate(buckets);
    });
    return circuit;
  }

  async #awaitConfirmation(confirm: () => Promise<boolean>): Promise<void> {
    const changes = this.#changes;
    const isConfirmed = await confirm();
    if (changes !== this.#changes) return;
    this.#isUnconfirmed = false;
    if (isConfirmed) this.#openings++;
    else this.close();
  }

  /**
   * opossum has no method that makes a circuit half open, but it can create one in that state. Calls from before cannot
   * decide its trial.
   */
  #endPause(): void {
    this.#circuit.shutdown();
    this.#circuit = this.#createCircuit({ state: { closed: false, halfOpen: true } });
    this.#hasTrial = false;
    // A success during the pause has already ended the row of failures.
    if (this.#ratio === undefined && !this.#isFailing) this.close();
  }

  /**
   * opossum counts a call at its start. If that has left the window when the call fails, as with long timeouts, it
   * counts as a new call.
   */
  #judge(outcome: Promise<CallOutcome>): Promise<void> {
    const rotations = this.#rotations;
    return outcome.then((known) => {
      if (known !== 'failed') return;
      this.#moveWindow();
      if (this.#rotations - rotations < buckets) fail();
      else if (this.#circuit.closed) this.record(known);
    });
  }

  #moveWindow(): void {
    if (this.#ratio === undefined) return;
    const bucket = Math.floor((this.#options.clock.monotonicMs() * buckets) / this.#ratio.windowMs);
    this.#rotate(Math.min(buckets, bucket - this.#bucket));
    this.#bucket = bucket;
  }

  /** Drops the oldest `count` buckets of the window, through opossum's option `rotateBucketController`. */
  #rotate(count: number): void {
    for (let i = 0; i < count; i++) {
      this.#rotations++;
      this.#refused.pop();
      this.#refused.unshift(0);
      this.#rotation.emit('rotate');
    }
  }
}
