/**
 * The keys of the tables, big-endian so that the order of their bytes is the order of their numbers:
 *
 * ```
 * meta      name · …                                 → see meta-names.ts
 * heads     origin 16                                → ordinal u16 · head, see head-record.ts
 * origins   ordinal u16                              → origin 16
 * segments  origin 16 · firstSeq u48                 → see log/segment.ts and archived-segment.ts
 * tiles     origin 16 · group u8 · tile u48          → hashes, see tiles.ts
 * topics    topic                                    → see topic-record.ts
 * postings  topic · 0 · hlc u64 · origin 16 · firstSeq u48 → see postings.ts
 * hidden    origin 16 · seq u48                      → empty; the entry is a hidden duplicate
 * runs      index u8 · run u32 · chunk u32            → sorted records, see sorted-runs.ts
 * quarantine origin 16 · firstSeq u48                → see quarantine.ts
 * forks     origin 16 · seq u48 · ids                → see forks/fork-log.ts
 * retention                                          → see retention/progress.ts
 * parity    table u8 · key                           → see parity/stripe.ts
 * ```
 */
import { ByteReader, ByteWriter, compareBytes, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { topicName } from '@grapevine/shared/log/topic-syntax.ts';
import type { KeyRange, KeyValue } from './key-value.ts';
import type { MetaName } from './meta-names.ts';

/** Greater than every key: no key starts with so many 0xff bytes. */
export const lastKey = new Uint8Array(64).fill(0xff);
export const firstKey = Uint8Array.of(0);
export const everything: KeyRange = { from: firstKey, to: lastKey };

/** The length of the longest key, a posting's: a topic of 200 bytes, a byte 0, a clock value, an origin and a seq. */
const maxKeyBytes = 200 + 1 + 8 + 16 + 6;
/** Greater than every sequence number. */
export const seqLimit = 2 ** 48 - 1;
const writer = new ByteWriter(maxKeyBytes, maxKeyBytes);
const textEncoder = new TextEncoder();

export function metaKey(name: MetaName): Uint8Array {
  return textEncoder.encode(name);
}

/** See `journal/journal-position.ts`. */
export const positionKey = metaKey('journal');
/** The records with which the database overwrites its free pages; see `lmdb/wipe-pages.ts`. */
export const allFillers = keysUnder(metaKey('filler '));

export function originKey(origin: string): Uint8Array {
  writer.reset();
  writer.hex(origin);
  return writer.finishPooled();
}

export function ordinalKey(ordinal: number): Uint8Array {
  return Uint8Array.of(ordinal >>> 8, ordinal & 0xff);
}

/** Keys of `segments`, `hidden` and `quarantine`. */
export function seqKey(origin: string, seq: number): Uint8Array {
  writer.reset();
  writer.hex(origin);
  writer.u48(seq);
  return writer.finishPooled();
}

export function seqOfKey(key: Uint8Array): number {
  return new ByteReader(key.subarray(-6)).u48();
}

export function seqsFrom(origin: string, seq: number): KeyRange {
  return { from: seqKey(origin, seq), to: successor(seqKey(origin, seqLimit)) };
}

/** Keys of `origin` up to and including `seq`, the highest first. */
export function seqsDownFrom(origin: string, seq: number): KeyRange {
  return { from: seqKey(origin, 0), to: successor(seqKey(origin, seq)), reverse: true };
}

export function tileKey(origin: string, group: number, tile: number): Uint8Array {
  writer.reset();
  writer.hex(origin);
  writer.u8(group);
  writer.u48(tile);
  return writer.finishPooled();
}

export function tileOfKey(key: Uint8Array): { readonly group: number; readonly tile: number } {
  const reader = new ByteReader(key.subarray(16));
  return { group: reader.u8(), tile: reader.u48() };
}

export function tilesOf(origin: string): KeyRange {
  return { from: originKey(origin), to: afterPrefix(originKey(origin)) };
}

export function topicKey(topic: string): Uint8Array {
  // Unlike `TextEncoder`, `Buffer.from` allocates no new buffer for each key.
  return Buffer.from(topic);
}

export function topicOfKey(key: Uint8Array): string {
  return new ByteReader(key).utf8(key.length);
}

/**
 * The topic of a key of the table `topics`. Undefined if corruption has left no valid name; the scrub removes such
 * keys.
 */
export function listedTopic(key: Uint8Array): string | undefined {
  const name = Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1');
  return topicName.test(name) ? name : undefined;
}

/** The segment that a posting refers to. `hlc` is the clock value of the segment's first record. */
export interface PostingPosition {
  readonly hlc: bigint;
  readonly origin: string;
  readonly firstSeq: number;
}

/** What follows the topic and its byte 0 in the key of a posting: hlc u64, origin 16, firstSeq u48. */
const postingPositionBytes = 8 + 16 + 6;

export function postingKey(topic: string, { hlc, origin, firstSeq }: PostingPosition): Uint8Array {
  writer.reset();
  writePostingPrefix(topic, hlc);
  writer.hex(origin);
  writer.u48(firstSeq);
  return writer.finishPooled();
}

export function postingOfKey(key: Uint8Array): PostingPosition {
  const reader = new ByteReader(key.subarray(-postingPositionBytes));
  return { hlc: reader.u64(), origin: toHex(reader.bytes(16)), firstSeq: reader.u48() };
}

/** Whether `key` is long enough for a topic, and the byte 0 where the topic must end. */
export function isPostingKey(key: Uint8Array): boolean {
  const topicBytes = key.length - postingPositionBytes - 1;
  return topicBytes > 0 && key[topicBytes] === 0;
}

export function topicOfPosting(key: Uint8Array): string {
  return topicOfKey(key.subarray(0, -postingPositionBytes - 1));
}

/** Postings of `topic` with clock values from `fromHlc` to `toHlc`, both inclusive. */
export function postingsBetween(topic: string, fromHlc: bigint, toHlc: bigint, reverse: boolean): KeyRange {
  return { from: postingPrefix(topic, fromHlc), to: afterPrefix(postingPrefix(topic, toHlc)), reverse };
}

/** Chunk `number` of a sorted run. */
export function chunkKey(index: number, run: number, number: number): Uint8Array {
  writer.reset();
  writer.u8(index);
  writer.u32(run);
  writer.u32(number);
  return writer.finishPooled();
}

/** The smallest key greater than `key`. */
export function successor(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

/** Greater than every key of the same table that starts with `prefix`. No key continues with 23 bytes of 0xff. */
export function afterPrefix(prefix: Uint8Array): Uint8Array {
  const bound = new Uint8Array(prefix.length + 23).fill(0xff);
  bound.set(prefix);
  return bound;
}

function postingPrefix(topic: string, hlc: bigint): Uint8Array {
  writer.reset();
  writePostingPrefix(topic, hlc);
  return writer.finishPooled();
}

/** Topics never contain a byte 0, so the postings of different topics do not mix. */
function writePostingPrefix(topic: string, hlc: bigint): void {
  writer.utf8(topic);
  writer.u8(0);
  writer.u64(hlc);
}

export function keysUnder(prefix: Uint8Array): KeyRange {
  return { from: prefix, to: afterPrefix(prefix) };
}

/** Index of the first pair whose key is not less than `key`. */
export function lowerBound(pairs: readonly KeyValue[], key: Uint8Array): number {
  let low = 0;
  let high = pairs.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const pair = pairs[middle];
    if (pair !== undefined && compareBytes(pair[0], key) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
