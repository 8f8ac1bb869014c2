/** Interval of the measurements. */
const intervalMs = 50;
/** Measurements without a reader after which the timer stops. */
const maxUnread = 4;

/**
 * Measures how late the event loop runs timers, as long as the result is being read. It reports the smaller of the last
 * two delays: a single long pause, such as a garbage collection, is over before rejecting requests could help.
 */
export class LoopDelay {
  #timer: NodeJS.Timeout | undefined;
  #measuredMs = 0;
  #last = 0;
  #before = 0;
  #unread = 0;

  /** Milliseconds. */
  get ms(): number {
    this.#unread = 0;
    if (this.#timer === undefined) this.#start();
    return Math.min(this.#last, this.#before);
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  #start(): void {
    this.#measuredMs = performance.now();
    this.#last = 0;
    this.#timer = setInterval(() => this.#measure(), intervalMs).unref();
  }

  #measure(): void {
    const nowMs = performance.now();
    this.#before = this.#last;
    this.#last = Math.max(0, nowMs - this.#measuredMs - intervalMs);
    this.#measuredMs = nowMs;
    // A loop that is late is not idle, although it may get to few requests.
    if (++this.#unread >= maxUnread && this.#last < intervalMs) this.stop();
  }
}
