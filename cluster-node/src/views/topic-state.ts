/**
 * The state of a topic: the newest message of each key, by topic order. A message with a key and an empty body ends the
 * key, so that the key is not part of the state until another message has that key. Only visible messages count. So
 * nodes with the same messages have the same state, whatever the order in which the messages arrived.
 *
 * The view also lists the older messages of each key: readers get the key's history from these messages, one of them
 * becomes the newest message if the newest is erased, and retention finds the replaced messages there.
 */
import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import type { LocalEntry } from '../log/archived-record.ts';
import type { Batch } from '../store/batch.ts';
import { unlessCorrupted } from '../store/corruption.ts';
import type { KeyRange, KeyValueReader } from '../store/key-value.ts';
import { compareMessages, type OrderPosition, type PostedMessage } from './postings.ts';
import {
  decodeNewest,
  decodePlaced,
  decodeRecord,
  encodeNewest,
  encodeRest,
  type KeyedMessage,
  type KeyedRecord,
  type KeyOfTopic,
  keyOfTopic,
  newestIn,
  newestKey,
  olderBetween,
  olderIn,
  olderKey,
  olderOf,
  shownBetween,
  shownKey,
} from './state-records.ts';

const maxHlc = 2n ** 64n - 1n;

/**
 * Adds a message that became visible. Does nothing if it is already there, or has no key. `firstSeq` is the start of
 * the message's segment.
 */
export function addToState(batch: Batch, entry: LocalEntry, firstSeq: number): void {
  if (entry.key !== undefined) addKeyed(batch, keyOfTopic(entry.topic, entry.key), keyedMessage(entry, firstSeq));
}

/** Like `addToState`, for a message of which only the records are known. */
export function addKeyed(batch: Batch, key: KeyOfTopic, message: KeyedMessage): void {
  // Corrupted views must not block new messages. The scrub corrects them.
  const newest = unlessCorrupted(() => readNewest(batch, key));
  const order = newest === undefined ? 1 : compareMessages(message, newest);
  if (order < 0) {
    batch.put('meta', olderKey(key, message), encodeRest(message));
    return;
  }
  if (newest !== undefined && order > 0) {
    batch.put('meta', olderKey(key, newest), encodeRest(newest));
    if (!newest.endsKey) batch.delete('meta', shownKey(key.topic, newest));
  }
  putNewest(batch, key, message);
}

/**
 * Removes a message that is no longer visible. If it was the newest of its key, the next older message takes its place.
 */
export function removeFromState(batch: Batch, entry: LocalEntry): void {
  if (entry.key !== undefined) removeKeyed(batch, keyOfTopic(entry.topic, entry.key), entry);
}

export function removeKeyed(batch: Batch, key: KeyOfTopic, position: OrderPosition): void {
  const newest = readNewest(batch, key);
  if (newest === undefined || compareMessages(position, newest) !== 0) {
    batch.delete('meta', olderKey(key, position));
    return;
  }
  batch.delete('meta', shownKey(key.topic, newest));
  const [next] = batch.range('meta', { ...olderOf(key), reverse: true });
  if (next === undefined) {
    batch.delete('meta', newestKey(key));
    return;
  }
  const message = decodePlaced(...next);
  batch.delete('meta', olderKey(key, message));
  putNewest(batch, key, message);
}

/** Removes the messages of `topic` that `isLost` selects, whose keys are unknown. Reads all records of the topic. */
export function forgetInState(batch: Batch, topic: string, isLost: (message: KeyedMessage) => boolean): void {
  const lost: KeyedRecord[] = [];
  for (const range of [newestIn(topic), olderIn(topic)]) {
    for (const record of batch.range('meta', range)) {
      const found = decodeRecord(...record);
      if (found.kind !== 'shown' && isLost(found.message)) lost.push(found);
    }
  }
  for (const { key, message } of lost) removeKeyed(batch, key, message);
}

/** The newest message of a key, even if it deletes the key. */
export function readNewest(reader: KeyValueReader, key: KeyOfTopic): KeyedMessage | undefined {
  const value = reader.get('meta', newestKey(key));
  return value === undefined ? undefined : decodeNewest(value);
}

/** Whether the view has the correct records about a visible entry. */
export function isInState(reader: KeyValueReader, entry: LocalEntry, firstSeq: number): boolean {
  if (entry.key === undefined) return true;
  const key = keyOfTopic(entry.topic, entry.key);
  const message = keyedMessage(entry, firstSeq);
  const has = (record: Uint8Array, value: Uint8Array | undefined): boolean => {
    const found = reader.get('meta', record);
    return value === undefined || found === undefined ? found === value : equalBytes(found, value);
  };
  const newest = unlessCorrupted(() => readNewest(reader, key));
  const order = newest === undefined ? 1 : compareMessages(message, newest);
  if (order < 0) return has(olderKey(key, message), encodeRest(message));
  const shown = message.endsKey ? undefined : encodeRest(message);
  return order === 0 && has(newestKey(key), encodeNewest(message)) && has(shownKey(entry.topic, message), shown);
}

/** Whether no newer message has the entry's key. False for an entry without a key. */
export function isNewestOfKey(reader: KeyValueReader, entry: LocalEntry): boolean {
  const newest = entry.key === undefined ? undefined : readNewest(reader, keyOfTopic(entry.topic, entry.key));
  return newest !== undefined && compareMessages(newest, entry) === 0;
}

/** In topic order after `from`, or in reverse order before it. */
export interface Walk {
  readonly forward: boolean;
  /** Exclusive. */
  readonly from?: OrderPosition | undefined;
}

/** The history of a key: all its visible messages, including messages that delete the key. */
export function* walkKey(reader: KeyValueReader, key: KeyOfTopic, walk: Walk): Generator<KeyedMessage> {
  const newest = readNewest(reader, key);
  if (newest === undefined) return;
  const last = isAhead(newest, walk) ? [newest] : [];
  if (!walk.forward) yield* last;
  yield* walkRecords(reader, olderBetween(key, ...clocksOf(walk)), walk);
  if (walk.forward) yield* last;
}

/** The state of `topic`; with `key`, only the newest message of that key. */
export function* walkState(reader: KeyValueReader, topic: string, walk: Walk, key?: string): Generator<PostedMessage> {
  if (key === undefined) yield* walkRecords(reader, shownBetween(topic, ...clocksOf(walk)), walk);
  else yield* shownOf(reader, topic, key).filter((message) => isAhead(message, walk));
}

function* walkRecords(reader: KeyValueReader, range: KeyRange, walk: Walk): Generator<KeyedMessage> {
  for (const record of reader.range('meta', { ...range, reverse: !walk.forward })) {
    const message = decodePlaced(...record);
    if (isAhead(message, walk)) yield message;
  }
}

/** The lowest and the highest clock value that a walk can reach. */
function clocksOf({ forward, from }: Walk): [bigint, bigint] {
  if (from === undefined) return [0n, maxHlc];
  // The position before all messages has a negative clock value.
  const hlc = from.hlc < 0n ? 0n : from.hlc;
  return forward ? [hlc, maxHlc] : [0n, hlc];
}

function isAhead(message: OrderPosition, { forward, from }: Walk): boolean {
  if (from === undefined) return true;
  const order = compareMessages(message, from);
  return forward ? order > 0 : order < 0;
}

function shownOf(reader: KeyValueReader, topic: string, key: string): readonly KeyedMessage[] {
  const newest = readNewest(reader, keyOfTopic(topic, key));
  return newest === undefined || newest.endsKey ? [] : [newest];
}

function putNewest(batch: Batch, key: KeyOfTopic, message: KeyedMessage): void {
  batch.put('meta', newestKey(key), encodeNewest(message));
  if (!message.endsKey) batch.put('meta', shownKey(key.topic, message), encodeRest(message));
}

function keyedMessage({ hlc, origin, seq, body }: LocalEntry, firstSeq: number): KeyedMessage {
  return { hlc, origin, seq, firstSeq, endsKey: body?.length === 0 };
}
