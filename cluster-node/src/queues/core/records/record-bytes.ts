/**
 * The records of the work queues as bodies of entries:
 *
 * ```
 * 0xff · version u8 = 1 · kind u8
 * 1 claim       slot u8 · epoch u48 · origin 16 · boot epoch u48
 * 2 release     the claim in favour of which the owner stopped, as in 1 · if leases are unknown: lease u48 ms · vector
 * 3 define      group · token · rules; only read, from logs of releases up to 0.6.0
 * 4 settle      group · replay token · ranges
 * 5 retry       group · replay token · failures
 * 6 hold        group · replay token · holds
 * 7 checkpoint  group · vector
 * 8 replay      group · replay token · ranges
 * 9 change      group · token · has ended u8
 * 10 accounted  a claim, as in 1
 * 11 call       group · id 8 · u16 × (origin 16 · seq u48 · token)
 * 12 refusals   time in ms since 1970 u48 · u16 × (author 6 · call 12)
 * 13 define     group · token · rules as JSON, up to the end; see named-rules.ts
 * 14 finish     group · ranges
 *
 * group     u8 length + ASCII                     token    epoch u48 · counter u48
 * rules     flags u8 (1: ordered, 2: paused) · attempts u16 · in flight u16 · topics u16 × (u8 length + ASCII);
 *           see store/old-formats/rules-in-topics.ts
 * ranges    u16 × (origin 16 · u16 × (from u48 · end u48))
 * failures  u16 × (origin 16 · seq u48 · run in ms since 1970 u48 · attempts u16
 *           · next attempt in ms since 1970 u48 · reason u16 length + UTF-8)
 * holds     u16 × (origin 16 · seq u48 · run u48 · token · attempt u16 · held for u48 ms · lease u48 ms)
 * vector    u16 × (origin 16 · size u48)
 * ```
 *
 * Nodes ignore kinds that they do not know.
 */
import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { ByteReader, ByteWriter, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { entryLimits } from '@grapevine/shared/log/entry.ts';
import { recordMark } from '@grapevine/shared/log/internal-topics.ts';
import { unlessMalformed } from '../../../log/unless-malformed.ts';
import { readOrigin } from '../../../network/wire/fields.ts';
import { fromStoredRules, type StoredRules } from '../../../store/old-formats/rules-in-topics.ts';
import type { Range } from '../collections/range-set.ts';
import { parseRules } from './named-rules.ts';
import type {
  ChangeMark,
  Claim,
  Delivered,
  Failure,
  GroupRecord,
  Hold,
  LogRanges,
  QueueRecord,
  RefusalsRecord,
  Release,
  Token,
} from './records.ts';

const version = 1;
const kinds = [
  'claim',
  'release',
  'define',
  'settle',
  'retry',
  'hold',
  'checkpoint',
  'replay',
  'change',
  'accounted',
  'call',
  'refusals',
  'named define',
  'finish',
] as const;

const callBytes = 8;
/**
 * The lengths in bytes of the two digests in a `RefusedCall`. With 96 bits, no call is ever mistaken for another call.
 * The author's digest can be shorter, because it serves only to count the refusals per author.
 */
export const refusalBytes = { author: 6, call: 12 } as const;
/**
 * Ranges, failures, holds or refusals in one entry. With the longest reasons, 256 failures take 215 KB, which fits into
 * any node's segments.
 */
const maxItems = 256;

/**
 * Returns the bodies of one entry or several, which together say the same as the record. They have to be written in
 * this order.
 */
export function encodeRecord(record: QueueRecord): Uint8Array[] {
  return partsOf(record).map(encodeOne);
}

/** Returns the record in the body of an entry; undefined if the body is no record that this release knows. */
export function decodeRecord(body: Uint8Array): QueueRecord | undefined {
  if (body[0] !== recordMark || body[1] !== version) return undefined;
  const reader = new ByteReader(body.subarray(2));
  return unlessMalformed(() => {
    const record = readRecord(reader);
    reader.end();
    return record;
  });
}

// One writer is enough for all calls, because encoding is synchronous.
const writer = new ByteWriter(entryLimits.body);

function encodeOne(record: QueueRecord): Uint8Array {
  writer.reset();
  writer.u8(recordMark);
  writer.u8(version);
  writer.u8(kinds.indexOf(record.kind === 'define' ? 'named define' : record.kind) + 1);
  if (record.kind === 'claim' || record.kind === 'accounted') writeClaim(writer, record.claim);
  else if (record.kind === 'release') writeRelease(writer, record);
  else if (record.kind === 'refusals') writeRefusals(writer, record);
  else writeGroupRecord(writer, record);
  return writer.finishPooled();
}

function writeGroupRecord(writer: ByteWriter, record: GroupRecord | ChangeMark): void {
  writer.text8(record.group);
  switch (record.kind) {
    case 'change':
      writeToken(writer, record.token);
      writer.u8(Number(record.hasEnded));
      break;
    case 'call':
      writer.hex(record.call);
      writeDeliveries(writer, record.deliveries);
      break;
    case 'define':
      writeToken(writer, record.token);
      writer.bytes(new TextEncoder().encode(JSON.stringify(record.rules)));
      break;
    case 'settle':
      writeToken(writer, record.replay);
      writeRanges(writer, record.settled);
      break;
    case 'finish':
      writeRanges(writer, record.finished);
      break;
    case 'retry':
      writeToken(writer, record.replay);
      writeFailures(writer, record.failures);
      break;
    case 'hold':
      writeToken(writer, record.replay);
      writeHolds(writer, record.holds);
      break;
    case 'replay':
      writeToken(writer, record.token);
      writeRanges(writer, record.positions);
      break;
    case 'checkpoint':
      writeVector(writer, record.replaces);
  }
}

function readRecord(reader: ByteReader): QueueRecord | undefined {
  const kind = kinds[reader.u8() - 1];
  if (kind === undefined) return undefined;
  if (kind === 'claim' || kind === 'accounted') return { kind, claim: readClaim(reader) };
  if (kind === 'release') return readRelease(reader);
  if (kind === 'refusals') return readRefusals(reader);
  const group = reader.utf8(reader.u8());
  switch (kind) {
    case 'change':
      return { kind, group, token: readToken(reader), hasEnded: reader.u8() !== 0 };
    case 'call':
      return { kind, group, call: toHex(reader.bytes(callBytes)), deliveries: readDeliveries(reader) };
    case 'define':
      return { kind, group, token: readToken(reader), rules: fromStoredRules(readRules(reader)) };
    case 'named define':
      return { kind: 'define', group, token: readToken(reader), rules: parseRules(reader.utf8(reader.remaining)) };
    case 'settle':
      return { kind, group, replay: readToken(reader), settled: readRanges(reader) };
    case 'finish':
      return { kind, group, finished: readRanges(reader) };
    case 'retry':
      return { kind, group, replay: readToken(reader), failures: readFailures(reader) };
    case 'hold':
      return { kind, group, replay: readToken(reader), holds: readHolds(reader) };
    case 'replay':
      return { kind, group, token: readToken(reader), positions: readRanges(reader) };
    case 'checkpoint':
      return { kind, group, replaces: readVector(reader) };
  }
}

function writeClaim(writer: ByteWriter, { slot, epoch, origin, boot }: Claim): void {
  writer.u8(slot);
  writer.u48(epoch);
  writer.hex(origin);
  writer.u48(boot);
}

function readClaim(reader: ByteReader): Claim {
  return { slot: reader.u8(), epoch: reader.u48(), origin: readOrigin(reader), boot: reader.u48() };
}

function writeRelease(writer: ByteWriter, { to, unknown }: Release): void {
  writeClaim(writer, to);
  if (unknown === undefined) return;
  writer.u48(Math.ceil(unknown.leaseMs));
  writeVector(writer, unknown.messages);
}

function readRelease(reader: ByteReader): Release {
  const release = { kind: 'release', to: readClaim(reader) } as const;
  if (reader.remaining === 0) return release;
  return { ...release, unknown: { leaseMs: reader.u48(), messages: readVector(reader) } };
}

function writeRefusals(writer: ByteWriter, { atMs, refused }: RefusalsRecord): void {
  writer.u48(atMs);
  writeList(writer, refused, ({ author, call }) => writer.hex(author + call));
}

function readRefusals(reader: ByteReader): RefusalsRecord {
  const hex = (bytes: number): string => toHex(reader.bytes(bytes));
  const atMs = reader.u48();
  const refused = readList(reader, () => ({ author: hex(refusalBytes.author), call: hex(refusalBytes.call) }));
  return { kind: 'refusals', atMs, refused };
}

const flags = { ordered: 1, paused: 2 } as const;

function readRules(reader: ByteReader): StoredRules {
  const flag = reader.u8();
  return {
    isOrdered: (flag & flags.ordered) !== 0,
    isPaused: (flag & flags.paused) !== 0,
    maxAttempts: reader.u16(),
    maxInFlight: reader.u16(),
    topics: readList(reader, () => reader.utf8(reader.u8())),
  };
}

function writeRanges(writer: ByteWriter, logs: readonly LogRanges[]): void {
  writeList(writer, logs, ({ origin, ranges }) => {
    writer.hex(origin);
    writeList(writer, ranges, ([from, end]) => {
      writer.u48(from);
      writer.u48(end);
    });
  });
}

function readRanges(reader: ByteReader): LogRanges[] {
  return readList(reader, () => {
    const origin = readOrigin(reader);
    return { origin, ranges: readList(reader, (): Range => [reader.u48(), reader.u48()]) };
  });
}

function writeFailures(writer: ByteWriter, failures: readonly Failure[]): void {
  writeList(writer, failures, ({ origin, seq, runMs, attempts, retryAtMs, reason }) => {
    writePosition(writer, origin, seq);
    writer.u48(runMs);
    writer.u16(attempts);
    writer.u48(retryAtMs);
    writer.text16(reason);
  });
}

function readFailures(reader: ByteReader): Failure[] {
  return readList(reader, () => ({
    origin: readOrigin(reader),
    seq: reader.u48(),
    runMs: reader.u48(),
    attempts: reader.u16(),
    retryAtMs: reader.u48(),
    reason: reader.utf8(reader.u16()),
  }));
}

function writeHolds(writer: ByteWriter, holds: readonly Hold[]): void {
  writeList(writer, holds, ({ origin, seq, runMs, token, attempt, heldMs, leaseMs }) => {
    writePosition(writer, origin, seq);
    writer.u48(runMs);
    writeToken(writer, token);
    writer.u16(attempt);
    writer.u48(Math.ceil(heldMs));
    writer.u48(Math.ceil(leaseMs));
  });
}

function readHolds(reader: ByteReader): Hold[] {
  return readList(reader, () => ({
    origin: readOrigin(reader),
    seq: reader.u48(),
    runMs: reader.u48(),
    token: readToken(reader),
    attempt: reader.u16(),
    heldMs: reader.u48(),
    leaseMs: reader.u48(),
  }));
}

function writeDeliveries(writer: ByteWriter, deliveries: readonly Delivered[]): void {
  writeList(writer, deliveries, ({ origin, seq, token }) => {
    writePosition(writer, origin, seq);
    writeToken(writer, token);
  });
}

function readDeliveries(reader: ByteReader): Delivered[] {
  return readList(reader, () => ({ origin: readOrigin(reader), seq: reader.u48(), token: readToken(reader) }));
}

function writeVector(writer: ByteWriter, vector: Vector): void {
  writeList(writer, [...vector], ([origin, size]) => writePosition(writer, origin, size));
}

function readVector(reader: ByteReader): Vector {
  return new Map(readList(reader, () => [readOrigin(reader), reader.u48()]));
}

function writeToken(writer: ByteWriter, { epoch, counter }: Token): void {
  writer.u48(epoch);
  writer.u48(counter);
}

function readToken(reader: ByteReader): Token {
  return { epoch: reader.u48(), counter: reader.u48() };
}

function writePosition(writer: ByteWriter, origin: string, seq: number): void {
  writer.hex(origin);
  writer.u48(seq);
}

function writeList<Item>(writer: ByteWriter, items: readonly Item[], write: (item: Item) => void): void {
  writer.u16(items.length);
  for (const item of items) write(item);
}

/** Items are read one by one, so a forged length cannot allocate more than the body contains. */
function readList<Item>(reader: ByteReader, read: () => Item): Item[] {
  const items: Item[] = [];
  for (let left = reader.u16(); left > 0; left--) items.push(read());
  return items;
}

function partsOf(record: QueueRecord): QueueRecord[] {
  switch (record.kind) {
    case 'settle':
      return rangeParts(record.settled).map((settled) => ({ ...record, settled }));
    case 'finish':
      return rangeParts(record.finished).map((finished) => ({ ...record, finished }));
    case 'retry':
      return chunksOf(record.failures).map((failures) => ({ ...record, failures }));
    case 'hold':
      return chunksOf(record.holds).map((holds) => ({ ...record, holds }));
    case 'replay':
      return rangeParts(record.positions).map((positions) => ({ ...record, positions }));
    case 'refusals':
      if (record.refused.length === 0) return [record];
      return chunksOf(record.refused).map((refused) => ({ ...record, refused }));
    default:
      return [record];
  }
}

function rangeParts(logs: readonly LogRanges[]): LogRanges[][] {
  if (logs.length === 1 && logs.every(({ ranges }) => ranges.length > 0 && ranges.length <= maxItems))
    return [[...logs]];
  const single = logs.flatMap(({ origin, ranges }) => ranges.map((range) => ({ origin, range })));
  return chunksOf(single).map((chunk) => {
    const byOrigin = Map.groupBy(chunk, ({ origin }) => origin);
    return Array.from(byOrigin, ([origin, some]) => ({ origin, ranges: some.map(({ range }) => range) }));
  });
}

function chunksOf<Item>(items: readonly Item[]): Item[][] {
  const chunks: Item[][] = [];
  for (let at = 0; at < items.length; at += maxItems) chunks.push(items.slice(at, at + maxItems));
  return chunks;
}
