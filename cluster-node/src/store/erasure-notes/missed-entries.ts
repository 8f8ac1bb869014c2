/**
 * Records that this node has received some entries only as hashes, or inside a pruned range. If those entries are old
 * enough, they may have been erasures or deletions of keys, and this node may still show the messages that they
 * removed.
 *
 * ```
 * "pruning missed"     →  the time of the oldest such entry in milliseconds, u48; 0 for a pruned range or a repair
 * "pruning comparing"     the comparison with other nodes has begun; entries that are missed from now on need another
 * ```
 */

import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import { isPrunedRange, type Segment, segmentFirstHlc } from '../../log/segment.ts';
import type { Batch } from '../batch.ts';
import type { KeyValueReader } from '../key-value.ts';
import { hasEverPruned } from './kept-since.ts';
import { decodeNote, encodeNote, noteKey } from './pruning-notes.ts';
import { markUnverified } from './unconfirmed-entries.ts';

const missedKey = noteKey('missed');
const comparingKey = noteKey('comparing');

/**
 * Call this for a received segment with erased entries. These entries may be missed erasures, or messages erased by
 * mistake.
 */
export function noteMissed(batch: Batch, segment: Segment): void {
  noteMissedAt(batch, isPrunedRange(segment) ? 0 : hlcMs(segmentFirstHlc(segment)));
  markUnverified(batch, segment);
}

/** A comparison skips corrupted entries, so their repair calls for another comparison. */
export function noteRepaired(batch: Batch): void {
  if (hasEverPruned(batch)) noteMissedAt(batch, 0);
}

function noteMissedAt(batch: Batch, timeMs: number): void {
  const note = batch.get('meta', missedKey);
  if (note === undefined || timeMs < decodeNote(note)) batch.put('meta', missedKey, encodeNote(timeMs));
}

/** Whether this node may be missing the effect of an entry that was written at `untilMs` or before. */
export function hasMissed(reader: KeyValueReader, untilMs: number): boolean {
  const note = reader.get('meta', missedKey);
  return (note !== undefined && decodeNote(note) <= untilMs) || reader.get('meta', comparingKey) !== undefined;
}

/** Whether this node has missed entries that no comparison has begun to cover. */
export function hasNewMisses(reader: KeyValueReader): boolean {
  return reader.get('meta', missedKey) !== undefined;
}

/** Forgets the missed entries if all of them were written after `sinceMs`. Returns whether it did. */
export function forgetMissedSince(batch: Batch, sinceMs: number): boolean {
  if (hasMissed(batch, sinceMs)) return false;
  batch.delete('meta', missedKey);
  return true;
}

export function beginComparison(batch: Batch): void {
  batch.delete('meta', missedKey);
  batch.put('meta', comparingKey, new Uint8Array(0));
}

export function endComparison(batch: Batch): void {
  batch.delete('meta', comparingKey);
}
