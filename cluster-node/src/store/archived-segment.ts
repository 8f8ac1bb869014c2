/**
 * The encoding of a stored segment whose bodies, or some of them, are only in the archive, big-endian:
 *
 * ```
 * version u8 = 2 · the rest of the segment as in wire/segment.ts, with archived records as erased ones
 * record × number of archived records:  index u8 · bodyLength u32 · length u32
 *                                       · the entry's canonical bytes with an empty body
 * length of all these records u32 · CRC-32 of everything before it u32
 * ```
 *
 * The hashes do not cover what is stored of an archived entry, hence the checksum.
 */
import { crc32 } from 'node:zlib';
import { ByteReader, ByteWriter } from '@grapevine/shared/encoding/bytes.ts';
import { DecodeError } from '@grapevine/shared/encoding/decode-error.ts';
import { decodeSegment, encodeSegment, type Segment, type SegmentRecord } from '../log/segment.ts';

const version = 2;
const recordHeaderBytes = 1 + 4 + 4;
const endBytes = 4 + 4;
/** Bytes that an archived record takes in addition to the fields of its entry. */
export const archivedRecordBytes = 1 + 32 + recordHeaderBytes;

/** Whether `bytes` are a stored segment whose bodies, or some of them, are only in the archive. */
export function isMissingBodies(bytes: Uint8Array): boolean {
  return bytes[0] === version;
}

/** Encodes a segment for this node's disk. */
export function encodeStoredSegment(segment: Omit<Segment, 'bytes'>): Uint8Array {
  const archived = segment.records.flatMap((record, i) => (record.kind === 'archived' ? [{ i, record }] : []));
  if (archived.length === 0) return encodeSegment(segment);
  const signed = encodeSegment({ ...segment, records: segment.records.map(asErased) });
  const recordBytes = archived.reduce((sum, { record }) => sum + recordHeaderBytes + record.fields.length, 0);
  const length = signed.length + recordBytes + endBytes;
  const writer = new ByteWriter(length, length);
  writer.u8(version);
  writer.bytes(signed.subarray(1));
  for (const { i, record } of archived) {
    writer.u8(i);
    writer.u32(record.bodyLength);
    writer.u32(record.fields.length);
    writer.bytes(record.fields);
  }
  writer.u32(recordBytes);
  writer.u32(0);
  const bytes = writer.take();
  new DataView(bytes.buffer, bytes.byteOffset).setUint32(length - 4, crc32(bytes.subarray(0, length - 4)));
  return bytes;
}

/** The segment with other records, encoded for this node's disk. */
export function withRecords(segment: Segment, records: readonly SegmentRecord[]): Segment {
  return { ...segment, records, bytes: encodeStoredSegment({ ...segment, records }) };
}

/** Decodes what `encodeStoredSegment` has encoded. Throws `DecodeError` if the bytes are corrupted. */
export function decodeArchivedSegment(bytes: Uint8Array): Segment {
  const end = new ByteReader(bytes.subarray(Math.max(0, bytes.length - endBytes)));
  const recordBytes = end.u32();
  if (end.u32() !== crc32(bytes.subarray(0, -4))) throw new DecodeError('Its checksum is wrong.');
  // `slice` of a Buffer would not copy.
  const signed = new Uint8Array(bytes.subarray(0, Math.max(0, bytes.length - endBytes - recordBytes)));
  signed[0] = 1;
  const segment = decodeSegment(signed);
  const records = [...segment.records];
  const reader = new ByteReader(bytes.subarray(signed.length, bytes.length - endBytes));
  while (reader.remaining > 0) {
    const i = reader.u8();
    const erased = records[i];
    if (erased?.kind !== 'erased') throw new DecodeError(`Record ${i} is not an archived one.`);
    const bodyLength = reader.u32();
    records[i] = { kind: 'archived', leafHash: erased.leafHash, bodyLength, fields: reader.bytes(reader.u32()) };
  }
  return { ...segment, records, bytes };
}

export function asErased(record: SegmentRecord): SegmentRecord {
  return record.kind === 'archived' ? { kind: 'erased', leafHash: record.leafHash } : record;
}
