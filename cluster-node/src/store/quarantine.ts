/**
 * The table `quarantine`: ranges of logs that were found corrupted. While a range is in quarantine, its segment is not
 * in the log, so it cannot be served. After the repair, the record is kept for a while, to show operators what went
 * wrong on a disk. A record that cannot be read is treated as missing: the scrub finds its range again.
 *
 * ```
 * key    origin 16 · firstSeq u48
 * value  endSeq u48 · foundMs u48 · repairedMs u48 (0: not yet) · reason u16 length + UTF-8 · the corrupted bytes
 * ```
 */
import { ByteReader, ByteWriter, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { originLength } from '@grapevine/shared/log/head.ts';
import { minSegmentBytes, segmentFirstSeq, segmentHeadSize } from '../log/segment.ts';
import type { Batch } from './batch.ts';
import { readStored, unlessCorrupted } from './corruption.ts';
import type { KeyRange, KeyValue, KeyValueReader } from './key-value.ts';
import { everything, seqKey, seqOfKey, seqsDownFrom, seqsFrom } from './keys.ts';

/** A range of a log, from `firstSeq` up to but excluding `endSeq`. */
export interface EntryRange {
  readonly origin: string;
  readonly firstSeq: number;
  readonly endSeq: number;
}

export function contains({ firstSeq, endSeq }: Omit<EntryRange, 'origin'>, seq: number): boolean {
  return seq >= firstSeq && seq < endSeq;
}

export interface Quarantined extends EntryRange {
  /** Wall clock in milliseconds. */
  readonly foundMs: number;
  /** Undefined while the range is corrupted. */
  readonly repairedMs: number | undefined;
  readonly reason: string;
  /**
   * The corrupted bytes, or their beginning. Empty if nothing was stored, or if the bytes of `maxKept` other ranges are
   * already kept.
   */
  readonly bytes: Uint8Array;
}

/** Bytes kept per range. Only segments with a single large message are longer. */
const maxKeptBytes = 64 * 1024;
/**
 * Limit for ranges whose bytes are kept, and for repaired ranges. The resulting 4 MiB are enough to understand what a
 * disk does.
 */
const maxKept = 64;
const maxReasonLength = 300;

/** The record of the range that starts at `firstSeq`, repaired or not. */
export function readQuarantined(reader: KeyValueReader, origin: string, firstSeq: number): Quarantined | undefined {
  const key = seqKey(origin, firstSeq);
  const value = reader.get('quarantine', key);
  return value === undefined ? undefined : decode([key, value]);
}

/** Whether entry `seq` is in quarantine now. */
export function isQuarantined(reader: KeyValueReader, origin: string, seq: number): boolean {
  return quarantinedAt(reader, origin, seq) !== undefined;
}

/** Whether any range is in quarantine now. */
export function hasQuarantine(reader: KeyValueReader): boolean {
  return listQuarantined(reader).some(({ repairedMs }) => repairedMs === undefined);
}

/** The range around entry `seq` that is in quarantine now. */
export function quarantinedAt(reader: KeyValueReader, origin: string, seq: number): EntryRange | undefined {
  for (const record of listQuarantined(reader, seqsDownFrom(origin, seq))) {
    if (record.repairedMs === undefined) return seq < record.endSeq ? record : undefined;
  }
  return undefined;
}

/** The start of the first range from entry `seq` on that is in quarantine now. */
export function nextQuarantined(reader: KeyValueReader, origin: string, seq: number): number | undefined {
  for (const { firstSeq, repairedMs } of listQuarantined(reader, seqsFrom(origin, seq))) {
    if (repairedMs === undefined) return firstSeq;
  }
  return undefined;
}

/** Every record, or the records in a key range, by origin and position. */
export function* listQuarantined(reader: KeyValueReader, range: KeyRange = everything): Generator<Quarantined> {
  for (const pair of reader.range('quarantine', range)) {
    const record = decode(pair);
    if (record !== undefined) yield record;
  }
}

/** Stores or updates the record of a range, and deletes old records beyond the limit. */
export function putQuarantined(batch: Batch, record: Quarantined): void {
  let withBytes = 0;
  let repaired: Quarantined[] = [];
  for (const other of listQuarantined(batch)) {
    if (other.origin === record.origin && other.firstSeq === record.firstSeq) continue;
    if (other.bytes.length > 0) withBytes += 1;
    if (other.repairedMs !== undefined) repaired.push(other);
  }
  repaired = repaired.sort((a, b) => (b.repairedMs ?? 0) - (a.repairedMs ?? 0));
  for (const { origin, firstSeq } of repaired.slice(maxKept - 1)) batch.delete('quarantine', seqKey(origin, firstSeq));
  const bytes = withBytes < maxKept ? record.bytes.subarray(0, maxKeptBytes) : new Uint8Array(0);
  batch.put('quarantine', seqKey(record.origin, record.firstSeq), encode({ ...record, bytes }));
}

/** Deletes the corrupted bytes that are kept of entry `seq`, because they may contain an erased text. */
export function forgetCorruptedBytes(batch: Batch, origin: string, seq: number): boolean {
  const records = Array.from(batch.range('quarantine', everything), (pair) => ({ key: pair[0], record: decode(pair) }));
  const holders = records.filter(({ record }) => record === undefined || mayHold(record, origin, seq));
  for (const { key, record } of holders) {
    const value = record && encode({ ...record, bytes: new Uint8Array(0) });
    batch.add({ table: 'quarantine', key: Uint8Array.from(key), value });
  }
  return holders.length > 0;
}

/** A segment whose key was corrupted can be kept under any position. Only its own header tells which entries it has. */
function mayHold(record: Quarantined, origin: string, seq: number): boolean {
  const { bytes } = record;
  if (record.origin === origin && contains(record, seq)) return bytes.length > 0;
  if (bytes.length < minSegmentBytes || toHex(bytes.subarray(1, 1 + originLength)) !== origin) return false;
  return contains({ firstSeq: segmentFirstSeq(bytes), endSeq: segmentHeadSize(bytes) }, seq);
}

function encode({ endSeq, foundMs, repairedMs = 0, reason, bytes }: Quarantined): Uint8Array {
  const text = new TextEncoder().encode(reason.slice(0, maxReasonLength));
  const writer = new ByteWriter(20 + text.length + bytes.length);
  writer.u48(endSeq);
  writer.u48(foundMs);
  writer.u48(repairedMs);
  writer.u16(text.length);
  writer.bytes(text);
  writer.bytes(bytes);
  return writer.finish();
}

function decode(pair: KeyValue): Quarantined | undefined {
  return unlessCorrupted(() => decodeOrThrow(pair));
}

function decodeOrThrow([key, value]: KeyValue): Quarantined {
  const origin = toHex(key.subarray(0, originLength));
  const firstSeq = seqOfKey(key);
  return readStored(`Quarantine of ${origin}/${firstSeq}`, () => {
    const reader = new ByteReader(value);
    const endSeq = reader.u48();
    const foundMs = reader.u48();
    const repairedMs = reader.u48();
    const reason = reader.utf8(reader.u16());
    return { origin, firstSeq, endSeq, foundMs, repairedMs: repairedMs || undefined, reason, bytes: reader.rest() };
  });
}
