/**
 * The weight of older measurements falls by half in this time multiplied by ln 2, so that a slow moment is forgotten in
 * some seconds.
 */
const memoryMs = 10_000;

/**
 * An instance's latency as a moving average weighted by age (EWMA), which jumps to the latest value if that is higher
 * (like Finagle's peak EWMA). A slow instance is detected by its first slow response, and gets its traffic back
 * gradually.
 */
export class Latency {
  #ms = 0;
  #atMs = 0;

  /** Milliseconds; 0 without measurements, so that a new instance gets its share. */
  get ms(): number {
    return this.#ms;
  }

  /** `nowMs` is monotonic. */
  observe(tookMs: number, nowMs: number): void {
    const weight = Math.exp((this.#atMs - nowMs) / memoryMs);
    this.#ms = tookMs > this.#ms ? tookMs : this.#ms * weight + tookMs * (1 - weight);
    this.#atMs = nowMs;
  }
}
