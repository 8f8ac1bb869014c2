import { mostSpace, usualSpace } from '../disk/write-space.ts';
import type { Change } from '../key-value.ts';

/** The space that the writes since the start take. */
export interface WrittenSpace {
  /** The space of all writes. */
  readonly writtenBytes: number;
  /** The space of the writes that have reached the database. */
  readonly appliedBytes: number;
}

/** Counts the space that the records of the journal will take in the database. */
export class UnappliedWrites implements WrittenSpace {
  writtenBytes = 0;
  appliedBytes = 0;
  /** The most space that the records which have not reached the database yet can take there. */
  mostBytes = 0;
  /** Oldest first. The size of the journal limits them. */
  readonly #records: { readonly sequence: number; readonly usual: number; readonly most: number }[] = [];

  add(sequence: number, changes: readonly Change[]): void {
    const record = { sequence, usual: usualSpace(changes), most: mostSpace(changes) };
    this.#records.push(record);
    this.writtenBytes += record.usual;
    this.mostBytes += record.most;
  }

  /** The records up to `sequence` are in the database, or will never be. */
  applied(sequence: number): void {
    const count = this.#records.findLastIndex((record) => record.sequence <= sequence) + 1;
    for (const { usual, most } of this.#records.splice(0, count)) {
      this.appliedBytes += usual;
      this.mostBytes -= most;
    }
  }
}
