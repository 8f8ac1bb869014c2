/**
 * Source of time and of timers. Tests and the simulator replace it, for example to simulate years in seconds or clocks
 * that differ.
 */
export interface Clock {
  /** Wall-clock time in whole milliseconds since the Unix epoch. May jump in both directions. */
  wallMs(): number;
  /** Milliseconds since an arbitrary start; never decreases. For durations and deadlines. */
  monotonicMs(): number;
  /**
   * Calls `callback` once, after `ms` milliseconds of monotonic time. A timer for more than 24.8 days may run after
   * 24.8 days.
   */
  setTimer(callback: () => void, ms: number): Timer;
}

export interface Timer {
  /** Cancels the timer. Does nothing if it has already run. */
  close(): void;
  /** Lets the process end while the timer is pending. */
  unref(): Timer;
}

/** Node runs a longer timer after 1 ms. */
const maxTimerMs = 2 ** 31 - 1;

/** The clock of this machine. */
export const systemClock: Clock = {
  wallMs: () => Date.now(),
  monotonicMs: () => performance.now(),
  setTimer: (callback, ms) => setTimeout(callback, Math.min(ms, maxTimerMs)),
};

/** Calls `callback` every `ms` milliseconds until the result is closed. */
export function repeat(clock: Clock, callback: () => void, ms: number): Pick<Timer, 'close'> {
  const run = (): void => {
    timer = clock.setTimer(run, ms);
    callback();
  };
  let timer = clock.setTimer(run, ms);
  return { close: () => timer.close() };
}

/** Like `AbortSignal.timeout`. */
export function timeoutSignal(clock: Clock, ms: number): AbortSignal {
  const controller = new AbortController();
  clock.setTimer(() => controller.abort(new DOMException('it took too long', 'TimeoutError')), ms).unref();
  return controller.signal;
}

/**
 * Options with which the entries of an `LRUCache` age by this clock. The cache treats a time of 0 as no time, so 1 is
 * added to the clock's time.
 */
export function agingBy(clock: Clock) {
  return { perf: { now: () => clock.monotonicMs() + 1 }, ttlResolution: 0 };
}

interface PendingTimer {
  readonly dueMs: number;
  readonly callback: () => void;
}

/** A clock that moves only when `advance` or `jumpWall` is called. */
export class ManualClock implements Clock {
  #wallMs: number;
  #monotonicMs = 0;
  readonly #timers = new Set<PendingTimer>();

  constructor(startWallMs = 1_700_000_000_000) {
    this.#wallMs = startWallMs;
  }

  wallMs(): number {
    return this.#wallMs;
  }

  monotonicMs(): number {
    return this.#monotonicMs;
  }

  setTimer(callback: () => void, ms: number): Timer {
    // At least 1 ms, as in Node: otherwise a timer that sets itself again would keep `advance` from returning.
    const pending = { dueMs: this.#monotonicMs + Math.max(1, ms), callback };
    this.#timers.add(pending);
    const timer: Timer = { close: () => this.#timers.delete(pending), unref: () => timer };
    return timer;
  }

  /**
   * Runs the timers that become due, each at its own time. Timers that their callbacks set run too, but not timers that
   * are set after an `await`.
   */
  advance(ms: number): void {
    const endMs = this.#monotonicMs + ms;
    for (let next = this.#firstTimer(); next !== undefined && next.dueMs <= endMs; next = this.#firstTimer()) {
      this.#timers.delete(next);
      this.#moveTo(next.dueMs);
      next.callback();
    }
    this.#moveTo(endMs);
  }

  /** Moves only the wall clock, as an operator or a time server would. */
  jumpWall(ms: number): void {
    this.#wallMs += ms;
  }

  #firstTimer(): PendingTimer | undefined {
    return [...this.#timers].sort((a, b) => a.dueMs - b.dueMs)[0];
  }

  #moveTo(monotonicMs: number): void {
    this.#wallMs += monotonicMs - this.#monotonicMs;
    this.#monotonicMs = monotonicMs;
  }
}
