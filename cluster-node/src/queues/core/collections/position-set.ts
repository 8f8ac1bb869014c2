import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { LogPosition } from '../../../log/log-position.ts';
import type { LogRanges } from '../records/records.ts';
import { RangeSet } from './range-set.ts';

/** Positions in several logs. The set only grows, so the order of additions does not matter. */
export class PositionSet {
  readonly #logs = new Map<string, RangeSet>();

  constructor(ranges: readonly LogRanges[] = []) {
    this.add(ranges);
  }

  has({ origin, seq }: LogPosition): boolean {
    return this.#logs.get(origin)?.has(seq) === true;
  }

  /** Returns the first entry of the log, at or after a position, that the set does not contain. */
  endAt({ origin, seq }: LogPosition): number {
    return this.#logs.get(origin)?.endAt(seq) ?? seq;
  }

  /** Returns the first entry of the log, at or after a position, that the set contains; infinite if there is none. */
  firstAt({ origin, seq }: LogPosition): number {
    return this.#logs.get(origin)?.firstAt(seq) ?? Number.POSITIVE_INFINITY;
  }

  add(added: readonly LogRanges[]): void {
    for (const { origin, ranges } of added) {
      const all = this.#logs.getOrInsertComputed(origin, () => new RangeSet());
      for (const range of ranges) all.add(range);
    }
  }

  /** For each log, the number of entries before the first missing entry. */
  floor(): Vector {
    return new Map(Array.from(this.#logs, ([origin, ranges]) => [origin, ranges.floor]));
  }

  ranges(): LogRanges[] {
    return Array.from(this.#logs, ([origin, ranges]) => ({ origin, ranges: ranges.ranges() }));
  }

  /** The positions that are not in `other`. */
  without(other: PositionSet): LogRanges[] {
    return Array.from(this.#logs, ([origin, ranges]) => {
      const others = other.#logs.get(origin) ?? new RangeSet();
      return { origin, ranges: ranges.ranges().flatMap((range) => others.gapsIn(range)) };
    }).filter(({ ranges }) => ranges.length > 0);
  }
}
