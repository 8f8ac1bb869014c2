import { fromBase64Url, toBase64Url } from '../../encoding/base64url.ts';
import { ByteWriter } from '../../encoding/bytes.ts';
import { GrapevineError } from '../../errors/grapevine-error.ts';
import { limits } from '../limits.ts';

/** Maps origins (32 hex digits) to the number of entries of each log. A missing origin is treated as 0. */
export type Vector = ReadonlyMap<string, number>;

/**
 * The prefix that marks a *closing* in a vector. A closing is a log record that lists closed logs, so that one item of
 * a vector can stand for all of them. The item looks like an ordinary log, so that every release and every client can
 * combine such vectors. The item's origin is this prefix, followed by the start of the origin that wrote the record.
 * The item's size is the record's sequence number + 1. Real origins are hashes, so with a probability of 99.98 %, none
 * of 65,536 origins has this prefix.
 */
export const closingPrefix = 'f'.repeat(12);

/** Whether an entry of a vector stands for a closing. */
export function isClosing(origin: string): boolean {
  return origin.startsWith(closingPrefix);
}

/** The alphabet of base64url. */
const alphabet = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_';
const version = 1;
const headerBytes = 3;
const originBytes = 16;
const recordBytes = originBytes + 6;

/**
 * A consistency token is a vector in a compact form, opaque to clients: version u8, count u16, then per origin 16 bytes
 * of origin and a 48-bit size, sorted by origin, in base64url. Equal vectors give equal tokens.
 */
export function encodeToken(vector: Vector): string {
  return toBase64Url(bytesOf(vector, originsIn(vector)));
}

/**
 * The tokens of a reader that gets one entry after another. Encoding each token from the start would take longer than
 * reading the entry.
 */
export class GrowingToken {
  readonly #vector: Map<string, number>;
  #origins: readonly string[] = [];
  #bytes: Uint8Array = new Uint8Array();
  /** The characters of the token. */
  #text: Uint8Array = new Uint8Array();

  constructor(vector: Vector) {
    this.#vector = new Map(vector);
    this.#encode();
  }

  toString(): string {
    // Spreading a typed array would take several times as long.
    return Reflect.apply(String.fromCharCode, undefined, this.#text);
  }

  /**
   * Returns the characters of the token after the reader has got the first `size` entries of `origin`, at least one.
   * The result is valid until the next call.
   */
  advance(origin: string, size: number): Uint8Array {
    this.#vector.set(origin, size);
    const place = this.#origins.indexOf(origin);
    if (place === -1) {
      this.#encode();
    } else {
      writeSize(this.#bytes, place, size);
      this.#update(headerBytes + place * recordBytes + originBytes, headerBytes + (place + 1) * recordBytes);
    }
    return this.#text;
  }

  #encode(): void {
    this.#origins = originsIn(this.#vector);
    this.#bytes = bytesOf(this.#vector, this.#origins).slice();
    this.#text = new TextEncoder().encode(toBase64Url(this.#bytes));
  }

  /** Updates the characters for the bytes from `start` to `end`: each group of three bytes has four characters. */
  #update(start: number, end: number): void {
    for (let group = Math.floor(start / 3); group * 3 < end; group++) {
      const at = group * 3;
      const bits = ((this.#bytes[at] ?? 0) << 16) | ((this.#bytes[at + 1] ?? 0) << 8) | (this.#bytes[at + 2] ?? 0);
      // The last group can be shorter. Writing behind the end has no effect.
      for (let i = 0; i < 4; i++) this.#text[group * 4 + i] = alphabet.charCodeAt((bits >> (18 - 6 * i)) & 0x3f);
    }
  }
}

function originsIn(vector: Vector): readonly string[] {
  const origins = [...vector.keys()].filter((origin) => (vector.get(origin) ?? 0) > 0).sort();
  if (origins.length <= limits.tokenOrigins) return origins;
  throw new GrapevineError(
    'INTERNAL',
    `Expected at most ${limits.tokenOrigins} origins in a token, found ${origins.length}.`,
  );
}

const writer = new ByteWriter(headerBytes + limits.tokenOrigins * recordBytes);

/** `origins`: the origins of the vector that have entries, sorted. The result is valid until the next call. */
function bytesOf(vector: Vector, origins: readonly string[]): Uint8Array {
  writer.reset();
  writer.u8(version);
  writer.u16(origins.length);
  for (const origin of origins) {
    writer.hex(origin);
    writer.u48(vector.get(origin) ?? 0);
  }
  return writer.take();
}

/** Writes the size of the log at `place` in the list of origins. */
function writeSize(bytes: Uint8Array, place: number, size: number): void {
  const at = headerBytes + place * recordBytes + originBytes;
  let rest = size;
  for (let i = recordBytes - originBytes - 1; i >= 0; i--) {
    bytes[at + i] = rest % 0x100;
    rest = Math.floor(rest / 0x100);
  }
}

/** Decodes a token. Throws `INVALID_CURSOR` for anything that `encodeToken` does not return. */
export function decodeToken(token: string): Vector {
  const bytes = fromBase64Url(token);
  if (bytes === undefined || bytes.length < headerBytes) throw notAToken();
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (view.getUint8(0) !== version) throw notAToken();
  const count = view.getUint16(1);
  if (count > limits.tokenOrigins || bytes.length !== headerBytes + count * recordBytes) throw notAToken();
  const vector = new Map<string, number>();
  let previous = '';
  for (let at = headerBytes; at < bytes.length; at += recordBytes) {
    const origin = bytes.subarray(at, at + originBytes).toHex();
    const size = view.getUint16(at + originBytes) * 0x1_0000_0000 + view.getUint32(at + originBytes + 2);
    if (origin <= previous || size === 0) throw notAToken();
    vector.set(origin, size);
    previous = origin;
  }
  return vector;
}

/**
 * Returns a token that covers both `token`, which a node issued, and `earlier`, which a client sent. A client can
 * invent any number of origins, so the origins that exceed the limit are dropped; the node's own origins are always
 * included.
 */
export function joinTokens(token: string, earlier: Vector | undefined): string {
  if (earlier === undefined || earlier.size === 0) return token;
  const vector = new Map(decodeToken(token));
  for (const [origin, size] of earlier) {
    const known = vector.get(origin);
    if (known !== undefined || vector.size < limits.tokenOrigins) vector.set(origin, Math.max(size, known ?? 0));
  }
  return encodeToken(vector);
}

/** Whether `vector` includes everything that `required` covers. */
export function covers(vector: Vector, required: Vector): boolean {
  for (const [origin, size] of required) {
    if ((vector.get(origin) ?? 0) < size) return false;
  }
  return true;
}

function notAToken(): GrapevineError {
  return new GrapevineError('INVALID_CURSOR', 'Expected a consistency token exactly as it was received.');
}
