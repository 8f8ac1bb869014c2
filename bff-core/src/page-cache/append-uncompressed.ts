/** Ends a compressed stream with an uncompressed block. Node cannot copy a compressor to continue it several times. */
import { crc32 } from 'node:zlib';

/** The most that one uncompressed block holds in both formats. */
export const maxEndBytes = 65_535;

/** A stream that is flushed, but not finished. */
export interface CompressedStart {
  readonly encoding: 'br' | 'gzip';
  readonly bytes: Uint8Array;
  /** The length and the CRC-32 of the bytes before their compression. */
  readonly plainLength: number;
  readonly plainCrc: number;
}

/** Returns the complete stream. `end` has 1 to `maxEndBytes` bytes. */
export function appendUncompressed(start: CompressedStart, end: Buffer): Buffer<ArrayBuffer> {
  return Buffer.concat([start.bytes, ...(start.encoding === 'br' ? brotliEnd(end) : gzipEnd(start, end))]);
}

/** An uncompressed meta-block, and an empty last one (RFC 7932 section 9.2). */
function brotliEnd(end: Buffer): Buffer[] {
  const isUncompressed = 1 << 19;
  const isLastAndEmpty = 0b11;
  const header = Buffer.alloc(3);
  header.writeUIntLE(((end.length - 1) << 3) | isUncompressed, 0, header.length);
  return [header, end, Buffer.of(isLastAndEmpty)];
}

/** A final stored block (RFC 1951 section 3.2.4), and the trailer (RFC 1952 section 2.3.1). */
function gzipEnd({ plainLength, plainCrc }: CompressedStart, end: Buffer): Buffer[] {
  const isFinal = 1;
  const header = Buffer.of(isFinal, 0, 0, 0, 0);
  header.writeUInt16LE(end.length, 1);
  header.writeUInt16LE(end.length ^ 0xffff, 3);
  const trailer = Buffer.alloc(8);
  trailer.writeUInt32LE(crc32(end, plainCrc), 0);
  trailer.writeUInt32LE(plainLength + end.length, 4);
  return [header, end, trailer];
}
