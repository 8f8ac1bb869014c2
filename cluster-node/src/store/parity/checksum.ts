import { crc32 } from 'node:zlib';

/**
 * Up to this many bytes, the sum is computed in JavaScript, because a call of zlib would cost more than the
 * computation. Most keys and values are shorter.
 */
const shortBytes = 96;

/**
 * The lookup table of CRC-32, with the remainder of each byte. zlib inverts a sum before and after its work, and both
 * inversions are undone here.
 */
const remainders = Int32Array.from({ length: 256 }, (_, byte) => ~crc32(Uint8Array.of(byte), 0xffffffff));

/** The CRC-32 of `bytes`, continued from the sum `before`. Sums are signed, which V8 stores without allocating. */
export function sumOf(bytes: Uint8Array, before = 0): number {
  if (bytes.length > shortBytes) return crc32(bytes, before >>> 0) | 0;
  let sum = ~before;
  for (let i = 0; i < bytes.length; i++) sum = (remainders[(sum ^ (bytes[i] ?? 0)) & 0xff] ?? 0) ^ (sum >>> 8);
  return ~sum;
}
