/** The sequence numbers from `from` up to, but not including, `end`: `[3, 5]` is 3 and 4. */
export type Range = readonly [from: number, end: number];

/**
 * Sequence numbers of one log, as ranges with gaps between them. The set only grows, so the order of additions does not
 * matter.
 */
export class RangeSet {
  /** Starts and ends alternate, in ascending order. */
  readonly #bounds: number[] = [];

  constructor(ranges: readonly Range[] = []) {
    for (const range of ranges) this.add(range);
  }

  /** The number of entries from the start of the log to the first missing entry. */
  get floor(): number {
    return this.#bounds[0] === 0 ? (this.#bounds[1] ?? 0) : 0;
  }

  has(seq: number): boolean {
    // Inside a range, an odd number of bounds is at or before `seq`.
    return this.#boundsUpTo(seq) % 2 === 1;
  }

  /** Returns the parts of a range that are missing. */
  gapsIn([from, end]: Range): Range[] {
    const gaps: Range[] = [];
    let at = from;
    for (let next = this.#boundsUpTo(from); at < end; next++) {
      const bound = Math.min(end, this.#bounds[next] ?? end);
      // After an even number of bounds, a gap begins.
      if (next % 2 === 0 && bound > at) gaps.push([at, bound]);
      at = Math.max(at, bound);
      if (next >= this.#bounds.length) break;
    }
    return gaps;
  }

  /** Returns the first number from `seq` on that is missing. */
  endAt(seq: number): number {
    const before = this.#boundsUpTo(seq);
    return before % 2 === 1 ? (this.#bounds[before] ?? seq) : seq;
  }

  /** Returns the first number from `seq` on that the set has; infinite if there is none. */
  firstAt(seq: number): number {
    const before = this.#boundsUpTo(seq);
    return before % 2 === 1 ? seq : (this.#bounds[before] ?? Number.POSITIVE_INFINITY);
  }

  add([from, end]: Range): void {
    if (from >= end) return;
    // Most ranges continue the last range.
    if (this.#bounds.at(-1) === from) {
      this.#bounds[this.#bounds.length - 1] = end;
      return;
    }
    // Ranges that touch the new range merge with it.
    const first = this.#boundsUpTo(from - 1);
    const last = this.#boundsUpTo(end);
    const merged: number[] = [];
    if (first % 2 === 0) merged.push(from);
    if (last % 2 === 0) merged.push(end);
    if (merged.length === 0 && first === last) return;
    this.#bounds.splice(first, last - first, ...merged);
  }

  ranges(): Range[] {
    const ranges: Range[] = [];
    for (let i = 0; i < this.#bounds.length; i += 2) ranges.push([this.#bounds[i] ?? 0, this.#bounds[i + 1] ?? 0]);
    return ranges;
  }

  /** Returns how many bounds are at most `seq`. */
  #boundsUpTo(seq: number): number {
    let low = 0;
    let high = this.#bounds.length;
    // Most calls concern the end of the log.
    if (high > 0 && (this.#bounds[high - 1] ?? 0) <= seq) return high;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#bounds[middle] ?? 0) <= seq) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
