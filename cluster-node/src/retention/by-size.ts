import { unlessCorrupted } from '../store/corruption.ts';
import type { KeyValueReader } from '../store/key-value.ts';
import { lastKey, listedTopic, successor } from '../store/keys.ts';
import { entryIn, segmentAt } from '../store/stored-log.ts';
import { compareMessages, type OrderPosition, walkForward } from '../views/postings.ts';
import { decodeTopicRecord } from '../views/topic-record.ts';
import type { CountedExcess } from './counted-excess.ts';
import { DueEntries } from './due-entries.ts';
import { readCut, writeCut } from './progress.ts';
import type { RetentionRules } from './rules.ts';
import type { Slice } from './slice.ts';

/**
 * Checks the topics from the key `from` on and erases the oldest messages of topics that exceed their size rule.
 * Returns the key to continue from, or undefined at the end.
 */
export function eraseBySize(
  slice: Slice,
  rules: RetentionRules,
  counts: CountedExcess,
  from: Uint8Array,
): Uint8Array | undefined {
  const due = new DueEntries(slice);
  let stoppedAt: Uint8Array | undefined;
  for (const [key, value] of slice.batch.range('topics', { from, to: lastKey })) {
    const topic = listedTopic(key);
    if (topic === undefined) continue;
    const maxBytes = rules.of(topic)?.maxBytes;
    const record = maxBytes === undefined ? undefined : slice.unlessCorrupted(() => decodeTopicRecord(topic, value));
    if (maxBytes !== undefined && record !== undefined) {
      const excess = counts.of(slice.batch, topic, record.bytes, maxBytes);
      if (excess === undefined) {
        due.erase();
        return key;
      }
      counts.erased(topic, slice.unlessCorrupted(() => collect(slice, due, topic, excess)) ?? excess);
    }
    // The topic is charged to the slice only after its turn. Otherwise the charge alone could fill the slice, and the
    // topic would never get a turn.
    slice.spend(value.length);
    if (slice.isFull) {
      stoppedAt = key;
      break;
    }
  }
  due.erase();
  // The last topic may be unfinished, so the next slice begins with it, unless this slice could erase nothing.
  return stoppedAt === undefined || slice.erased.length > 0 ? stoppedAt : successor(stoppedAt);
}

/**
 * Adds the oldest messages of `topic` to `due`: `excess` bytes of messages, and all messages up to the topic's *cut*,
 * the last message that was erased by size. Stops at a segment that cannot be read, because its size is unknown and
 * newer messages must not be erased instead. Adds nothing after a message that a work queue needs. Returns the bytes
 * added.
 */
function collect(slice: Slice, due: DueEntries, topic: string, excess: number): number {
  const cut = unlessCorrupted(() => readCut(slice.batch, topic));
  let isSoundCut: boolean | undefined;
  let left = excess;
  let added = 0;
  let newCut: OrderPosition | undefined;
  let isHeld = false;
  for (const message of walkForward(slice.batch, topic)) {
    const isBeforeCut = cut !== undefined && compareMessages(message, cut) <= 0;
    if (isBeforeCut) isSoundCut ??= fitsLog(slice.batch, cut);
    const isLate = isBeforeCut && isSoundCut === true;
    if ((left <= 0 && !isLate) || slice.isFull) break;
    const jobs = slice.unfinishedFor({ ...message, topic }, () => {
      const segment = due.segmentOf(message);
      return segment && unlessCorrupted(() => entryIn(segment, message.seq));
    });
    slice.unfinished.push(...jobs);
    isHeld ||= jobs.length > 0;
    const bytes = isHeld ? due.lengthOf(message) : due.add(message);
    if (bytes === undefined) break;
    left -= bytes;
    if (!isHeld) added += bytes;
    if (!isLate && !isHeld) newCut = message;
  }
  if (newCut !== undefined) writeCut(slice.batch, topic, newCut);
  return added;
}

/**
 * The log has to confirm the timestamp of a cut. Otherwise one wrong bit in that timestamp could erase all messages of
 * the topic.
 */
function fitsLog(reader: KeyValueReader, { hlc, origin, seq }: OrderPosition): boolean {
  const segment = unlessCorrupted(() => segmentAt(reader, origin, seq));
  return segment !== undefined && hlc <= segment.head.hlc;
}
