import { isInternalTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { RequestedErasures } from './erasure/requested-erasures.ts';
import type { Reuse, SegmentCache } from './reading/segment-cache.ts';
import type { StoredEntry } from './stored-entry.ts';

/**
 * Finds an entry by its position. An entry is *stored* until it is erased. It is *readable* if clients may see it too:
 * nobody has requested its erasure, and it is not an internal record. A caller that knows `firstSeq`, the start of the
 * entry's segment, saves the search for that segment.
 */
export class EntryLookup {
  readonly #segments: SegmentCache;
  readonly #erasures: RequestedErasures;

  constructor(segments: SegmentCache, erasures: RequestedErasures) {
    this.#segments = segments;
    this.#erasures = erasures;
  }

  stored(
    origin: string,
    seq: number,
    firstSeq = this.#segments.startOf(origin, seq),
    reuse?: Reuse,
  ): StoredEntry | undefined {
    return firstSeq === undefined ? undefined : this.#segments.entry(origin, firstSeq, seq, reuse);
  }

  readable(origin: string, seq: number, firstSeq?: number, reuse?: Reuse): StoredEntry | undefined {
    const stored = this.stored(origin, seq, firstSeq, reuse);
    if (stored === undefined || this.#erasures.has(stored.id) || isInternalTopic(stored.entry.topic)) return undefined;
    return stored;
  }
}
