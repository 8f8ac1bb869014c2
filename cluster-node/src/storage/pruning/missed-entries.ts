/**
 * Notes that this node has received entries only as erased or pruned. If they are old enough, they may have been
 * erasures or ends of keys, and this node may still show what those removed.
 *
 * ```
 * "pruning missed"     →  the time of the oldest such entry in milliseconds, u48; 0 for a gap
 * "pruning comparing"     the comparison with other nodes has begun; entries that are missed from now on need another
 * ```
 */

import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import { isGap, type Segment, segmentFirstHlc } from '../../replication/wire/segment.ts';
import type { Batch } from '../store/batch.ts';
import type { KeyValueReader } from '../store/key-value.ts';
import { decodeNote, encodeNote, noteKey } from './notes.ts';

const missedKey = noteKey('missed');
const comparingKey = noteKey('comparing');

export function noteMissed(batch: Batch, segment: Segment): void {
  const timeMs = isGap(segment) ? 0 : hlcMs(segmentFirstHlc(segment));
  if (timeMs < oldestMissedMs(batch)) batch.put('meta', missedKey, encodeNote(timeMs));
}

/** Infinite if nothing was missed. */
export function oldestMissedMs(reader: KeyValueReader): number {
  const note = reader.get('meta', missedKey);
  return note === undefined ? Number.POSITIVE_INFINITY : decodeNote(note);
}

/** Whether this node has seen the effect of every entry up to `horizonMs`, which is at least 0. */
export function isReconciled(reader: KeyValueReader, horizonMs: number): boolean {
  return oldestMissedMs(reader) > horizonMs && reader.get('meta', comparingKey) === undefined;
}

/** Forgets the missed entries if all of them are newer than `horizonMs`. */
export function forgetRecentlyMissed(batch: Batch, horizonMs: number): void {
  if (oldestMissedMs(batch) > horizonMs) batch.delete('meta', missedKey);
}

export function beginComparison(batch: Batch): void {
  batch.delete('meta', missedKey);
  batch.put('meta', comparingKey, new Uint8Array(0));
}

export function endComparison(batch: Batch): void {
  batch.delete('meta', comparingKey);
}
