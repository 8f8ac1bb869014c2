/** Lets a reader of some topics skip the parts of a log that have none of their messages, by the topic index. */
import type { Segment } from '../../log/segment.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import { postingOfKey, postingsBetween } from '../../store/keys.ts';
import { nextQuarantined } from '../../store/quarantine.ts';
import { hasSoundClock } from '../../store/stored-log.ts';
import type { LogEnd } from '../stored-heads.ts';
import { firstEntryAfter } from './clock-search.ts';

/** Postings of other logs that one skip reads at most, for all topics together. That takes some milliseconds. */
const maxPostings = 4_096;

/** A log has no segment of a topic before this clock value. */
interface Bound {
  readonly hlc: bigint;
  /** The topic's segment that starts with this clock value. Undefined if the search ended without finding a segment. */
  readonly firstSeq?: number;
}

/** Finds the segments of one log that have messages of some topics. Use it within one turn of the event loop. */
export class TopicSeeker {
  /** Searches begun and postings read so far. */
  steps = 0;
  readonly log: LogEnd;
  readonly #reader: KeyValueReader;
  readonly #bounds: Map<string, Bound>;

  constructor(reader: KeyValueReader, log: LogEnd, topics: Iterable<string>) {
    this.#reader = reader;
    this.log = log;
    this.#bounds = new Map(Array.from(topics, (topic) => [topic, { hlc: -1n }]));
  }

  /**
   * Returns where to continue after a segment: the start of another segment, or the size of the log. No message of the
   * topics lies in between.
   */
  next(segment: Segment): number {
    const after = segment.head;
    if (after.size === this.log.size || !hasSoundClock(segment)) return after.size;
    let nearest: Bound = { hlc: this.log.hlc + 1n };
    for (const [topic, known] of this.#bounds) {
      const bound = known.hlc > after.hlc ? known : this.#search(topic, after.hlc + 1n);
      this.#bounds.set(topic, bound);
      if (bound.hlc < nearest.hlc) nearest = bound;
    }
    const found = nearest.firstSeq ?? this.#startAt(nearest.hlc) ?? after.size;
    // After a rebuild, the index can be missing the messages of a corrupted segment. Readers must not skip that
    // segment.
    const corrupted = nextQuarantined(this.#reader, this.log.origin, after.size) ?? found;
    return Math.max(after.size, Math.min(found, corrupted));
  }

  #search(topic: string, fromHlc: bigint): Bound {
    const { origin, hlc: lastHlc } = this.log;
    let left = Math.ceil(maxPostings / this.#bounds.size);
    this.steps += 1;
    for (const [key] of this.#reader.range('postings', postingsBetween(topic, fromHlc, lastHlc, false))) {
      const posting = postingOfKey(key);
      this.steps += 1;
      if (posting.origin === origin) return posting;
      if (--left === 0) return { hlc: posting.hlc };
    }
    return { hlc: lastHlc + 1n };
  }

  /** The start of the first segment that reaches a clock value; undefined if the log cannot be searched now. */
  #startAt(hlc: bigint): number | undefined {
    return hlc > this.log.hlc ? this.log.size : firstEntryAfter(this.#reader, this.log, hlc - 1n)?.firstSeq;
  }
}
