import { setImmediate as nextTurn } from 'node:timers/promises';
import { segmentFirstHlc } from '../../log/segment.ts';
import { blockEntries, blockStart } from '../../store/archive-blocks.ts';
import { isMissingBodies } from '../../store/archived-segment.ts';
import { type DataCorruption, unlessCorrupted } from '../../store/corruption.ts';
import { readHeads, sizeOf } from '../../store/head-record.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import { seqOfKey, seqsFrom } from '../../store/keys.ts';
import { decodeStoredSegment } from '../../store/stored-log.ts';

/** Segments to look at before other work of the node continues: a few milliseconds. */
const sliceSegments = 512;

/** A complete block that has bodies on this node. */
export interface OldBlock {
  readonly origin: string;
  readonly start: number;
  /** Clock value of its first entry with a body, or of an earlier entry. */
  readonly hlc: bigint;
}

/** Finds the blocks that have bodies on this node, the oldest of all logs first. */
export class OldBlocks {
  readonly #reader: KeyValueReader;
  readonly #onCorruption: (corruption: DataCorruption) => void;
  /** Where the search continues in each log. */
  readonly #next = new Map<string, number>();
  /** The oldest block of each log, unless `take` was called for that block. */
  readonly #found = new Map<string, OldBlock>();

  /** Calls `onCorruption` for segments that cannot be read, and skips them. */
  constructor(reader: KeyValueReader, onCorruption: (corruption: DataCorruption) => void) {
    this.#reader = reader;
    this.#onCorruption = onCorruption;
  }

  /** Searches all logs from their beginning again, to find the bodies that had to stay the last time. */
  startOver(): void {
    this.#next.clear();
    this.#found.clear();
  }

  /** Searches for the next block with bodies in each log for which no such block is known at present. */
  async search(): Promise<void> {
    for (const { head } of readHeads(this.#reader)) {
      if (!this.#found.has(head.origin)) await this.#searchLog(head.origin, head.size);
    }
  }

  /** The oldest block that was found. The same block is returned until `take` is called for it. */
  get oldest(): OldBlock | undefined {
    let oldest: OldBlock | undefined;
    for (const found of this.#found.values()) if (oldest === undefined || found.hlc < oldest.hlc) oldest = found;
    return oldest;
  }

  /** Marks a block as handled, and searches for the next block of the same log. */
  async take({ origin, start }: OldBlock): Promise<void> {
    this.#found.delete(origin);
    this.#next.set(origin, start + blockEntries);
    await this.#searchLog(origin, sizeOf(this.#reader, origin));
  }

  /** Undoes `take` for a block whose bodies could not be removed. */
  putBack({ origin, start }: OldBlock): void {
    this.#found.delete(origin);
    this.#next.set(origin, Math.min(start, this.#next.get(origin) ?? 0));
  }

  async #searchLog(origin: string, size: number): Promise<void> {
    while (blockStart(this.#next.get(origin) ?? 0) + blockEntries <= size) {
      const isDone = this.#searchSlice(origin, size);
      if (isDone) return;
      await nextTurn();
    }
  }

  /** Returns false if the search has to continue. */
  #searchSlice(origin: string, size: number): boolean {
    let left = sliceSegments;
    for (const [key, bytes] of this.#reader.range('segments', seqsFrom(origin, this.#next.get(origin) ?? 0))) {
      const firstSeq = seqOfKey(key);
      const start = blockStart(firstSeq);
      this.#next.set(origin, firstSeq);
      if (start + blockEntries > size) return true;
      if (!isMissingBodies(bytes)) return this.#add(origin, start, firstSeq, bytes);
      left -= 1;
      if (left === 0) return false;
    }
    return true;
  }

  #add(origin: string, start: number, firstSeq: number, bytes: Uint8Array): boolean {
    const segment = unlessCorrupted(() => decodeStoredSegment(origin, firstSeq, bytes), this.#onCorruption);
    if (segment === undefined) this.#next.set(origin, start + blockEntries);
    else this.#found.set(origin, { origin, start, hlc: segmentFirstHlc(segment) });
    return segment !== undefined;
  }
}
