/** Interval of the measurements. */
const intervalMs = 50;

/**
 * Measures how late the event loop runs timers. It reports the smaller of the last two delays: a single long pause,
 * such as a garbage collection, is over before rejecting requests could help.
 */
export class LoopDelay {
  readonly #timer: NodeJS.Timeout;
  #measuredMs = performance.now();
  #last = 0;
  #before = 0;

  constructor() {
    this.#timer = setInterval(() => this.#measure(), intervalMs);
    this.#timer.unref();
  }

  /** Milliseconds. */
  get ms(): number {
    return Math.min(this.#last, this.#before);
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  #measure(): void {
    const nowMs = performance.now();
    this.#before = this.#last;
    this.#last = Math.max(0, nowMs - this.#measuredMs - intervalMs);
    this.#measuredMs = nowMs;
  }
}
