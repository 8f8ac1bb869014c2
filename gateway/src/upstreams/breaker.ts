export interface BreakerOptions {
  /** Share of failed requests at which it opens. */
  readonly failureRatio: number;
  /** Fewest requests in the window for that. */
  readonly volume: number;
  readonly windowMs: number;
  /** How long it stays open before it admits a single request. */
  readonly resetMs: number;
}

export type BreakerState = 'closed' | 'half-open' | 'open';

/** Counts within the window. */
export interface BreakerWindow {
  readonly requests: number;
  readonly failures: number;
  /** Requests that the open breaker did not admit. */
  readonly refused: number;
}

/** The window advances by one of these slices at a time. */
const slices = 10;

interface Slice {
  number: number;
  requests: number;
  failures: number;
  refused: number;
}

/**
 * A circuit breaker. It opens when too many requests fail, so that a failing instance gets no more of them. After a
 * while it is half open: one request is admitted, and its result closes or reopens the breaker. All times are
 * monotonic milliseconds.
 */
export class Breaker {
  readonly #options: BreakerOptions;
  /** By slice number modulo `slices`. */
  readonly #slices = Array.from({ length: slices }, (): Slice => emptySlice(0));
  /** When it becomes half open; undefined while it is closed. */
  #halfOpenMs: number | undefined = undefined;
  /** Whether the single request of a half-open breaker is in progress. */
  #isTrying = false;

  constructor(options: BreakerOptions) {
    this.#options = options;
  }

  state(nowMs: number): BreakerState {
    if (this.#halfOpenMs === undefined) return 'closed';
    return nowMs < this.#halfOpenMs ? 'open' : 'half-open';
  }

  /** Whether a request may start now. */
  admits(nowMs: number): boolean {
    return this.#halfOpenMs === undefined || (nowMs >= this.#halfOpenMs && !this.#isTrying);
  }

  /** A request was not admitted. */
  refuse(nowMs: number): void {
    this.#sliceAt(nowMs).refused++;
  }

  /**
   * A request starts. One of the methods below must be called when its result is known. A half-open breaker does not wait for that of a request
   * that `mayTakeLong`, such as a long poll, or a healthy instance would get no other request for as long as it lasts.
   */
  start(nowMs: number, mayTakeLong = false): void {
    this.#sliceAt(nowMs).requests++;
    if (!mayTakeLong && this.state(nowMs) === 'half-open') this.#isTrying = true;
  }

  succeed(nowMs: number): void {
    if (this.state(nowMs) === 'half-open') this.close();
  }

  fail(nowMs: number): void {
    this.#sliceAt(nowMs).failures++;
    const { failureRatio, volume } = this.#options;
    const { requests, failures } = this.window(nowMs);
    const isTooMuch = requests >= volume && failures >= requests * failureRatio;
    const state = this.state(nowMs);
    if (state === 'half-open' || (state === 'closed' && isTooMuch)) this.#open(nowMs);
  }

  /** A request ended because of its client, which proves neither success nor failure. A half-open breaker admits the next one. */
  abandon(): void {
    this.#isTrying = false;
  }

  /** Closes the breaker and forgets earlier failures. */
  close(): void {
    this.#halfOpenMs = undefined;
    this.#isTrying = false;
    for (const slice of this.#slices) slice.failures = 0;
  }

  window(nowMs: number): BreakerWindow {
    const oldest = this.#sliceNumber(nowMs) - slices;
    const total = { requests: 0, failures: 0, refused: 0 };
    for (const { number, requests, failures, refused } of this.#slices) {
      if (number <= oldest) continue;
      total.requests += requests;
      total.failures += failures;
      total.refused += refused;
    }
    return total;
  }

  #open(nowMs: number): void {
    this.#halfOpenMs = nowMs + this.#options.resetMs;
    this.#isTrying = false;
  }

  #sliceNumber(nowMs: number): number {
    return Math.floor((nowMs * slices) / this.#options.windowMs);
  }

  #sliceAt(nowMs: number): Slice {
    const number = this.#sliceNumber(nowMs);
    const known = this.#slices[number % slices];
    if (known?.number === number) return known;
    const slice = emptySlice(number);
    this.#slices[number % slices] = slice;
    return slice;
  }
}

function emptySlice(number: number): Slice {
  return { number, requests: 0, failures: 0, refused: 0 };
}
