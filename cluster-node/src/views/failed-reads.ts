import { type DataCorruption, orCorrupted, unlessCorrupted } from '../store/corruption.ts';
import type { KeyValueReader } from '../store/key-value.ts';
import { isQuarantined } from '../store/quarantine.ts';

interface FailedRead {
  readonly read: () => unknown;
  isReported: boolean;
}

/**
 * The reads that corruption has stopped while the store filled its memory with revocations, erasures and other
 * records. There is at most one for each such record. They are reported one at a time, because one repair usually
 * helps many of them.
 */
export class FailedReads {
  readonly #reader: KeyValueReader;
  readonly #report: (corruption: DataCorruption) => void;
  readonly #reads = new Set<FailedRead>();
  /** Whether a read has succeeded since `retry` last returned true. */
  #hasRecovered = false;

  constructor(reader: KeyValueReader, report: (corruption: DataCorruption) => void) {
    this.#reader = reader;
    this.#report = report;
  }

  /** Returns the result of `read`, or undefined if it finds corruption. `read` must be safe to repeat. */
  attempt<Result>(read: () => Result): Result | undefined {
    return unlessCorrupted(read, ({ position }) => {
      // A quarantined segment may never be repaired, and its repair makes the store load its records anyway.
      if (position?.seq !== undefined && isQuarantined(this.#reader, position.origin, position.seq)) return;
      this.#reads.add({ read, isReported: false });
    });
  }

  /**
   * Repeats the reads, up to the first failure that was not reported yet, and reports that failure. Returns whether to
   * load the records again: some reads have succeeded, and nothing is left to report.
   */
  retry(): boolean {
    for (const failed of this.#reads) {
      const { read, isReported } = failed;
      if (orCorrupted(read, isReported ? undefined : this.#report) !== 'damaged') {
        this.#reads.delete(failed);
        this.#hasRecovered = true;
      } else if (!isReported) {
        failed.isReported = true;
        return false;
      }
    }
    const hasRecovered = this.#hasRecovered;
    this.#hasRecovered = false;
    return hasRecovered;
  }

  clear(): void {
    this.#reads.clear();
    this.#hasRecovered = false;
  }
}
