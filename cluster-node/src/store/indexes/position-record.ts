/**
 * A record of an index from hashes to positions in the logs: the first 8 bytes of a hash, the origin's ordinal u16, seq
 * u48. Records are ordered by their bytes. A prefix can match several positions, so the caller must check each of them.
 */
import { ByteReader } from '@grapevine/shared/encoding/bytes.ts';

export interface IndexedPosition {
  /** Number of the origin on this node, see the table `origins`. */
  readonly ordinal: number;
  readonly seq: number;
}

export const prefixBytes = 8;
export const recordBytes = 16;

/** Writes a record at `at`. Works byte by byte for speed, because this runs for every message. */
export function writeRecord(target: Uint8Array, at: number, hash: Uint8Array, { ordinal, seq }: IndexedPosition): void {
  for (let i = 0; i < prefixBytes; i++) target[at + i] = hash[i] ?? 0;
  target[at + 8] = ordinal >>> 8;
  target[at + 9] = ordinal;
  const high = Math.floor(seq / 0x1_0000_0000);
  target[at + 10] = high >>> 8;
  target[at + 11] = high;
  for (let i = 0; i < 4; i++) target[at + 12 + i] = seq >>> (24 - 8 * i);
}

const recordWords = recordBytes / 4;

/**
 * Copies record `fromNumber` of `from` to position `toNumber` of `to`. Creating two views for `set` would cost more
 * than copying four words.
 */
export function copyRecord(from: Uint32Array, fromNumber: number, to: Uint32Array, toNumber: number): void {
  const fromAt = fromNumber * recordWords;
  const toAt = toNumber * recordWords;
  for (let i = 0; i < recordWords; i++) to[toAt + i] = from[fromAt + i] ?? 0;
}

/** Greater than `roughOrderOf` any record. */
export const afterAllRecords = 1 << 24;

/** Returns the first three bytes at `at` as a small integer, which orders most records. */
export function roughOrderOf(records: Uint8Array, at: number): number {
  return ((records[at] ?? 0) << 16) | ((records[at + 1] ?? 0) << 8) | (records[at + 2] ?? 0);
}

export function positionInRecord(record: Uint8Array): IndexedPosition {
  const reader = new ByteReader(record.subarray(prefixBytes, recordBytes));
  return { ordinal: reader.u16(), seq: reader.u48() };
}

/** Compares `length` bytes at `aAt` and `bAt`. Creates no views, because merging compares millions of records. */
export function compareAt(a: Uint8Array, aAt: number, b: Uint8Array, bAt: number, length: number): number {
  for (let i = 0; i < length; i++) {
    const difference = (a[aAt + i] ?? 0) - (b[bAt + i] ?? 0);
    if (difference !== 0) return difference;
  }
  return 0;
}

/** The records in `sorted` that start with `prefix`. */
export function matchesIn(sorted: Uint8Array, prefix: Uint8Array): Uint8Array[] {
  let low = 0;
  let high = sorted.length / recordBytes;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareAt(sorted, middle * recordBytes, prefix, 0, prefixBytes) < 0) low = middle + 1;
    else high = middle;
  }
  const matches: Uint8Array[] = [];
  for (let at = low * recordBytes; at < sorted.length; at += recordBytes) {
    if (compareAt(sorted, at, prefix, 0, prefixBytes) !== 0) break;
    matches.push(sorted.subarray(at, at + recordBytes));
  }
  return matches;
}
