import type { TopicPosition } from '@grapevine/shared/contracts/positions/cursor.ts';
/**
 * The topic index. A posting lists the records of one segment that are visible in one topic, and the total length of
 * their entries: `bytes u32 · record u8 × n`, ascending. Its key starts with the clock value of the segment's first
 * record. Record i has that value plus i, so the topic order is known without reading the segment.
 *
 * Postings are ordered by the start of their segments, messages by their own clock values. A segment spans at most 256
 * ticks, so the two orders differ only within such a window. Reading in topic order merges the postings in the window.
 */
import { ByteReader } from '@grapevine/shared/encoding/bytes.ts';
import { pooledBytes } from '@grapevine/shared/encoding/pooled-bytes.ts';
import { hlcFromHex, hlcToHex } from '@grapevine/shared/log/hlc.ts';
import { maxSegmentRecords } from '../log/segment.ts';
import { readStored } from '../store/corruption.ts';
import type { KeyRange, KeyValueReader } from '../store/key-value.ts';
import { type PostingPosition, postingOfKey, postingsBetween } from '../store/keys.ts';

/** A position in topic order. */
export interface OrderPosition {
  readonly hlc: bigint;
  readonly origin: string;
  readonly seq: number;
}

export interface PostedMessage extends OrderPosition {
  /** First sequence number of the segment that contains the message. */
  readonly firstSeq: number;
}

/** Maximum distance between the clock values of a segment's first record and its other records. */
const window = BigInt(maxSegmentRecords - 1);
const maxHlc = 2n ** 64n - 1n;

/** Topic order: by clock value, then origin, then sequence number. It is the same on every node. */
export function compareMessages(a: OrderPosition, b: OrderPosition): number {
  if (a.hlc !== b.hlc) return a.hlc < b.hlc ? -1 : 1;
  if (a.origin !== b.origin) return a.origin < b.origin ? -1 : 1;
  return a.seq - b.seq;
}

/** The visible messages of `topic` after `after`, exclusive, in topic order. */
export function* walkForward(reader: KeyValueReader, topic: string, after?: OrderPosition): Generator<PostedMessage> {
  const from = after === undefined || after.hlc < window ? 0n : after.hlc - window;
  let open: PostedMessage[] = [];
  for (const [key, records] of reader.range('postings', postingsBetween(topic, from, maxHlc, false))) {
    const posting = postingOfKey(key);
    // All later messages come after the start of this segment.
    yield* open.filter(({ hlc }) => hlc < posting.hlc).sort(compareMessages);
    open = open.filter(({ hlc }) => hlc >= posting.hlc);
    for (const message of messagesOf(posting, records)) {
      if (after === undefined || compareMessages(message, after) > 0) open.push(message);
    }
  }
  yield* open.sort(compareMessages);
}

/** The visible messages of `topic` before `before`, exclusive, in reverse topic order. */
export function* walkBackward(reader: KeyValueReader, topic: string, before?: OrderPosition): Generator<PostedMessage> {
  let open: PostedMessage[] = [];
  for (const [key, records] of reader.range('postings', postingsBetween(topic, 0n, before?.hlc ?? maxHlc, true))) {
    const posting = postingOfKey(key);
    const reach = posting.hlc + window;
    // All remaining messages come before the end of the longest segment that could start here.
    yield* open.filter(({ hlc }) => hlc > reach).sort((a, b) => compareMessages(b, a));
    open = open.filter(({ hlc }) => hlc <= reach);
    for (const message of messagesOf(posting, records)) {
      if (before === undefined || compareMessages(message, before) < 0) open.push(message);
    }
  }
  yield* open.sort((a, b) => compareMessages(b, a));
}

/** Clock value of the newest visible message of `topic`; 0 if there is none. */
export function newestHlc(reader: KeyValueReader, topic: string): bigint {
  for (const { hlc } of walkBackward(reader, topic)) return hlc;
  return 0n;
}

export function postingsOf(topic: string): KeyRange {
  return postingsBetween(topic, 0n, maxHlc, false);
}

/** Positions of the posted records in the segment, ascending. */
export function postedRecords(posting: Uint8Array): Uint8Array {
  return posting.subarray(4);
}

/** Total length of the posted entries, in bytes. */
export function postedBytes(posting: Uint8Array): number {
  return readStored('Posting', () => new ByteReader(posting).u32());
}

export function encodePosting(bytes: number, records: ArrayLike<number>): Uint8Array {
  const posting = pooledBytes(4 + records.length);
  for (let i = 0; i < 4; i++) posting[i] = bytes >>> (24 - 8 * i);
  posting.set(records, 4);
  return posting;
}

function* messagesOf({ hlc, origin, firstSeq }: PostingPosition, posting: Uint8Array): Generator<PostedMessage> {
  for (const record of postedRecords(posting))
    yield { hlc: hlc + BigInt(record), origin, seq: firstSeq + record, firstSeq };
}

/** Converts from the form in cursors, which has the clock value as text. */
export function toOrderPosition(position: TopicPosition): OrderPosition {
  return { ...position, hlc: hlcFromHex(position.hlc) };
}

export function positionOf({ hlc, origin, seq }: OrderPosition): TopicPosition {
  return { hlc: hlcToHex(hlc), origin, seq };
}
