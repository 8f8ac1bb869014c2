import type { TopicAccess } from '@grapevine/shared/identity/topic-access.ts';
import { erasuresTopic, isInternalTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { Segment } from '../../log/segment.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import { afterPrefix, firstKey, listedTopic, successor, topicKey } from '../../store/keys.ts';
import type { LogEnd } from '../stored-heads.ts';
import { TopicSeeker } from './topic-seeker.ts';

/** Entries that one search reads at most. It limits the duration of a read that finds few matching entries. */
const maxEntries = 2_048;
/** Steps in the topic index that take as long as reading one entry. */
const stepsPerEntry = 4;
/**
 * Entries that the reader of a pattern reads without a match before it lists the pattern's topics. Most readers are
 * nearly up to date.
 */
const maxMissesOfPattern = 256;
/**
 * The most topics for which a read uses the topic index, where each topic needs its own search. If a pattern matches
 * more topics, reading the logs is faster.
 */
const maxTopics = 1_024;

/**
 * Decides which segments one read of the logs visits, and when the read has done enough. The read goes from one segment
 * to the next while the segments have messages for the reader, and otherwise skips ahead by the topic index.
 */
export class LogSearch {
  readonly #reader: KeyValueReader;
  readonly #named: ReadonlySet<string>;
  readonly #access: TopicAccess;
  #budget = maxEntries;
  /** Entries in the visited segments that had no message for the reader. */
  #missed = 0;
  #topics: readonly string[] | 'too many' | undefined;
  #seeker: TopicSeeker | undefined;

  /** An empty set of `named` topics means all topics that `access` allows. */
  constructor(reader: KeyValueReader, named: ReadonlySet<string>, access: TopicAccess) {
    this.#reader = reader;
    this.#named = named;
    this.#access = access;
  }

  get isExhausted(): boolean {
    return this.#budget <= 0;
  }

  /** Returns where to continue in `log` after a segment: the start of another segment, or the size of the log. */
  next(log: LogEnd, segment: Segment, hadMessages: boolean): number {
    const { records, head } = segment;
    this.#budget -= Math.max(records.length, this.#named.size);
    if (hadMessages || head.size === log.size) return head.size;
    this.#missed += records.length;
    if (this.#named.size === 0 && this.#missed < maxMissesOfPattern) return head.size;
    this.#topics ??= this.#listTopics();
    if (this.#topics === 'too many') return head.size;
    // The seeker also stops at erasure records. A reader may afterwards ask what was erased in the part of the log that
    // this read has covered, and stopping there limits the work for that question.
    if (this.#seeker?.log !== log) this.#seeker = new TopicSeeker(this.#reader, log, [...this.#topics, erasuresTopic]);
    const { steps } = this.#seeker;
    const next = this.#seeker.next(segment);
    this.#budget -= (this.#seeker.steps - steps) / stepsPerEntry;
    return next;
  }

  #listTopics(): readonly string[] | 'too many' {
    if (this.#named.size > 0) return [...this.#named].filter((topic) => this.#access.allows(topic));
    const topics: string[] = [];
    for (const { start, isPrefix } of this.#access.ranges) {
      const from = topicKey(start);
      const range = { from: start === '' ? firstKey : from, to: isPrefix ? afterPrefix(from) : successor(from) };
      for (const [key] of this.#reader.range('topics', range)) {
        const topic = listedTopic(key);
        if (topic !== undefined && !isInternalTopic(topic) && topics.push(topic) > maxTopics) return 'too many';
      }
    }
    return topics;
  }
}
