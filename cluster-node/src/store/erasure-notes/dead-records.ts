/** Removes the records of pruned entries from the indexes of ids and of idempotency keys. */

import type { PrunedRange } from '../../log/segment.ts';
import { hashIn, locate } from '../../log/tiles.ts';
import type { Batch } from '../batch.ts';
import { type Indexes, indexNumbers, keysIndex, recentMessages } from '../indexes/indexes.ts';
import type { IndexedPosition } from '../indexes/position-record.ts';
import { readManifest } from '../indexes/run-manifest.ts';
import { recordsPerChunk } from '../indexes/run-search.ts';
import { continueFullMerge, isInFullMerge, startFullMerge } from '../indexes/sorted-runs.ts';
import { spentKeyAt } from '../indexes/spent-keys.ts';
import type { KeyValueReader } from '../key-value.ts';
import { ordinalKey, tileKey } from '../keys.ts';
import { prunedRangeAt } from '../stored-log.ts';
import { decodeNote, encodeNote, noteKey } from './pruning-notes.ts';

/** The key of a note with the number of entries that were pruned since the last full merge began. */
const deadKey = noteKey('dead');
/**
 * A full merge reads all records of the indexes, so it waits until this share of the records belongs to pruned entries.
 */
const deadShare = 0.5;

export function countDeadRecords(batch: Batch, entries: number): void {
  batch.put('meta', deadKey, encodeNote(decodeNote(batch.get('meta', deadKey)) + entries));
}

/**
 * Works on a full merge for some milliseconds, if a merge is due. Returns whether it did any work. Throws
 * `DataCorruption`.
 */
export function dropDeadRecords(batch: Batch, indexes: Indexes): boolean {
  const unfinished = indexNumbers.find((index) => isInFullMerge(batch, index));
  if (unfinished !== undefined) {
    const isUnpruned = isUnprunedIn(batch);
    const isNeeded = (position: IndexedPosition): boolean =>
      isUnpruned(position) || (unfinished === keysIndex && isSpent(batch, position));
    continueFullMerge(batch, unfinished, recentMessages, isNeeded);
    // The merge has ended, and has replaced the runs. Only a flush brings the Bloom filters in memory up to date.
    if (!isInFullMerge(batch, unfinished)) indexes.flush(batch);
    return true;
  }
  if (!isDue(batch)) return false;
  indexes.flush(batch);
  for (const index of indexNumbers) startFullMerge(batch, index);
  batch.delete('meta', deadKey);
  return true;
}

/**
 * An entry can be pruned while its idempotency key is still spent. Only the index leads to the note of that key, so the
 * index record must stay.
 */
function isSpent(reader: KeyValueReader, { ordinal, seq }: IndexedPosition): boolean {
  const origin = reader.get('origins', ordinalKey(ordinal))?.toHex();
  return origin !== undefined && spentKeyAt(reader, origin, seq) !== undefined;
}

function isDue(reader: KeyValueReader): boolean {
  const chunksOf = (index: number): number =>
    readManifest(reader, index).runs.reduce((sum, { first, end }) => sum + end - first, 0);
  const records = Math.max(...indexNumbers.map(chunksOf)) * recordsPerChunk;
  return records > 0 && decodeNote(reader.get('meta', deadKey)) >= deadShare * records;
}

/**
 * Returns a function that tells whether an entry is not pruned. It remembers pruned ranges, so it is valid only while
 * the data of `reader` does not change. An entry whose position cannot be read is treated as not pruned.
 */
function isUnprunedIn(reader: KeyValueReader): (position: IndexedPosition) => boolean {
  const lastPrunedRanges = new Map<number, PrunedRange>();
  return ({ ordinal, seq }) => {
    const last = lastPrunedRanges.get(ordinal);
    if (last !== undefined && seq >= last.firstSeq && seq < last.head.size) return false;
    const origin = last?.origin ?? reader.get('origins', ordinalKey(ordinal))?.toHex();
    if (origin === undefined) return true;
    // The leaf of a retained message is quicker to read than its segment.
    const { tile, offset } = locate(0, seq);
    if (hashIn(reader.get('tiles', tileKey(origin, 0, tile)), offset) !== undefined) return true;
    const prunedRange = prunedRangeAt(reader, origin, seq);
    if (prunedRange !== undefined) lastPrunedRanges.set(ordinal, prunedRange);
    return prunedRange === undefined;
  };
}
