import { entryLength, type Segment } from '../log/segment.ts';
import { segmentFrom } from '../store/stored-log.ts';
import type { PostedMessage } from '../views/postings.ts';
import type { Slice } from './slice.ts';

interface DueInSegment {
  readonly segment: Segment;
  readonly seqs: number[];
}

/** Entries to erase, grouped by segment, so that each segment is rewritten once even if it has many topics. */
export class DueEntries {
  readonly #slice: Slice;
  readonly #segments = new Map<string, DueInSegment>();

  constructor(slice: Slice) {
    this.#slice = slice;
  }

  /**
   * Adds an entry and returns its size in bytes. If the entry's segment cannot be read, adds nothing and returns
   * undefined.
   */
  add({ origin, firstSeq, seq }: PostedMessage): number | undefined {
    const due = this.#of(origin, firstSeq);
    if (due === undefined) return undefined;
    due.seqs.push(seq);
    return entryLength(due.segment, seq);
  }

  /** Returns the size of an entry in bytes; undefined if its segment cannot be read. */
  lengthOf({ origin, firstSeq, seq }: PostedMessage): number | undefined {
    const segment = this.#of(origin, firstSeq)?.segment;
    return segment && entryLength(segment, seq);
  }

  /** Whether the segment with this message has been read already. */
  has({ origin, firstSeq }: PostedMessage): boolean {
    return this.#segments.has(nameOf(origin, firstSeq));
  }

  /** The segment with a message. Undefined if it cannot be read. */
  segmentOf({ origin, firstSeq }: PostedMessage): Segment | undefined {
    return this.#of(origin, firstSeq)?.segment;
  }

  erase(): void {
    for (const { segment, seqs } of this.#segments.values()) {
      seqs.sort((a, b) => a - b);
      if (seqs.length > 0) this.#slice.erase(segment, seqs);
    }
  }

  #of(origin: string, firstSeq: number): DueInSegment | undefined {
    const name = nameOf(origin, firstSeq);
    const due = this.#segments.get(name) ?? this.#read(origin, firstSeq);
    if (due !== undefined) this.#segments.set(name, due);
    return due;
  }

  #read(origin: string, firstSeq: number): DueInSegment | undefined {
    return this.#slice.unlessCorrupted(() => {
      const segment = segmentFrom(this.#slice.batch, origin, firstSeq);
      this.#slice.spend(segment.bytes.length);
      return { segment, seqs: [] };
    });
  }
}

function nameOf(origin: string, firstSeq: number): string {
  return `${origin}/${firstSeq}`;
}
