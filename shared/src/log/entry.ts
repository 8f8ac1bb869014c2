/**
 * The canonical encoding of one message. Each entry has exactly one encoding, and the decoder rejects all others. So
 * the message id, which is the leaf hash of these bytes, identifies the content.
 *
 * ```
 * version u8 = 1 · flags u8 (1: has key, 2: has idempotency key) · origin 16 · seq u48 · hlc u64
 * topic     u8 length + ASCII            author  u16 length + UTF-8     content type  u8 length + UTF-8
 * headers   u8 count, then sorted by name, no name twice: name u8 length + ASCII, value u16 length + UTF-8
 * [key      u16 length + UTF-8]          [idempotency key  u8 length + UTF-8]
 * body      u32 length + bytes, to the end
 * ```
 */

import { ByteReader, ByteWriter, toHex, utf8Length } from '../encoding/bytes.ts';
import { DecodeError } from '../encoding/decode-error.ts';
import { GrapevineError } from '../errors/grapevine-error.ts';
import { longestTopicName, topicName, topicRule } from './topic-syntax.ts';

export interface Entry {
  /** The origin that accepted the message: 32 hexadecimal digits. */
  readonly origin: string;
  /** Sequence number in the origin's log, from 0, without gaps. */
  readonly seq: number;
  readonly hlc: bigint;
  readonly topic: string;
  readonly author: string;
  readonly contentType: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly key?: string | undefined;
  readonly idempotencyKey?: string | undefined;
  readonly body: Uint8Array;
}

/** An entry before it has its position in a log. */
type UnplacedEntry = Omit<Entry, 'origin' | 'seq' | 'hlc'>;

/** Limits of every field; lengths are in bytes of UTF-8. Optional fields are either absent or not empty. */
export const entryLimits = {
  topic: longestTopicName,
  author: 256,
  contentType: 128,
  /** Number of headers. */
  headers: 32,
  headerName: 64,
  headerValue: 1024,
  key: 256,
  idempotencyKey: 128,
  /**
   * The hard limit on disk and on the wire, above any configured limit. It limits how much memory a forged segment can
   * make a node allocate.
   */
  body: 1024 * 1024,
} as const;

const version = 1;
const originLength = 16;
const hasKey = 1;
const hasIdempotencyKey = 2;
export const headerName = /^[a-z0-9!#$%&'*+.^_`|~-]{1,64}$/;
const originPattern = /^[0-9a-f]{32}$/;

/** Length of the longest possible encoding in bytes: every field at its limit, with its length field. */
export const maxEntryBytes =
  1 +
  1 +
  originLength +
  6 +
  8 +
  (1 + entryLimits.topic) +
  (2 + entryLimits.author) +
  (1 + entryLimits.contentType) +
  1 +
  entryLimits.headers * (1 + entryLimits.headerName + 2 + entryLimits.headerValue) +
  (2 + entryLimits.key) +
  (1 + entryLimits.idempotencyKey) +
  (4 + entryLimits.body);

/** Upper bound for everything in an encoding except the body and the texts. */
const overheadBytes = 64;

/** Returns slightly more than the length of the encoding, without measuring the texts. */
export function estimatedBytes(entry: UnplacedEntry): number {
  let size = overheadBytes + entry.body.length + entry.topic.length + 3 * entry.author.length;
  for (const name in entry.headers) size += 4 + name.length + 3 * (entry.headers[name]?.length ?? 0);
  return size + 3 * ((entry.key?.length ?? 0) + (entry.idempotencyKey?.length ?? 0) + entry.contentType.length);
}

/**
 * Returns the canonical encoding of `entry`. For fields that the publisher sets, throws a `GrapevineError`
 * (`INVALID_TOPIC`, `PAYLOAD_TOO_LARGE`, `INVALID_ARGUMENT`) with the name of the field that is outside `entryLimits`.
 * Throws `RangeError` for an invalid origin, seq or hlc, which the node sets.
 */
export function encodeEntry(entry: Entry): Uint8Array {
  const writer = new ByteWriter(maxEntryBytes);
  writeEntry(writer, entry);
  return writer.finish();
}

/** Appends what `encodeEntry` returns to `writer`, and throws the same errors. */
export function writeEntry(writer: ByteWriter, entry: Entry): void {
  const label = labelBytes(entry);
  const headers = headersOf(entry);
  requireWithinLimits(entry, headers);
  writer.u8(version);
  writer.u8((entry.key === undefined ? 0 : hasKey) | (entry.idempotencyKey === undefined ? 0 : hasIdempotencyKey));
  writer.bytes(originBytes(entry.origin));
  writer.u48(entry.seq);
  writer.u64(entry.hlc);
  writer.bytes(label);
  writer.u8(headers.length);
  for (const [name, value] of headers) {
    writer.text8(name);
    writer.text16(value);
  }
  if (entry.key !== undefined) writer.text16(entry.key);
  if (entry.idempotencyKey !== undefined) writer.text8(entry.idempotencyKey);
  writer.u32(entry.body.length);
  writer.bytes(entry.body);
}

/** The fields that neighbouring entries mostly share. */
type Label = Pick<Entry, 'topic' | 'author' | 'contentType'>;
const labelWriter = new ByteWriter(maxEntryBytes);
/** Caches the last valid label. */
let lastLabel: (Label & { readonly bytes: Uint8Array }) | undefined;

/** Checks and encodes a label. Throws like `encodeEntry`. */
function labelBytes({ topic, author, contentType }: Label): Uint8Array {
  if (lastLabel?.topic === topic && lastLabel.author === author && lastLabel.contentType === contentType)
    return lastLabel.bytes;
  if (!topicName.test(topic)) {
    throw new GrapevineError('INVALID_TOPIC', `Expected a topic of ${topicRule}`);
  }
  const problem = textProblem(author, 1, entryLimits.author);
  if (problem !== undefined) {
    // The gateway limits a subject in characters, not in bytes. So a caller whose subject is too long for an author
    // gets this far, and can still read.
    throw invalid(`author: ${problem}. The author is the subject of the caller's token or API key.`);
  }
  requireText('contentType', contentType, 1, entryLimits.contentType);
  labelWriter.reset();
  labelWriter.text8(topic);
  labelWriter.text16(author);
  labelWriter.text8(contentType);
  lastLabel = { topic, author, contentType, bytes: labelWriter.finishPooled() };
  return lastLabel.bytes;
}

/** Caches the last encoded origin, because a node encodes almost only its own entries. */
let lastOrigin = { hex: '', bytes: new Uint8Array(0) };

function originBytes(hex: string): Uint8Array {
  if (hex !== lastOrigin.hex) {
    if (!originPattern.test(hex)) throw new RangeError(`Expected an origin of 32 digits, found ${hex}.`);
    lastOrigin = { hex, bytes: Uint8Array.fromHex(hex) };
  }
  return lastOrigin.bytes;
}

/**
 * Decodes an entry. Throws `DecodeError` for any bytes that `encodeEntry` does not produce. `body` is a view of
 * `bytes`: copy it before reusing the buffer.
 */
export function decodeEntry(bytes: Uint8Array): Entry {
  const reader = new ByteReader(bytes);
  const found = reader.u8();
  if (found !== version) throw new DecodeError(`Expected entry version ${version}, found ${found}.`);
  const flags = reader.u8();
  if (flags > (hasKey | hasIdempotencyKey)) throw new DecodeError(`Expected known flags, found ${flags}.`);
  const origin = repeated('origin', reader, originLength, toHex);
  const seq = reader.u48();
  const hlc = reader.u64();
  const topic = repeated('topic', reader, reader.u8(), readTopic);
  const author = repeated('author', reader, bounded('author', reader.u16(), 1, entryLimits.author), readUtf8);
  const contentLength = bounded('content type', reader.u8(), 1, entryLimits.contentType);
  const contentType = repeated('contentType', reader, contentLength, readUtf8);
  const headers = readHeaders(reader);
  const key = (flags & hasKey) === 0 ? undefined : readText(reader, 'key', reader.u16(), entryLimits.key);
  const idempotencyKey =
    (flags & hasIdempotencyKey) === 0
      ? undefined
      : readText(reader, 'idempotency key', reader.u8(), entryLimits.idempotencyKey);
  const body = reader.bytes(bounded('body', reader.u32(), 0, entryLimits.body));
  reader.end();
  const entry = { origin, seq, hlc, topic, author, contentType, headers, body };
  if (key === undefined && idempotencyKey === undefined) return entry;
  return { ...entry, ...(key && { key }), ...(idempotencyKey && { idempotencyKey }) };
}

type RepeatedField = 'origin' | 'topic' | 'author' | 'contentType';
interface DecodedText {
  readonly bytes: Uint8Array;
  readonly text: string;
}
/** The initial value in `lastDecoded`. Its bytes are longer than any field, so they equal no field. */
const nothing: DecodedText = { bytes: new Uint8Array(2 ** 10), text: '' };
/**
 * The last value of fields that neighbouring entries mostly share: comparing the bytes takes a tenth of the time of
 * decoding them.
 */
const lastDecoded: Record<RepeatedField, DecodedText> = {
  origin: nothing,
  topic: nothing,
  author: nothing,
  contentType: nothing,
};

function repeated(
  field: RepeatedField,
  reader: ByteReader,
  length: number,
  decode: (bytes: Uint8Array) => string,
): string {
  const last = lastDecoded[field];
  if (length === last.bytes.length && reader.skip(last.bytes)) return last.text;
  const bytes = reader.bytes(length);
  const text = decode(bytes);
  // A view would keep the whole segment in memory.
  lastDecoded[field] = { bytes: new Uint8Array(bytes), text };
  return text;
}

/** Whether the encoded entry `bytes` has a key. Much faster than decoding it. */
export function isKeyed(bytes: Uint8Array): boolean {
  return ((bytes[1] ?? 0) & hasKey) !== 0;
}

type Header = readonly [name: string, value: string];

const noHeaders: readonly Header[] = [];

/** Sorted by name. Most entries have no headers, and then nothing is allocated. */
function headersOf({ headers }: Pick<Entry, 'headers'>): readonly Header[] {
  for (const _ in headers) return Object.entries(headers).sort(byName);
  return noHeaders;
}

/** Names are ASCII, so JavaScript's string order is the order of their bytes. */
function byName([a]: Header, [b]: Header): number {
  return a < b ? -1 : 1;
}

/** Checks the fields that the publisher sets, and throws like `encodeEntry`. */
export function requirePublishable(entry: UnplacedEntry): void {
  labelBytes(entry);
  requireWithinLimits(entry, headersOf(entry));
}

/** Checks the fields that `labelBytes` does not, and throws like `encodeEntry`. */
function requireWithinLimits(entry: UnplacedEntry, headers: readonly Header[]): void {
  if (headers.length > entryLimits.headers) {
    throw invalid(`headers: found ${headers.length}, expected at most ${entryLimits.headers}.`);
  }
  for (const [name, value] of headers) {
    if (!headerName.test(name)) {
      throw invalid('headers: expected names that are lower-case HTTP tokens of 1 to 64 characters.');
    }
    requireText(`headers.${name}`, value, 0, entryLimits.headerValue);
  }
  if (entry.key !== undefined) requireText('key', entry.key, 1, entryLimits.key);
  if (entry.idempotencyKey !== undefined) {
    requireText('idempotencyKey', entry.idempotencyKey, 1, entryLimits.idempotencyKey);
  }
  if (entry.body.length > entryLimits.body) {
    throw new GrapevineError(
      'PAYLOAD_TOO_LARGE',
      `body: found ${entry.body.length} bytes, expected at most ${entryLimits.body}.`,
    );
  }
}

function requireText(field: string, text: string, min: number, max: number): void {
  const problem = textProblem(text, min, max);
  if (problem !== undefined) throw invalid(`${field}: ${problem}.`);
}

/**
 * Returns why `text` cannot be stored in a field of `min` to `max` bytes of UTF-8; undefined if the text can be stored.
 */
export function textProblem(text: string, min: number, max: number): string | undefined {
  // A lone surrogate would be encoded as U+FFFD, so the text would change.
  if (!text.isWellFormed()) return 'expected well-formed Unicode, found a lone surrogate';
  // One UTF-16 unit takes at most three bytes, so short texts need not be measured.
  const length = text.length * 3 <= max ? text.length : utf8Length(text);
  return length < min || length > max ? `found ${length} bytes of UTF-8, expected ${min} to ${max}` : undefined;
}

function invalid(message: string): GrapevineError {
  return new GrapevineError('INVALID_ARGUMENT', message);
}

function readUtf8(bytes: Uint8Array): string {
  return new ByteReader(bytes).utf8(bytes.length);
}

function readTopic(bytes: Uint8Array): string {
  const topic = readUtf8(bytes);
  if (!topicName.test(topic)) throw new DecodeError(`Expected a topic of ${topicRule}`);
  return topic;
}

function readHeaders(reader: ByteReader): Record<string, string> {
  const count = bounded('number of headers', reader.u8(), 0, entryLimits.headers);
  if (count === 0) return {};
  const headers: Header[] = [];
  let previous = '';
  for (let i = 0; i < count; i++) {
    const name = reader.utf8(reader.u8());
    if (!headerName.test(name)) throw new DecodeError('Expected a header name that is a lower-case token.');
    if (name <= previous) throw new DecodeError('Expected headers sorted by name, each name once.');
    headers.push([name, reader.utf8(bounded('header value', reader.u16(), 0, entryLimits.headerValue))]);
    previous = name;
  }
  // `fromEntries` defines properties, so even a header named __proto__ is stored as a header.
  return Object.fromEntries(headers);
}

function readText(reader: ByteReader, field: string, length: number, max: number): string {
  return reader.utf8(bounded(field, length, 1, max));
}

function bounded(field: string, length: number, min: number, max: number): number {
  if (length < min || length > max)
    throw new DecodeError(`${field}: found length ${length}, expected ${min} to ${max}.`);
  return length;
}
