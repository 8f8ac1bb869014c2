/**
 * A horizon is the size of a log after the last entry that readers can no longer get. A reader whose token ends before
 * the horizon may have missed something. Horizons are in the table `meta`, one for each of `historyKinds`:
 *
 * ```
 * "horizon " · origin 16 · bucket u8  →  messages u48 · states u48 · erasures u48 · CRC-32
 * ```
 *
 * One record per topic would grow with history. So topics share buckets by their names up to the first slash, which
 * usually decides their retention too. A log has at most 256 records.
 */
import { crc32 } from 'node:zlib';
import { type HistoryKind, historyKinds } from '@grapevine/shared/contracts/positions/expired-history.ts';
import { fromHex } from '@grapevine/shared/encoding/bytes.ts';
import type { TopicAccess } from '@grapevine/shared/identity/topic-access.ts';
import { isInternalTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { LocalEntry } from '../../log/archived-record.ts';
import type { Segment } from '../../log/segment.ts';
import type { Batch } from '../../store/batch.ts';
import { hasRemains } from '../../store/erasure-notes/remains.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import { metaKey, successor } from '../../store/keys.ts';
import type { LogEnd } from '../stored-heads.ts';
import { isNewestOfKey } from '../topic-state.ts';
import { erasedBy } from './requested-erasures.ts';

const prefix = metaKey('horizon ');
const topicBuckets = 254;
/** The bucket of entries whose topics this node does not know. Its horizons apply to every reader. */
const unknownBucket = 254;
/** This bucket has the highest horizons of all other buckets, so that a reader who is up to date costs one lookup. */
const anyBucket = 255;
const sizeBytes = 6;
const recordBytes = historyKinds.length * sizeBytes;

/**
 * Raises the horizons for a visible entry that is being erased. Call it while the state of the entry's topic still
 * includes the entry.
 */
export function noteExpired(batch: Batch, entry: LocalEntry): void {
  const { topic, origin, seq, key, body } = entry;
  const end = { origin, size: seq + 1 };
  for (const erased of erasedBy(entry)) raise(batch, end, bucketOf(erased.topic), ['erasures']);
  if (isInternalTopic(topic)) return;
  const endsKey = key !== undefined && body?.length === 0;
  // No reader misses a message that is erased on request, unless it deletes a key: the reader would keep that key.
  if (!endsKey && hasRemains(batch, origin, seq)) return;
  raise(batch, end, bucketOf(topic), isNewestOfKey(batch, entry) ? ['messages', 'states'] : ['messages']);
}

/**
 * Raises the horizons for a segment from another node. The segment's erased entries, or the entries of a pruned range,
 * could have been in any topic.
 */
export function noteUnseen(batch: Batch, { origin, firstSeq, records, head }: Segment): void {
  const size = records.length === 0 ? head.size : firstSeq + records.findLastIndex(({ kind }) => kind === 'erased') + 1;
  if (size > firstSeq) raise(batch, { origin, size }, unknownBucket, historyKinds);
}

/**
 * Call this before the end of a log is cut off, and call the function that it returns with the remaining size. The
 * returned function restores the earlier horizons, because the removed entries have not expired. It limits the horizons
 * to the new size, or even the newest token would be treated as expired.
 */
export function keepHorizons(batch: Batch, origin: string): (size: number) => void {
  const range = { from: keyOf(origin, 0), to: successor(keyOf(origin, anyBucket)) };
  const before = [...batch.range('meta', range)];
  return (size) => {
    batch.deleteRange('meta', range);
    if (size === 0) return;
    for (const [key, record] of before) {
      batch.put('meta', key, record);
      update(batch, key, historyKinds, (horizon) => Math.min(horizon, size));
    }
  };
}

/** Whether a reader of `topics` that has read a log up to `read` may have missed something. */
export function isBehindHorizon(
  reader: KeyValueReader,
  read: Pick<LogEnd, 'origin' | 'size'>,
  kind: HistoryKind,
  topics: TopicAccess,
): boolean {
  const isBehind = (bucket: number): boolean =>
    read.size < readRecord(reader, keyOf(read.origin, bucket)).readUIntBE(offsetOf(kind), sizeBytes);
  if (!isBehind(anyBucket)) return false;
  const buckets = topics.ranges.map(({ start, isPrefix }) =>
    isPrefix && !start.includes('/') ? anyBucket : bucketOf(start),
  );
  return [unknownBucket, ...new Set(buckets)].some(isBehind);
}

function raise(
  batch: Batch,
  end: Pick<LogEnd, 'origin' | 'size'>,
  bucket: number,
  kinds: readonly HistoryKind[],
): void {
  for (const one of [bucket, anyBucket]) {
    update(batch, keyOf(end.origin, one), kinds, (horizon) => Math.max(horizon, end.size));
  }
}

function update(batch: Batch, key: Uint8Array, kinds: readonly HistoryKind[], next: (horizon: number) => number): void {
  const old = readRecord(batch, key);
  const record = Buffer.from(old);
  for (const at of kinds.map(offsetOf)) record.writeUIntBE(next(old.readUIntBE(at, sizeBytes)), at, sizeBytes);
  if (!record.equals(old)) batch.put('meta', key, withChecksum(record));
}

/**
 * A corrupted record is treated as absent: a horizon beyond the end of its log would make readers start again forever.
 */
function readRecord(reader: KeyValueReader, key: Uint8Array): Buffer {
  const stored = reader.get('meta', key);
  const record = stored && Buffer.from(stored.subarray(0, recordBytes));
  const isSound = stored !== undefined && record?.length === recordBytes && withChecksum(record).equals(stored);
  return isSound ? record : Buffer.alloc(recordBytes);
}

function withChecksum(record: Buffer): Buffer {
  const stored = Buffer.concat([record], recordBytes + 4);
  stored.writeUInt32BE(crc32(record), recordBytes);
  return stored;
}

function offsetOf(kind: HistoryKind): number {
  return historyKinds.indexOf(kind) * sizeBytes;
}

function bucketOf(topic: string): number {
  const [first = ''] = topic.split('/', 1);
  return crc32(first) % topicBuckets;
}

function keyOf(origin: string, bucket: number): Uint8Array {
  return Buffer.concat([prefix, fromHex(origin), Uint8Array.of(bucket)]);
}
