import { type DataCorruption, orCorrupted, unlessCorrupted } from '../store/corruption.ts';
import type { KeyValueReader } from '../store/key-value.ts';
import { isQuarantined } from '../store/quarantine.ts';

/**
 * The reads that corruption has stopped while the store filled its memory with revocations, erasures and other
 * records. There is at most one for each such record. The scrub is told of one corruption after another, and after the
 * last repair, the store loads its records again.
 */
export class FailedReads {
  readonly #reader: KeyValueReader;
  readonly #report: (corruption: DataCorruption) => void;
  #reads: (() => unknown)[] = [];

  constructor(reader: KeyValueReader, report: (corruption: DataCorruption) => void) {
    this.#reader = reader;
    this.#report = report;
  }

  /** Returns the result of `read`, or undefined if it finds corruption. `read` must be safe to repeat. */
  attempt<Result>(read: () => Result): Result | undefined {
    return unlessCorrupted(read, (corruption) => {
      const { origin, seq } = corruption.position ?? {};
      // A quarantined segment may never be repaired, and its repair makes the store load its records anyway.
      if (origin !== undefined && seq !== undefined && isQuarantined(this.#reader, origin, seq)) return;
      if (this.#reads.push(read) === 1) this.#report(corruption);
    });
  }

  /** Repeats the reads, and reports the first that still fails. Returns true if there were some, and none is left. */
  retry(): boolean {
    const hadAny = this.#reads.length > 0;
    const failing = this.#reads.findIndex((read) => orCorrupted(read, this.#report) === 'damaged');
    this.#reads = failing === -1 ? [] : this.#reads.slice(failing);
    return hadAny && failing === -1;
  }

  clear(): void {
    this.#reads = [];
  }
}
