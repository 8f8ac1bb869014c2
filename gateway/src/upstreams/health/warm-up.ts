/** The part of its full share with which a new instance begins. */
const firstShare = 0.1;
/** An instance is not warm before it has served so many calls: caches and compilers need calls rather than time. */
const minCalls = 100;

/** Lets the share of a new instance grow gradually. */
export class WarmUp {
  /** Undefined while the instance is warm. The time begins when it can first get a request. */
  #progress: { sinceMs?: number; calls: number } | undefined;

  get isUnderWay(): boolean {
    return this.#progress !== undefined;
  }

  /** Call this method when the instance is a new process beside other instances that have been serving. */
  begin(): void {
    this.#progress = { calls: 0 };
  }

  countCall(): void {
    if (this.#progress !== undefined) this.#progress.calls++;
  }

  /**
   * Advances the warm-up, and returns the part of its full share that the instance gets. The first call starts the
   * time, so call this method only while the instance can get requests.
   */
  rampAt(slowStartMs: number, nowMs: number): number {
    if (slowStartMs === 0) this.#progress = undefined;
    if (this.#progress === undefined) return 1;
    this.#progress.sinceMs ??= nowMs;
    const elapsed = Math.min(1, (nowMs - this.#progress.sinceMs) / slowStartMs);
    if (elapsed === 1 && this.#progress.calls >= minCalls) this.#progress = undefined;
    return Math.max(firstShare, elapsed);
  }
}
