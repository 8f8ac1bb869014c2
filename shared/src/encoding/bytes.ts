/** Reads and writes big-endian fields with bounds checks. All formats on disk and on the wire use this file. */
import { bytesToHex, hexToBytes } from '@noble/hashes/utils.js';
import { DecodeError } from './decode-error.ts';
import { maxPooledBytes, pooledBytes } from './pooled-bytes.ts';

const two32 = 0x1_0000_0000;
/** Length up to which a loop is faster than `TextEncoder` or `set`. */
const maxLoopedLength = 32;
/** Length up to which V8 keeps the bytes of an array on its heap. */
const maxHeapLength = 64;
const u48Max = 0xffff_ffff_ffff;
const scratch = new DataView(new ArrayBuffer(8));

// ignoreBOM keeps a leading U+FEFF in the text. Otherwise two different encodings would decode to the same string.
const utf8Decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const utf8Encoder = new TextEncoder();

/**
 * Lower-case hexadecimal digits, two per byte. Unlike the method `toHex`, this function also works before Node 25,
 * where the verifier runs.
 */
export function toHex(bytes: Uint8Array): string {
  return bytesToHex(bytes);
}

/** Decodes lower-case hexadecimal digits. Throws `DecodeError` for anything that `toHex` does not return. */
export function fromHex(text: string): Uint8Array {
  if (text.length % 2 !== 0 || !/^[0-9a-f]*$/.test(text)) throw notHex(text);
  return hexToBytes(text);
}

function notHex(text: string): DecodeError {
  return new DecodeError(`Expected pairs of lower-case hexadecimal digits, found ${text.length} characters.`);
}

/** The value of a lower-case hexadecimal digit by its character code; -1 for any other character. */
function hexDigit(code: number): number {
  if (code >= 0x30 && code <= 0x39) return code - 0x30;
  return code >= 0x61 && code <= 0x66 ? code - 0x61 + 10 : -1;
}

/**
 * Compares byte by byte. Returns a negative number if `a` sorts first, and 0 if both are equal. A prefix sorts before
 * longer arrays.
 */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const shared = Math.min(a.length, b.length);
  for (let i = 0; i < shared; i++) {
    const difference = (a[i] ?? 0) - (b[i] ?? 0);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

export function equalBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && compareBytes(a, b) === 0;
}

/**
 * Copies the bytes from `start` on into a new array. V8 keeps a short array on its heap, which is several times cheaper
 * than a buffer outside the heap, but only until `subarray` or a function of Node asks for its buffer.
 */
export function copyOf(bytes: Uint8Array, start = 0): Uint8Array {
  const copy = new Uint8Array(bytes.length - start);
  if (copy.length > maxHeapLength) copy.set(bytes.subarray(start, bytes.length));
  else for (let i = 0; i < copy.length; i++) copy[i] = bytes[start + i] ?? 0;
  return copy;
}

/** Reads fields in order. Every method throws `DecodeError` instead of reading past the end. */
export class ByteReader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get remaining(): number {
    return this.#bytes.length - this.#at;
  }

  u8(): number {
    return this.#bytes[this.#take(1)] ?? 0;
  }

  u16(): number {
    const at = this.#take(2);
    return ((this.#bytes[at] ?? 0) << 8) | (this.#bytes[at + 1] ?? 0);
  }

  u32(): number {
    return this.u16() * 0x1_0000 + this.u16();
  }

  u48(): number {
    const high = this.u16();
    // A product with `two32` is a floating-point number, even if it is 0. V8 would then allocate such a number for each
    // sequence number in every object.
    return high === 0 ? this.u32() : high * two32 + this.u32();
  }

  u64(): bigint {
    scratch.setUint32(0, this.u32());
    scratch.setUint32(4, this.u32());
    return scratch.getBigUint64(0);
  }

  /** The next `length` bytes, as a view of the input. */
  bytes(length: number): Uint8Array {
    const at = this.#take(length);
    return this.#bytes.subarray(at, at + length);
  }

  advance(length: number): void {
    this.#take(length);
  }

  /** Whether `expected` comes next. If so, skips it. */
  skip(expected: Uint8Array): boolean {
    const at = this.#at;
    if (expected.length > this.remaining) return false;
    for (let i = 0; i < expected.length; i++) if (this.#bytes[at + i] !== expected[i]) return false;
    this.#at = at + expected.length;
    return true;
  }

  /** The next `length` bytes as text. Throws `DecodeError` for malformed UTF-8. */
  utf8(length: number): string {
    const bytes = this.bytes(length);
    try {
      return utf8Decoder.decode(bytes);
    } catch {
      throw new DecodeError(`Expected ${length} bytes of UTF-8, found malformed bytes.`);
    }
  }

  /** All remaining bytes, as a view of the input. */
  rest(): Uint8Array {
    return this.bytes(this.remaining);
  }

  /** Throws unless everything has been read. */
  end(): void {
    if (this.remaining > 0) throw new DecodeError(`Expected the end, found ${this.remaining} more bytes.`);
  }

  #take(length: number): number {
    const at = this.#at;
    if (length > this.remaining) {
      throw new DecodeError(`Expected ${length} more bytes at offset ${at}, found ${this.remaining}.`);
    }
    this.#at = at + length;
    return at;
  }
}

/**
 * Writes fields in order into a buffer that grows up to `limit` bytes. Throws `RangeError` for a value outside its
 * field's range, and for more bytes than the limit. Callers must check their data first.
 */
export class ByteWriter {
  readonly #limit: number;
  #buffer: Uint8Array;
  #length = 0;

  constructor(limit: number, capacity = 256) {
    this.#limit = limit;
    this.#buffer = new Uint8Array(Math.min(capacity, limit));
  }

  /** Bytes written so far. */
  get length(): number {
    return this.#length;
  }

  /** Number of bytes that can still be written. */
  get remaining(): number {
    return this.#limit - this.#length;
  }

  /** Clears the writer and keeps its buffer for the next use. */
  reset(): void {
    this.#length = 0;
  }

  u8(value: number): void {
    requireField(value, 0xff);
    const at = this.#grow(1);
    this.#buffer[at] = value;
  }

  u16(value: number): void {
    requireField(value, 0xffff);
    this.#put16(this.#grow(2), value);
  }

  u32(value: number): void {
    requireField(value, 0xffff_ffff);
    this.#put32(this.#grow(4), value);
  }

  u48(value: number): void {
    requireField(value, u48Max);
    const at = this.#grow(6);
    this.#put16(at, Math.floor(value / two32));
    this.#put32(at + 2, value % two32);
  }

  u64(value: bigint): void {
    if (BigInt.asUintN(64, value) !== value)
      throw new RangeError(`Expected an unsigned 64-bit number, found ${value}.`);
    // Splitting the value with shifts would create a BigInt on the heap for each part.
    scratch.setBigUint64(0, value);
    const at = this.#grow(8);
    this.#put32(at, scratch.getUint32(0));
    this.#put32(at + 4, scratch.getUint32(4));
  }

  bytes(bytes: Uint8Array): void {
    const at = this.#grow(bytes.length);
    this.#buffer.set(bytes, at);
  }

  /**
   * Writes the bytes of lower-case hexadecimal digits. Throws `DecodeError` like `fromHex`. Takes a fifth of the time
   * of creating an array first, which matters for vectors with many origins.
   */
  hex(text: string): void {
    if (text.length % 2 !== 0) throw notHex(text);
    let at = this.#grow(text.length / 2);
    const buffer = this.#buffer;
    for (let i = 0; i < text.length; i += 2) {
      const byte = (hexDigit(text.charCodeAt(i)) << 4) | hexDigit(text.charCodeAt(i + 1));
      if (byte < 0) throw notHex(text);
      buffer[at++] = byte;
    }
  }

  /** Writes well-formed text as UTF-8, after its length in one byte. */
  text8(text: string): void {
    this.u8(0);
    const at = this.#length;
    this.utf8(text);
    requireField(this.#length - at, 0xff);
    this.#buffer[at - 1] = this.#length - at;
  }

  /** Writes well-formed text as UTF-8, after its length in two bytes. */
  text16(text: string): void {
    this.u16(0);
    const at = this.#length;
    this.utf8(text);
    requireField(this.#length - at, 0xffff);
    this.#put16(at - 2, this.#length - at);
  }

  /** Overwrites a field at the offset `at` whose value was not known when it was written. */
  setU32(at: number, value: number): void {
    requireField(at, this.#length - 4);
    requireField(value, 0xffff_ffff);
    this.#put32(at, value);
  }

  /** Returns a copy of the written bytes. */
  finish(): Uint8Array {
    return this.#buffer.slice(0, this.#length);
  }

  /** Like `finish`, but faster. Only for bytes that are dropped soon: see `pooledBytes`. */
  finishPooled(): Uint8Array {
    if (this.#length > maxPooledBytes) return this.finish();
    const bytes = pooledBytes(this.#length);
    if (bytes.length > maxLoopedLength) bytes.set(this.#buffer.subarray(0, bytes.length));
    else for (let i = 0; i < bytes.length; i++) bytes[i] = this.#buffer[i] ?? 0;
    return bytes;
  }

  /** Returns the written bytes without copying them. The returned bytes change if the writer is used afterwards. */
  take(): Uint8Array {
    return this.#buffer.subarray(0, this.#length);
  }

  /** Writes well-formed text as UTF-8, without its length. */
  utf8(text: string): void {
    if (this.#ascii(text)) return;
    const at = this.#length;
    if (this.#buffer.length - at < text.length * 3) this.#reserve(at + utf8Length(text));
    const { read, written } = utf8Encoder.encodeInto(text, this.#buffer.subarray(at));
    if (read < text.length) throw new RangeError(`Text of ${text.length} characters did not fit its buffer.`);
    this.#length = at + written;
  }

  /**
   * Writes short ASCII text, which is the most common, with a loop. That is faster than calling the encoder. Returns
   * false for any other text.
   */
  #ascii(text: string): boolean {
    if (text.length > maxLoopedLength) return false;
    if (this.#length + text.length > this.#buffer.length) this.#reserve(this.#length + text.length);
    for (let i = 0; i < text.length; i++) {
      const unit = text.charCodeAt(i);
      if (unit >= 0x80) return false;
      this.#buffer[this.#length + i] = unit;
    }
    this.#length += text.length;
    return true;
  }

  #put16(at: number, value: number): void {
    this.#buffer[at] = value >>> 8;
    this.#buffer[at + 1] = value;
  }

  #put32(at: number, value: number): void {
    this.#put16(at, value >>> 16);
    this.#put16(at + 2, value & 0xffff);
  }

  #grow(bytes: number): number {
    const at = this.#length;
    this.#length = at + bytes;
    if (this.#length > this.#buffer.length) this.#reserve(this.#length);
    return at;
  }

  #reserve(length: number): void {
    if (length > this.#limit) throw new RangeError(`Expected at most ${this.#limit} bytes, found ${length}.`);
    if (length <= this.#buffer.length) return;
    const larger = new Uint8Array(Math.min(Math.max(length, this.#buffer.length * 2), this.#limit));
    larger.set(this.#buffer);
    this.#buffer = larger;
  }
}

/** Length of well-formed `text` in UTF-8, in bytes. */
export function utf8Length(text: string): number {
  let length = text.length;
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i);
    if (unit < 0x80) continue;
    // A surrogate pair takes four bytes in total, so count two for each half.
    length += unit < 0x800 || (unit >= 0xd800 && unit < 0xe000) ? 1 : 2;
  }
  return length;
}

function requireField(value: number, max: number): void {
  if (!(value >= 0 && value <= max && Number.isInteger(value))) {
    throw new RangeError(`Expected a whole number from 0 to ${max}, found ${value}.`);
  }
}
