const dayMs = 86_400_000;
/**
 * The length of a period. Only the smallest size in each period counts, because the wipe after an erasure briefly fills
 * all free pages.
 */
const periodMs = 5 * 60_000;
/** The first and the last period are a day apart, so that busy and quiet hours even out. */
const maxPeriods = dayMs / periodMs + 1;

interface Period {
  readonly startMs: number;
  leastBytes: number;
}

/** Estimates how fast a size grows, from its measurements in the last day. */
export class Growth {
  /** Oldest first. */
  #complete: Period[] = [];
  #current: Period | undefined;

  /** `nowMs` is monotonic. */
  add(nowMs: number, bytes: number): void {
    if (this.#current !== undefined && nowMs - this.#current.startMs >= periodMs) {
      if (this.#complete.push(this.#current) > maxPeriods) this.#complete.shift();
      this.#current = undefined;
    }
    this.#current ??= { startMs: nowMs, leastBytes: bytes };
    this.#current.leastBytes = Math.min(this.#current.leastBytes, bytes);
  }

  clear(): void {
    this.#complete = [];
    this.#current = undefined;
  }

  /** Undefined until two periods are complete. */
  get bytesPerDay(): number | undefined {
    const first = this.#complete[0];
    const last = this.#complete.at(-1);
    if (first === undefined || last === undefined || first === last) return undefined;
    return Math.round(((last.leastBytes - first.leastBytes) * dayMs) / (last.startMs - first.startMs));
  }
}
