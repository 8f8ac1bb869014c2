import { LRUCache } from 'lru-cache';
import { unlessCorrupted } from '../store/corruption.ts';
import type { KeyRange, KeyValueReader } from '../store/key-value.ts';
import { postedBytes, postingsOf } from '../views/postings.ts';

/**
 * A topic's stored total of bytes is trusted without a recount if it exceeds the topic's size limit by at most this
 * share of the limit. So steady publishing needs no recounts, and a wrong total can erase only the oldest messages of a
 * topic that is nearly full.
 */
const trustedShare = 1 / 16;
/** Postings that one slice counts. Commits wait a few milliseconds meanwhile. */
const slicePostings = 4_096;
/** Topics whose counts are remembered. Other topics are counted again. */
const maxTopics = 1_024;

interface Count {
  /**
   * The postings that are not counted yet. The oldest postings are counted last, because other rules may erase them
   * meanwhile.
   */
  rest: KeyRange | undefined;
  /** The counted bytes, minus the limit and what was erased since. */
  excess: number;
}

/**
 * Confirms that a topic exceeds its limit, by adding up the sizes in its postings. Otherwise one wrong bit in the
 * stored total of a topic could erase all its messages.
 */
export class CountedExcess {
  readonly #counts = new LRUCache<string, Count>({ max: maxTopics });

  /**
   * The bytes that may be erased from a topic whose record has `totalBytes`. Undefined if the count needs another
   * slice.
   */
  of(reader: KeyValueReader, topic: string, totalBytes: number, maxBytes: number): number | undefined {
    const stated = totalBytes - maxBytes;
    if (stated <= trustedShare * maxBytes) {
      this.#counts.delete(topic);
      return stated;
    }
    const count = this.#counts.get(topic) ?? { rest: { ...postingsOf(topic), reverse: true }, excess: -maxBytes };
    this.#counts.set(topic, count);
    if (count.rest !== undefined) count.rest = advanceCount(reader, count, count.rest);
    return count.rest === undefined ? Math.min(stated, count.excess) : undefined;
  }

  /**
   * Records that `bytes` were erased after `of` returned a number. Once the whole excess is erased, the count is
   * forgotten.
   */
  erased(topic: string, bytes: number): void {
    const count = this.#counts.get(topic);
    if (count === undefined) return;
    count.excess -= bytes;
    if (count.excess <= 0) this.#counts.delete(topic);
  }
}

/** Adds one slice of `postings` to a count. Returns the postings that are left. */
function advanceCount(reader: KeyValueReader, count: Count, postings: KeyRange): KeyRange | undefined {
  let counted = 0;
  for (const [key, posting] of reader.range('postings', postings)) {
    count.excess += unlessCorrupted(() => postedBytes(posting)) ?? 0;
    if (++counted === slicePostings) return { ...postings, to: Uint8Array.from(key) };
  }
  return undefined;
}
