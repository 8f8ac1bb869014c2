/** A value of the table `heads`: `ordinal u16 · size u48 · root 32 · hlc u64 · publicKey 32 · signature 64`. */
import { ByteReader, ByteWriter, equalBytes, toHex } from '@grapevine/shared/encoding/bytes.ts';
import type { SignedHead } from '@grapevine/shared/log/head.ts';
import { readStored } from './corruption.ts';
import type { IndexedPosition } from './indexes/position-record.ts';
import type { KeyValueReader } from './key-value.ts';
import { everything, ordinalKey, originKey } from './keys.ts';

export interface HeadRecord {
  /**
   * Number of the origin on this node, in order of arrival. The indexes store it in two bytes instead of the origin's
   * sixteen.
   */
  readonly ordinal: number;
  readonly head: SignedHead;
}

const recordBytes = 2 + 6 + 32 + 8 + 32 + 64;
const writer = new ByteWriter(recordBytes, recordBytes);

export function encodeHeadRecord({ ordinal, head }: HeadRecord): Uint8Array {
  writer.reset();
  writer.u16(ordinal);
  writer.u48(head.size);
  writer.bytes(head.root);
  writer.u64(head.hlc);
  writer.bytes(head.publicKey);
  writer.bytes(head.signature);
  return writer.finishPooled();
}

export function readHead(reader: KeyValueReader, origin: string): HeadRecord | undefined {
  const bytes = reader.get('heads', originKey(origin));
  return bytes === undefined ? undefined : decodeHeadRecord(origin, bytes);
}

/** All heads, ordered by origin. */
export function readHeads(reader: KeyValueReader): HeadRecord[] {
  return Array.from(reader.range('heads', everything), ([key, value]) => decodeHeadRecord(toHex(key), value));
}

/** The size in a value of the table `heads`, as its 6 bytes. Decoding all heads takes too long while commits wait. */
export function encodedSize(record: Uint8Array): Uint8Array {
  return record.subarray(2, 8);
}

/** Number of stored entries of `origin`. */
export function sizeOf(reader: KeyValueReader, origin: string): number {
  return readHead(reader, origin)?.head.size ?? 0;
}

/**
 * The origin whose log has the entry at `position`. Returns undefined if no log has that entry, for example while its
 * commit is under way.
 */
export function originAt(reader: KeyValueReader, { ordinal, seq }: IndexedPosition): string | undefined {
  const key = reader.get('origins', ordinalKey(ordinal));
  const origin = key === undefined ? undefined : toHex(key);
  return origin !== undefined && seq < sizeOf(reader, origin) ? origin : undefined;
}

/** The ordinal of `origin` according to the table `origins`; undefined if it has none. */
export function ordinalOf(reader: KeyValueReader, origin: string): number | undefined {
  const wanted = originKey(origin);
  for (const [key, value] of reader.range('origins', everything)) {
    if (equalBytes(value, wanted)) return new ByteReader(key).u16();
  }
  return undefined;
}

function decodeHeadRecord(origin: string, bytes: Uint8Array): HeadRecord {
  return readStored(`Head of ${origin}`, () => {
    const reader = new ByteReader(bytes);
    const ordinal = reader.u16();
    const head = {
      origin,
      size: reader.u48(),
      root: reader.bytes(32),
      hlc: reader.u64(),
      publicKey: reader.bytes(32),
      signature: reader.bytes(64),
    };
    reader.end();
    return { ordinal, head };
  });
}

/** The number of entries in all logs, including erased and pruned entries. */
export function entriesIn(reader: KeyValueReader): number {
  return readHeads(reader).reduce((sum, { head }) => sum + head.size, 0);
}
