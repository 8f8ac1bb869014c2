/**
 * The records of the view `topic-state.ts`, in the table `meta`:
 *
 * ```
 * 1 · topic · 0 · key 16                             → hlc u64 · origin 16 · rest   the newest message of a key
 * 2 · topic · 0 · hlc u64 · origin 16 · seq u48      → rest
 *     the state: the newest messages that do not delete their key
 * 3 · topic · 0 · key 16 · hlc u64 · origin 16 · seq u48 → rest
 *     messages of a key that are older than its newest one
 *
 * rest = firstSeq u48 · record u8 · ends u8
 * ```
 *
 * They share the table `meta`. Its other keys start with letters, so the records do not mix.
 */
import { hash } from 'node:crypto';
import { ByteReader, ByteWriter, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { DecodeError } from '@grapevine/shared/encoding/decode-error.ts';
import type { Entry } from '@grapevine/shared/log/entry.ts';
import { readStored } from '../store/corruption.ts';
import type { KeyRange } from '../store/key-value.ts';
import { afterPrefix, keysUnder, topicOfKey } from '../store/keys.ts';
import type { OrderPosition, PostedMessage } from './postings.ts';

export interface KeyedMessage extends PostedMessage {
  /** Whether its body is empty, which deletes the key. */
  readonly endsKey: boolean;
}

/** The key of messages in a topic, by its hash: a key can be long, and every record repeats it. */
export interface KeyOfTopic {
  readonly topic: string;
  /** 16 bytes. */
  readonly hash: Uint8Array;
}

export const keyHashBytes = 16;
const positionBytes = 8 + 16 + 6;
const newestKind = 1;
const shownKind = 2;
const olderKind = 3;
const maxBytes = 1 + 200 + 1 + keyHashBytes + positionBytes;
const writer = new ByteWriter(maxBytes, maxBytes);

export const allRecords: KeyRange = { from: Uint8Array.of(newestKind), to: Uint8Array.of(olderKind + 1) };

export function keyOfTopic(topic: string, key: NonNullable<Entry['key']>): KeyOfTopic {
  return { topic, hash: hash('sha256', key, 'buffer').subarray(0, keyHashBytes) };
}

export function newestKey(key: KeyOfTopic): Uint8Array {
  startKey(newestKind, key.topic);
  writer.bytes(key.hash);
  return writer.finishPooled();
}

export function olderKey(key: KeyOfTopic, position: OrderPosition): Uint8Array {
  startKey(olderKind, key.topic);
  writer.bytes(key.hash);
  writePosition(position);
  return writer.finishPooled();
}

/** The newest messages of all keys, by topic. */
export const allNewest: KeyRange = { from: Uint8Array.of(newestKind), to: Uint8Array.of(newestKind + 1) };

/** The newest messages of all keys of `topic`. */
export function newestIn(topic: string): KeyRange {
  startKey(newestKind, topic);
  return keysUnder(writer.finish());
}

/** A record about a message and its key. */
export interface KeyedRecord {
  readonly kind: 'newest' | 'older';
  readonly key: KeyOfTopic;
  readonly message: KeyedMessage;
}

/** Decodes any record of the view. A record of the state (kind 2) does not contain the message's key. */
export function decodeRecord(
  key: Uint8Array,
  value: Uint8Array,
): KeyedRecord | { readonly kind: 'shown'; readonly topic: string; readonly message: KeyedMessage } {
  const topicEnd = key.indexOf(0, 1);
  const topic = readStored('Topic of a key', () => topicOfKey(key.subarray(1, topicEnd)));
  if (key[0] === shownKind) return { kind: 'shown', topic, message: decodePlaced(key, value) };
  const ofTopic = { topic, hash: key.slice(topicEnd + 1, topicEnd + 1 + keyHashBytes) };
  if (key[0] === newestKind) return { kind: 'newest', key: ofTopic, message: decodeNewest(value) };
  return { kind: 'older', key: ofTopic, message: decodePlaced(key, value) };
}

/** The older messages of all keys, by topic. */
export const allOlder: KeyRange = { from: Uint8Array.of(olderKind), to: Uint8Array.of(olderKind + 1) };

/** The older messages of all keys of `topic`. */
export function olderIn(topic: string): KeyRange {
  startKey(olderKind, topic);
  return keysUnder(writer.finish());
}

/** The older messages of a key, in topic order. */
export function olderOf(key: KeyOfTopic): KeyRange {
  startKey(olderKind, key.topic);
  writer.bytes(key.hash);
  return keysUnder(writer.finish());
}

/** The older messages of a key between two clock values, both inclusive, in topic order. */
export function olderBetween(key: KeyOfTopic, fromHlc: bigint, toHlc: bigint): KeyRange {
  const at = (hlc: bigint): Uint8Array => {
    startKey(olderKind, key.topic);
    writer.bytes(key.hash);
    writer.u64(hlc);
    return writer.finish();
  };
  return { from: at(fromHlc), to: afterPrefix(at(toHlc)) };
}

export function shownKey(topic: string, position: OrderPosition): Uint8Array {
  startKey(shownKind, topic);
  writePosition(position);
  return writer.finishPooled();
}

/** The state of `topic` between two clock values, both inclusive, in topic order. */
export function shownBetween(topic: string, fromHlc: bigint, toHlc: bigint): KeyRange {
  const at = (hlc: bigint): Uint8Array => {
    startKey(shownKind, topic);
    writer.u64(hlc);
    return writer.finish();
  };
  return { from: at(fromHlc), to: afterPrefix(at(toHlc)) };
}

export function encodeNewest(message: KeyedMessage): Uint8Array {
  writer.reset();
  writer.u64(message.hlc);
  writer.hex(message.origin);
  writeRest(message);
  return writer.finishPooled();
}

export function decodeNewest(value: Uint8Array): KeyedMessage {
  return readStored('Newest message of a key', () => {
    const reader = new ByteReader(value);
    const hlc = reader.u64();
    const origin = toHex(reader.bytes(16));
    return { hlc, origin, ...readRest(reader) };
  });
}

/** The value of a record of kind 2 or 3, whose key already has the message's position. */
export function encodeRest(message: KeyedMessage): Uint8Array {
  writer.reset();
  writeRest(message);
  return writer.finishPooled();
}

/** Decodes a record whose key ends with the message's position. */
export function decodePlaced(key: Uint8Array, value: Uint8Array): KeyedMessage {
  return readStored('Message with a key', () => {
    const position = new ByteReader(key.subarray(-positionBytes));
    const hlc = position.u64();
    const origin = toHex(position.bytes(16));
    const seq = position.u48();
    const rest = readRest(new ByteReader(value));
    if (rest.seq !== seq) throw new DecodeError(`Expected a record about entry ${seq}, found ${rest.seq}.`);
    return { hlc, origin, ...rest };
  });
}

function startKey(kind: number, topic: string): void {
  writer.reset();
  writer.u8(kind);
  writer.utf8(topic);
  // Topics never contain a byte 0, so the records of different topics do not mix.
  writer.u8(0);
}

function writePosition({ hlc, origin, seq }: OrderPosition): void {
  writer.u64(hlc);
  writer.hex(origin);
  writer.u48(seq);
}

function writeRest({ firstSeq, seq, endsKey }: KeyedMessage): void {
  writer.u48(firstSeq);
  writer.u8(seq - firstSeq);
  writer.u8(endsKey ? 1 : 0);
}

function readRest(reader: ByteReader): Pick<KeyedMessage, 'firstSeq' | 'seq' | 'endsKey'> {
  const firstSeq = reader.u48();
  const seq = firstSeq + reader.u8();
  const endsKey = reader.u8() === 1;
  reader.end();
  return { firstSeq, seq, endsKey };
}
