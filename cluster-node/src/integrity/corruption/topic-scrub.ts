import { topicNameSchema } from '@grapevine/shared/contracts/messages/topic-name.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { segmentFirstHlc } from '../../log/segment.ts';
import { DataCorruption, readStored, unlessCorrupted } from '../../store/corruption.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import {
  everything,
  isPostingKey,
  listedTopic,
  postingOfKey,
  seqKey,
  successor,
  topicOfPosting,
} from '../../store/keys.ts';
import type { LogStore } from '../../store/log-store.ts';
import { entryIn, segmentAt } from '../../store/stored-log.ts';
import { postingsOf } from '../../views/postings.ts';
import { correctTopic, isSameDifference, TopicCount, type TopicDifference } from '../../views/topic-count.ts';
import type { Repairer } from './repairer.ts';

/** Messages counted in one turn of the event loop, which takes some milliseconds. */
const sliceMessages = 2_048;
/** Postings compared with their segments in one turn. Each comparison decodes a segment. */
const slicePostings = 32;
/** Records of topics that are checked for postings in one turn. */
const sliceTopics = 256;

type Store = Pick<LogStore, 'flushed' | 'maintain'>;

/**
 * Recounts every topic from its postings and corrects its record. Also removes postings without messages in the logs;
 * missing or wrong postings were corrected when their segments were checked. Yields the number of messages counted
 * since the last yield.
 */
export async function* scrubTopics(store: Store, repairer: Repairer): AsyncGenerator<number, void> {
  let from = everything.from;
  for (let key = firstKey(store.flushed, from); key !== undefined; key = firstKey(store.flushed, from)) {
    const topic = topicOf(key);
    // A key without a valid topic belongs to no posting.
    if (topic === undefined) {
      await removePosting(store, repairer, key);
      from = successor(key);
    } else {
      yield* scrubTopic(store, repairer, topic);
      from = postingsOf(topic).to;
    }
  }
  yield* scrubListed(store, repairer);
}

/** Corrects the records of topics that have no postings, and removes records without a valid name. */
async function* scrubListed(store: Store, repairer: Repairer): AsyncGenerator<number, void> {
  let checked = 0;
  for (const key of topicKeys(store.flushed)) {
    const topic = listedTopic(key);
    if (topic === undefined) {
      await store.maintain((batch) => batch.delete('topics', key));
      repairer.countRepairedViews(1, { topicKey: key.toHex() });
      continue;
    }
    const { from, to } = postingsOf(topic);
    if (firstKey(store.flushed, from, to) === undefined) yield* scrubTopic(store, repairer, topic);
    if (++checked % sliceTopics === 0) yield sliceTopics;
  }
}

async function* scrubTopic(store: Store, repairer: Repairer, topic: string): AsyncGenerator<number, void> {
  let difference = yield* confirmedDifference(store.flushed, topic);
  if (difference === 'none') return;
  if ((yield* removeStrays(store, repairer, topic)) > 0) difference = yield* confirmedDifference(store.flushed, topic);
  if (typeof difference === 'string') return;
  const found = difference;
  await store.maintain((batch) => correctTopic(batch, topic, found));
  repairer.countRepairedViews(1, { topic, count: found.count, bytes: found.bytes });
}

/** The difference that two counts in a row agree on; `unknown` if something cannot be read or keeps changing. */
function* confirmedDifference(
  reader: KeyValueReader,
  topic: string,
): Generator<number, TopicDifference | 'none' | 'unknown'> {
  try {
    const first = yield* count(reader, topic);
    if (first === undefined) return 'none';
    const second = yield* count(reader, topic);
    if (second === undefined) return 'none';
    return isSameDifference(first, second) ? second : 'unknown';
  } catch (error) {
    // A corrupted posting can name pruned entries.
    const isPruned = error instanceof GrapevineError && error.code === 'PRUNED';
    if (!(error instanceof DataCorruption || isPruned)) throw error;
    return 'unknown';
  }
}

function* count(reader: KeyValueReader, topic: string): Generator<number, TopicDifference | undefined> {
  const walk = new TopicCount(reader, topic);
  for (;;) {
    const { counted, isDone } = walk.advance(sliceMessages);
    // This runs in the same turn as the counting of the last messages, so nothing can change in between.
    const difference = isDone ? walk.difference() : undefined;
    yield counted;
    if (isDone) return difference;
  }
}

/** Removes postings that no segment explains. Returns how many. */
async function* removeStrays(store: Store, repairer: Repairer, topic: string): AsyncGenerator<number, number> {
  let removed = 0;
  for (let { from, to } = postingsOf(topic); ;) {
    const strays: Uint8Array[] = [];
    let checked = 0;
    for (const [key] of store.flushed.range('postings', { from, to })) {
      if (isStray(store.flushed, key, topic)) strays.push(key.slice());
      from = successor(key);
      checked += 1;
      if (checked === slicePostings) break;
    }
    for (const key of strays) if (await removePosting(store, repairer, key, topic)) removed += 1;
    if (checked < slicePostings) return removed;
    yield checked * slicePostings;
  }
}

/** Returns false if the posting is no longer stray. */
async function removePosting(store: Store, repairer: Repairer, key: Uint8Array, topic?: string): Promise<boolean> {
  const removed = await store.maintain((batch) => {
    if (!isStray(batch, key, topic)) return false;
    batch.delete('postings', key);
    return true;
  });
  if (removed) repairer.countRepairedViews(1, { posting: key.toHex() });
  return removed;
}

/** Whether the logs have no visible message for this posting. Assumes that an unreadable segment has such a message. */
function isStray(reader: KeyValueReader, key: Uint8Array, topic: string | undefined): boolean {
  if (topic === undefined || topicOf(key) !== topic) return topicOf(key) === undefined;
  const { hlc, origin, firstSeq } = postingOfKey(key);
  return (
    unlessCorrupted(() => {
      const segment = segmentAt(reader, origin, firstSeq);
      if (segment?.firstSeq !== firstSeq || segmentFirstHlc(segment) !== hlc) return true;
      return segment.records.every((_, i) => {
        const isShown = reader.get('hidden', seqKey(origin, firstSeq + i)) === undefined;
        return !isShown || entryIn(segment, firstSeq + i)?.topic !== topic;
      });
    }) ?? false
  );
}

/** The topic that a key of the table `postings` belongs to; undefined if it is not a valid key. */
function topicOf(key: Uint8Array): string | undefined {
  if (!isPostingKey(key)) return undefined;
  const topic = unlessCorrupted(() => readStored('Posting', () => topicOfPosting(key)));
  return topicNameSchema.safeParse(topic).data;
}

/** Starts a new read for each topic, because an iterator must not stay open across an await. */
function* topicKeys(reader: KeyValueReader): Generator<Uint8Array> {
  for (let from = everything.from; ;) {
    const [next] = reader.range('topics', { from, to: everything.to });
    if (next === undefined) return;
    from = successor(next[0]);
    yield Uint8Array.from(next[0]);
  }
}

function firstKey(reader: KeyValueReader, from: Uint8Array, to = everything.to): Uint8Array | undefined {
  const [first] = reader.range('postings', { from, to });
  return first?.[0].slice();
}
