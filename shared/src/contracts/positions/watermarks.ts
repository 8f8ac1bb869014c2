import { fromBase64Url, toBase64Url } from '../../encoding/base64url.ts';
import { ByteReader, ByteWriter, toHex } from '../../encoding/bytes.ts';
import { DecodeError } from '../../encoding/decode-error.ts';

/**
 * How far a reader has read each log. Clock values increase within a log, so one value is enough: all messages with
 * this value or a lower value have been read.
 */
export interface Watermarks {
  /** The clock value up to which each log was read, by `logKey` of its origin. */
  readonly clocks: ReadonlyMap<string, bigint>;
  /** The clock value up to which the logs that are not in `clocks` were read. */
  readonly others: bigint;
  /**
   * True if messages before the cursor's position are unread, or messages after that position are read. Then only
   * `clocks` apply, not the position.
   */
  readonly detached: boolean;
}

/**
 * Logs in one cursor, 14 bytes each. A page repeats them for every message, and a cursor must fit into a URL. If there
 * are more logs, the logs with the lowest clock values are merged: all these logs are treated as read up to the highest
 * of their values.
 */
export const maxWatermarks = 100;

/**
 * Origins are hashes, so a prefix is enough: a million origins have different prefixes of this length with a
 * probability of 99.8 %.
 */
const keyBytes = 6;
const headerBytes = 1 + 8;
const recordBytes = keyBytes + 8;
const attachedKind = 1;
const detachedKind = 2;
const maxBytes = headerBytes + maxWatermarks * recordBytes;
/** Characters of the longest watermarks. */
export const maxWatermarksLength = Math.ceil((maxBytes * 8) / 6);
const writer = new ByteWriter(maxBytes, maxBytes);

/** Returns the key of an origin in `clocks`: the start of its hash. */
export function logKey(origin: string): string {
  return origin.slice(0, 2 * keyBytes);
}

/**
 * Returns the text that follows the position in a cursor: `kind u8 · others u64 · (origin 6 · clock u64) × logs`,
 * sorted by origin, in base64url. Equal watermarks give equal texts.
 */
export function encodeWatermarks({ clocks, others, detached }: Watermarks): string {
  const logs = [...clocks];
  let rest = others;
  if (logs.length > maxWatermarks) {
    logs.sort(([, a], [, b]) => (a < b ? 1 : -1));
    const [[, highest] = ['', 0n]] = logs.splice(maxWatermarks);
    if (highest > rest) rest = highest;
  }
  writer.reset();
  writer.u8(detached ? detachedKind : attachedKind);
  writer.u64(rest);
  for (const [key, clock] of logs.sort(([a], [b]) => (a < b ? -1 : 1))) {
    writer.hex(key);
    writer.u64(clock);
  }
  return toBase64Url(writer.finish());
}

/** Decodes watermarks. Returns `undefined` for anything that `encodeWatermarks` does not return. */
export function decodeWatermarks(text: string): Watermarks | undefined {
  const bytes = fromBase64Url(text);
  if (bytes === undefined || bytes.length > maxBytes) return undefined;
  try {
    const reader = new ByteReader(bytes);
    const kind = reader.u8();
    const others = reader.u64();
    const clocks = new Map<string, bigint>();
    let previous = '';
    while (reader.remaining > 0) {
      const key = toHex(reader.bytes(keyBytes));
      if (key <= previous) return undefined;
      clocks.set(key, reader.u64());
      previous = key;
    }
    if (kind !== attachedKind && kind !== detachedKind) return undefined;
    return { clocks, others, detached: kind === detachedKind };
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}
