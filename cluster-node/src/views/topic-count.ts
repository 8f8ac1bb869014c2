/** Recounts the totals of a topic from its postings, while these may change. */
import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import type { NodeReader } from '@grapevine/shared/merkle/tree-reader.ts';
import type { Batch } from '../store/batch.ts';
import { readStored, unlessCorrupted } from '../store/corruption.ts';
import type { KeyValueReader } from '../store/key-value.ts';
import { postingOfKey, successor, topicKey } from '../store/keys.ts';
import { treeOf } from '../store/stored-log.ts';
import { newestHlc, postedBytes, postedRecords, postingsOf } from './postings.ts';
import { readTopic, writeTopic } from './topic-postings.ts';
import { addToDigest, decodeTopicRecord, digestBytes, emptyTopic, subtractFromDigest } from './topic-record.ts';

/**
 * The totals of the postings minus the totals of the stored record. Numbers may be negative; the digest is modulo
 * 2^256.
 */
export interface TopicDifference {
  readonly count: number;
  readonly bytes: number;
  readonly digest: Uint8Array;
}

/**
 * Counts the postings of one topic in steps. Changes behind the current position make the result wrong, which must not
 * be mistaken for corruption. So the record is only wrong if two counts in a row return the same difference. A false
 * alarm would require changes to the same messages during both counts.
 */
export class TopicCount {
  readonly topic: string;
  readonly #reader: KeyValueReader;
  readonly #sum = { count: 0, bytes: 0, digest: new Uint8Array(digestBytes) };
  #from: Uint8Array;
  readonly #to: Uint8Array;

  constructor(reader: KeyValueReader, topic: string) {
    this.topic = topic;
    this.#reader = reader;
    const { from, to } = postingsOf(topic);
    this.#from = from;
    this.#to = to;
  }

  /**
   * Counts about `messages` more messages. Once `isDone` is true, `difference` returns the result, provided that
   * nothing has changed since. Throws `DataCorruption` if ids cannot be read.
   */
  advance(messages: number): { readonly counted: number; readonly isDone: boolean } {
    const trees = new Map<string, NodeReader>();
    let counted = 0;
    let last: Uint8Array | undefined;
    for (const [key, posting] of this.#reader.range('postings', { from: this.#from, to: this.#to })) {
      const { origin, firstSeq } = readStored('Posting', () => postingOfKey(key));
      const tree = trees.getOrInsertComputed(origin, () => treeOf(this.#reader, origin));
      for (const record of postedRecords(posting)) {
        addToDigest(this.#sum.digest, tree.node(0, firstSeq + record));
        this.#sum.count += 1;
        counted += 1;
      }
      this.#sum.bytes += postedBytes(posting);
      last = key;
      if (counted >= messages) break;
    }
    if (last !== undefined) this.#from = successor(last);
    return { counted, isDone: counted < messages };
  }

  /** Returns undefined if the stored record is correct. */
  difference(): TopicDifference | undefined {
    const bytes = this.#reader.get('topics', topicKey(this.topic));
    const found = bytes === undefined ? emptyTopic : unlessCorrupted(() => decodeTopicRecord(this.topic, bytes));
    const { count, bytes: length, digest, lastHlc } = found ?? emptyTopic;
    const difference = {
      count: this.#sum.count - count,
      bytes: this.#sum.bytes - length,
      digest: this.#sum.digest.slice(),
    };
    subtractFromDigest(difference.digest, digest);
    const isNone = difference.count === 0 && difference.bytes === 0 && equalBytes(difference.digest, emptyTopic.digest);
    const isRight = found !== undefined && isNone && lastHlc === newestHlc(this.#reader, this.topic);
    return isRight ? undefined : difference;
  }
}

export function isSameDifference(a: TopicDifference, b: TopicDifference): boolean {
  return a.count === b.count && a.bytes === b.bytes && equalBytes(a.digest, b.digest);
}

/** Adds a difference to the current record of a topic, which may have changed since the count. */
export function correctTopic(batch: Batch, topic: string, { count, bytes, digest: added }: TopicDifference): void {
  const key = topicKey(topic);
  const before = readTopic(batch, topic, key);
  const digest = before.digest.slice();
  addToDigest(digest, added);
  const lastHlc = newestHlc(batch, topic);
  writeTopic(batch, key, { count: before.count + count, bytes: before.bytes + bytes, digest, lastHlc });
}
