/**
 * The encoding of segments, on the wire and on disk, big-endian:
 *
 * ```
 * segment = version u8 = 1 · origin 16 · firstSeq u48 · count u16 (1 to 256) · head · record × count
 *         | version u8 = 1 · origin 16 · firstSeq u48 · count u16 = 0 · head · hash 32 × n      see pruned-range.ts
 * head    = size u48 · root 32 · hlc u64 · publicKey 32 · signature 64
 * record  = 0 u8 · length u32 · entry bytes      an entry, see entry.ts
 *         | 1 u8 · leafHash 32                   an erased entry
 *         | 2 u8 · leafHash 32 · bodyLength u32 · length u32 · entry bytes with an empty body
 * ```
 *
 * Records of kind 2 exist only between nodes, for entries whose bodies the archive has lost.
 *
 * Two or more records take at most 64 KiB together. A single record may have the maximum size of an entry. The entries
 * of a segment have consecutive clock values that end at `head.hlc`, so a segment spans at most 256 ticks. Reads of the
 * topic index rely on that.
 */
import { ByteReader, ByteWriter, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { DecodeError } from '@grapevine/shared/encoding/decode-error.ts';
import { pooledBytes } from '@grapevine/shared/encoding/pooled-bytes.ts';
import { decodeEntry, type Entry, maxEntryBytes, writeEntry } from '@grapevine/shared/log/entry.ts';
import { originLength, type SignedHead } from '@grapevine/shared/log/head.ts';
import { type NodeId, peaks, subtreesBetween } from '@grapevine/shared/merkle/geometry.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import { type ArchivedRecord, archivedEntry, type LocalEntry, requireArchivable } from './archived-record.ts';
import { unlessMalformed } from './unless-malformed.ts';

/**
 * Consecutive entries of one origin, closed by a signed head. Nodes send and store the bytes that the origin produced
 * (`bytes`), so that no relay can change them. The other fields are decoded from those bytes.
 */
export interface Segment {
  /** 32 hexadecimal digits. */
  readonly origin: string;
  readonly firstSeq: number;
  /** `head.size` is `firstSeq` plus the number of records, except in a pruned range. */
  readonly head: SignedHead;
  readonly records: readonly SegmentRecord[];
  /** Only in a pruned range, which has no records: the hashes of its `prunedRangeNodes`, concatenated. */
  readonly prunedHashes?: Uint8Array;
  readonly bytes: Uint8Array;
}

/** What replaces neighbouring segments whose entries are all erased. It has the head of the last segment. */
export interface PrunedRange extends Segment {
  readonly prunedHashes: Uint8Array;
}

export function isPrunedRange(segment: Segment | undefined): segment is PrunedRange {
  return segment?.prunedHashes !== undefined;
}

/**
 * The tree nodes that a pruned range contains: the subtrees that make up the log before the range, then the subtrees
 * that the range replaces.
 */
export function prunedRangeNodes(firstSeq: number, endSeq: number): NodeId[] {
  return [...peaks(firstSeq), ...subtreesBetween(firstSeq, endSeq)];
}

/** The canonical bytes of an entry, or only its leaf hash after it was erased. */
export type SegmentRecord =
  | { readonly kind: 'entry'; readonly bytes: Uint8Array }
  | { readonly kind: 'erased'; readonly leafHash: Uint8Array }
  | ArchivedRecord;

/**
 * The most records in a segment. With this limit, one byte identifies a record within its segment. Larger segments
 * would need fewer signatures, but that would hardly save any time.
 */
export const maxSegmentRecords = 256;
/** Limit for the records of a segment with more than one record, in bytes. That is about 50 datagrams. */
export const maxSharedRecordBytes = 64 * 1024;

const version = 1;
const entryKind = 0;
const erasedKind = 1;
const archivedKind = 2;
const hashBytes = 32;
const publicKeyBytes = 32;
const signatureBytes = 64;
const countAt = 1 + originLength + 6;
const headerBytes = countAt + 2 + (6 + hashBytes + 8 + publicKeyBytes + signatureBytes);
const entryHeaderBytes = 1 + 4;
const wrongLength = 'A hash, key or signature of the segment has the wrong length.';

/**
 * The size of the shortest possible segment, in bytes: a pruned range with one hash. Any record is longer than a hash.
 */
export const minSegmentBytes = headerBytes + hashBytes;

/** Encodes a pruned range. `hashes` are the hashes of its `prunedRangeNodes`. */
export function encodePrunedRange(firstSeq: number, head: SignedHead, hashes: readonly Uint8Array[]): PrunedRange {
  const length = headerBytes + hashes.length * hashBytes;
  const writer = new ByteWriter(length, length);
  const header = { origin: head.origin, firstSeq, head, records: [] };
  writeHeader(writer, header);
  for (const hash of hashes) writer.bytes(hash);
  const bytes = writer.take();
  return { ...header, prunedHashes: bytes.subarray(headerBytes), bytes };
}

/** Encodes a segment. Throws `RangeError` if its parts exceed the limits, which is a defect of the caller. */
export function encodeSegment(segment: Omit<Segment, 'bytes'>): Uint8Array {
  if (segment.records.some(({ kind }) => kind === 'archived'))
    throw new RangeError('Expected a segment with its bodies.');
  return encodeBodiless(segment);
}

/**
 * Like `encodeSegment`, but for a segment that may be missing archived bodies. Only `decodeReceived` accepts the
 * result.
 */
export function encodeBodiless(segment: Omit<Segment, 'bytes'>): Uint8Array {
  const { firstSeq, head, records } = segment;
  const recordBytes = records.reduce((sum, record) => sum + recordLength(record), 0);
  const error = limitError(firstSeq, head.size, records.length, recordBytes);
  if (error !== undefined) throw new RangeError(error);
  const length = headerBytes + recordBytes;
  const writer = new ByteWriter(length, length);
  writeHeader(writer, segment);
  for (const record of records) writeRecord(writer, record);
  if (writer.length !== length) throw new RangeError(wrongLength);
  return writer.take();
}

// One writer of each kind is enough for all calls, because encoding is synchronous.
const entryWriter = new ByteWriter(headerBytes + entryHeaderBytes + maxEntryBytes, maxSharedRecordBytes);
const headerWriter = new ByteWriter(headerBytes);
const blankHeader = new Uint8Array(headerBytes);

/**
 * Encodes new entries directly into the bytes of their segment, whose head depends on their hashes. `close` adds the
 * head. Both steps throw like `encodeEntry` and `encodeSegment`.
 */
export function beginSegment(
  entries: readonly Entry[],
): Pick<Segment, 'records'> & { close(head: SignedHead): Segment } {
  entryWriter.reset();
  entryWriter.bytes(blankHeader);
  const lengths = entries.map((entry) => {
    entryWriter.u8(entryKind);
    entryWriter.u32(0);
    const start = entryWriter.length;
    writeEntry(entryWriter, entry);
    entryWriter.setU32(start - 4, entryWriter.length - start);
    return entryWriter.length - start;
  });
  // Not pooled: caches keep segments, and count only their own bytes.
  const bytes = entryWriter.finish();
  let end = headerBytes;
  const records = lengths.map((length): SegmentRecord => {
    end += entryHeaderBytes + length;
    return { kind: 'entry', bytes: bytes.subarray(end - length, end) };
  });
  const close = (head: SignedHead): Segment => {
    const segment = { origin: head.origin, firstSeq: entries[0]?.seq ?? 0, head, records, bytes };
    const error = limitError(segment.firstSeq, head.size, records.length, bytes.length - headerBytes);
    if (error !== undefined) throw new RangeError(error);
    headerWriter.reset();
    writeHeader(headerWriter, segment);
    if (headerWriter.length !== headerBytes) throw new RangeError(wrongLength);
    bytes.set(headerWriter.take());
    return segment;
  };
  return { records, close };
}

/** Decodes the entries of a segment whose header is still blank; see `unsigned-record.ts`. Throws `DecodeError`. */
export function unsignedEntries(bytes: Uint8Array): Entry[] {
  const reader = new ByteReader(bytes);
  reader.bytes(headerBytes);
  const entries: Entry[] = [];
  while (reader.remaining > 0) {
    const record = readRecord(reader);
    if (record.kind !== 'entry') throw new DecodeError('Expected only entries in an unsigned segment.');
    entries.push(decodeEntry(record.bytes));
  }
  return entries;
}

/**
 * Decodes a segment. Its entries stay encoded, and all parts are views of `bytes`, which must not change afterwards.
 * Throws `DecodeError` for any bytes that neither `encodeSegment` nor `encodePrunedRange` produces. Does not verify the
 * segment.
 */
export function decodeSegment(bytes: Uint8Array): Segment {
  const segment = decodeReceived(bytes);
  if (segment.records.some(({ kind }) => kind === 'archived'))
    throw new DecodeError('Expected a segment with its bodies.');
  return segment;
}

/** Like `decodeSegment`, but also accepts what `encodeBodiless` produces. */
export function decodeReceived(bytes: Uint8Array): Segment {
  const reader = new ByteReader(bytes);
  const found = reader.u8();
  if (found !== version) throw new DecodeError(`Expected segment version ${version}, found ${found}.`);
  const origin = toHex(reader.bytes(originLength));
  const firstSeq = reader.u48();
  const count = reader.u16();
  const head = {
    origin,
    size: reader.u48(),
    root: reader.bytes(hashBytes),
    hlc: reader.u64(),
    publicKey: reader.bytes(publicKeyBytes),
    signature: reader.bytes(signatureBytes),
  };
  if (count === 0 && head.size > firstSeq) {
    const prunedHashes = reader.bytes(prunedRangeNodes(firstSeq, head.size).length * hashBytes);
    reader.end();
    return { origin, firstSeq, head, records: [], prunedHashes, bytes };
  }
  const error = limitError(firstSeq, head.size, count, reader.remaining);
  if (error !== undefined) throw new DecodeError(error);
  const records: SegmentRecord[] = [];
  for (let i = 0; i < count; i++) records.push(readRecord(reader));
  reader.end();
  return { origin, firstSeq, head, records, bytes };
}

/**
 * Returns the bytes of one entry of what `encodeSegment` has produced, and skips the other entries. Undefined for an
 * erased entry, a pruned range or another version. Throws `DecodeError`.
 */
export function entryBytesAt(bytes: Uint8Array, position: number): Uint8Array | undefined {
  const reader = new ByteReader(bytes);
  reader.advance(countAt);
  if (bytes[0] !== version || position >= reader.u16()) return undefined;
  reader.advance(headerBytes - countAt - 2);
  for (let i = 0; i < position; i++) reader.advance(reader.u8() === erasedKind ? hashBytes : reader.u32());
  return reader.u8() === entryKind ? reader.bytes(reader.u32()) : undefined;
}

/** Reads the first sequence number from the bytes of a valid segment. */
export function segmentFirstSeq(bytes: Uint8Array): number {
  return new ByteReader(bytes.subarray(1 + originLength, countAt)).u48();
}

/** Reads the size of the head from the bytes of a valid segment. The next segment starts there. */
export function segmentHeadSize(bytes: Uint8Array): number {
  return new ByteReader(bytes.subarray(countAt + 2)).u48();
}

/** Length in bytes of the entry `seq` of this segment; 0 if it has been erased. */
export function entryLength({ firstSeq, records }: Segment, seq: number): number {
  const record = records[seq - firstSeq];
  if (record?.kind === 'archived') return record.fields.length + record.bodyLength;
  return record?.kind === 'entry' ? record.bytes.length : 0;
}

/** Whether no entry of the segment is left. True for a pruned range. */
export function isAllErased({ records }: Segment): boolean {
  return records.every(({ kind }) => kind === 'erased');
}

/** The leaf hash of a record. It is computed for entries, and not verified for other records. */
export function leafOf(hash: Pick<TreeHash, 'leaf'>, record: SegmentRecord): Uint8Array {
  return record.kind === 'entry' ? hash.leaf(record.bytes) : record.leafHash;
}

/** Returns `leafOf` each record, concatenated. */
export function leavesOf(hash: Pick<TreeHash, 'leaf'>, records: readonly SegmentRecord[]): Uint8Array {
  const leaves = pooledBytes(records.length * hashBytes);
  for (const [i, record] of records.entries()) leaves.set(leafOf(hash, record), i * hashBytes);
  return leaves;
}

/**
 * Clock value of a segment's first entry. A pruned range does not store that value, and gets the latest possible value.
 * So searches by time can treat a pruned range like a long segment.
 */
export function segmentFirstHlc({ firstSeq, head }: Segment): bigint {
  return head.hlc - BigInt(head.size - firstSeq - 1);
}

/**
 * Decodes the entries of a segment, with `undefined` for erased entries. Returns `undefined` if an entry is malformed
 * or inconsistent with the segment: all entries must have its origin, numbers that ascend from `firstSeq`, and
 * consecutive clock values up to `head.hlc`. Entries share memory with the segment.
 */
export function checkSegmentContent(segment: Segment): (LocalEntry | undefined)[] | undefined {
  const firstHlc = segmentFirstHlc(segment);
  if (firstHlc < 0n) return undefined;
  const entries: (LocalEntry | undefined)[] = [];
  for (const [i, record] of segment.records.entries()) {
    const entry = record.kind === 'erased' ? undefined : unlessMalformed(() => decodeRecord(record));
    if (record.kind !== 'erased') {
      const isConsistent =
        entry?.origin === segment.origin && entry.seq === segment.firstSeq + i && entry.hlc === firstHlc + BigInt(i);
      if (!isConsistent) return undefined;
    }
    entries.push(entry);
  }
  return entries;
}

/** Decodes a record that has an entry. Throws `DecodeError`. */
export function decodeRecord(record: Exclude<SegmentRecord, { kind: 'erased' }>): LocalEntry {
  return record.kind === 'entry' ? decodeEntry(record.bytes) : archivedEntry(record);
}

/** Returns why these numbers cannot belong to one segment, or undefined if they can. */
function limitError(firstSeq: number, size: number, count: number, recordBytes: number): string | undefined {
  if (count < 1 || count > maxSegmentRecords) {
    return `Expected 1 to ${maxSegmentRecords} records, found ${count}.`;
  }
  if (size !== firstSeq + count) {
    return `Expected a head of size ${firstSeq + count}, found ${size}.`;
  }
  if (count > 1 && recordBytes > maxSharedRecordBytes) {
    return `Expected at most ${maxSharedRecordBytes} bytes in ${count} records, found ${recordBytes}.`;
  }
  return undefined;
}

function writeHeader(writer: ByteWriter, { origin, firstSeq, head, records }: Omit<Segment, 'bytes'>): void {
  writer.u8(version);
  writer.hex(origin);
  writer.u48(firstSeq);
  writer.u16(records.length);
  writer.u48(head.size);
  writer.bytes(head.root);
  writer.u64(head.hlc);
  writer.bytes(head.publicKey);
  writer.bytes(head.signature);
}

function recordLength(record: SegmentRecord): number {
  if (record.kind === 'archived') return 1 + hashBytes + 4 + 4 + record.fields.length;
  return record.kind === 'entry' ? entryHeaderBytes + record.bytes.length : 1 + hashBytes;
}

function writeRecord(writer: ByteWriter, record: SegmentRecord): void {
  if (record.kind === 'entry') {
    if (record.bytes.length > maxEntryBytes) {
      throw new RangeError(`Expected an entry of at most ${maxEntryBytes} bytes, found ${record.bytes.length}.`);
    }
    writer.u8(entryKind);
    writer.u32(record.bytes.length);
    writer.bytes(record.bytes);
  } else if (record.kind === 'archived') {
    writer.u8(archivedKind);
    writer.bytes(record.leafHash);
    writer.u32(record.bodyLength);
    writer.u32(record.fields.length);
    writer.bytes(record.fields);
  } else {
    writer.u8(erasedKind);
    writer.bytes(record.leafHash);
  }
}

function readRecord(reader: ByteReader): SegmentRecord {
  const kind = reader.u8();
  if (kind === erasedKind) return { kind: 'erased', leafHash: reader.bytes(hashBytes) };
  if (kind === archivedKind) {
    const leafHash = reader.bytes(hashBytes);
    const bodyLength = reader.u32();
    return requireArchivable({ kind: 'archived', leafHash, bodyLength, fields: reader.bytes(reader.u32()) });
  }
  if (kind !== entryKind) throw new DecodeError(`Expected a record of kind 0, 1 or 2, found ${kind}.`);
  const length = reader.u32();
  if (length > maxEntryBytes) {
    throw new DecodeError(`Expected an entry of at most ${maxEntryBytes} bytes, found ${length}.`);
  }
  return { kind: 'entry', bytes: reader.bytes(length) };
}
