/**
 * An idempotency key is *spent* if its message is erased, but is so recent that an earlier attempt of its publish can
 * still arrive. A note then keeps what the response to that attempt needs. The index of keys leads to the note, as it
 * led to the message before. The notes are in the table `meta`:
 *
 * ```
 * "spent " · origin 16 · seq u48  →  format u8 · hlc u64 · keyHash 16 · id 32 · target 8 · version u48 · topic · CRC-32
 * ```
 *
 * The notes take no memory. On disk, they are limited by time and not by number: each note replaces a message that the
 * disk had space for, and ends after `spentMs`. A limit by number would let one busy author end the guarantee for all
 * other authors.
 */
import { crc32 } from 'node:zlib';
import { ByteReader, ByteWriter, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { originLength } from '@grapevine/shared/log/head.ts';
import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import { hashLength } from '@grapevine/shared/merkle/tree-hash.ts';
import type { Batch } from '../batch.ts';
import type { KeyRange, KeyValueReader } from '../key-value.ts';
import { afterPrefix, keysUnder, metaKey, originKey, seqKey, seqOfKey } from '../keys.ts';

/**
 * For how long after a message's time its key stays spent, in milliseconds. Callers are promised ten minutes; the rest
 * covers the wait for the response, and the difference between correct clocks.
 */
export const spentMs = 11 * 60_000;
/** This many bytes of the two hashes are kept. */
export const keyHashBytes = 16;
export const targetBytes = 8;

const format = 1;
const checksumBytes = 4;
const prefix = metaKey('spent ');
export const spentNotes = keysUnder(prefix);
/** A topic has at most 200 bytes. */
const writer = new ByteWriter(512);

export interface SpentKey {
  readonly origin: string;
  readonly seq: number;
  readonly hlc: bigint;
  /** The start of the hash of author and idempotency key. */
  readonly keyHash: Uint8Array;
  readonly id: string;
  readonly topic: string;
  /** The start of a hash by which a conditional publish recognizes the message's key. */
  readonly target: Uint8Array;
  /** The version that a conditional publish gave the message, or 0. */
  readonly version: number;
}

/** Whether the key of a message with this clock value is still spent at the wall-clock time `nowMs`. */
export function isStillSpent(hlc: bigint, nowMs: number): boolean {
  return nowMs < hlcMs(hlc) + spentMs;
}

export function writeSpentKey(batch: Batch, { origin, seq, hlc, keyHash, id, target, version, topic }: SpentKey): void {
  writer.reset();
  writer.u8(format);
  writer.u64(hlc);
  writer.bytes(keyHash);
  writer.hex(id);
  writer.bytes(target);
  writer.u48(version);
  writer.text8(topic);
  const fields = writer.finishPooled();
  const value = Buffer.concat([fields], fields.length + checksumBytes);
  value.writeUInt32BE(crc32(fields), fields.length);
  batch.put('meta', noteKey(origin, seq), value);
}

export function spentKeyAt(reader: KeyValueReader, origin: string, seq: number): SpentKey | undefined {
  const key = noteKey(origin, seq);
  const value = reader.get('meta', key);
  return value && decodeNote(key, value);
}

/** The spent keys of a log from entry `seq` on. */
export function* spentKeysFrom(reader: KeyValueReader, origin: string, seq: number): Generator<SpentKey> {
  for (const [key, value] of reader.range('meta', notesFrom(origin, seq))) {
    const spent = decodeNote(key, value);
    if (spent !== undefined) yield spent;
  }
}

/** Frees the keys of a log from entry `seq` on. */
export function forgetSpentKeys(batch: Batch, origin: string, seq: number): void {
  batch.deleteRange('meta', notesFrom(origin, seq));
}

/**
 * The keys of the notes that have ended at `nowMs`, or are corrupted. Stops reading each log at its first note that has
 * not ended.
 */
export function* endedNotes(reader: KeyValueReader, nowMs: number): Generator<Uint8Array> {
  for (let from: Uint8Array | undefined = spentNotes.from; from !== undefined;) {
    const notes = reader.range('meta', { ...spentNotes, from });
    from = undefined;
    for (const [key, value] of notes) {
      const spent = decodeNote(key, value);
      if (spent !== undefined && isStillSpent(spent.hlc, nowMs)) {
        // The clock values of a log ascend.
        from = endOf(spent.origin);
        break;
      }
      yield Uint8Array.from(key);
    }
  }
}

/**
 * A corrupted note is treated as absent: no other node could repair it, and it would end within minutes anyway. The
 * checksum is part of the stored format, which release 0.7.0 reads too.
 */
function decodeNote(key: Uint8Array, value: Uint8Array): SpentKey | undefined {
  if (value.length <= checksumBytes || value[0] !== format) return undefined;
  const fields = value.subarray(0, -checksumBytes);
  if (new ByteReader(value.subarray(-checksumBytes)).u32() !== crc32(fields)) return undefined;
  const reader = new ByteReader(fields.subarray(1));
  return {
    origin: toHex(key.subarray(prefix.length, prefix.length + originLength)),
    seq: seqOfKey(key),
    hlc: reader.u64(),
    keyHash: reader.bytes(keyHashBytes),
    id: toHex(reader.bytes(hashLength)),
    target: reader.bytes(targetBytes),
    version: reader.u48(),
    topic: reader.utf8(reader.u8()),
  };
}

function noteKey(origin: string, seq: number): Uint8Array {
  return Buffer.concat([prefix, seqKey(origin, seq)]);
}

function notesFrom(origin: string, seq: number): KeyRange {
  return { from: noteKey(origin, seq), to: endOf(origin) };
}

function endOf(origin: string): Uint8Array {
  return afterPrefix(Buffer.concat([prefix, originKey(origin)]));
}
