/**
 * Records that this node erases by a clock that no other member has confirmed:
 *
 * ```
 * "pruning unconfirmed clock"     no member has shown the same time since
 * ```
 *
 * The node marks its hash-only entries as unverified only once a member is back. Before that, no node could verify the
 * entries. For example, the only voter of two nodes would own no slots for as long as the other node is lost.
 */
import type { Batch } from '../batch.ts';
import type { KeyValueReader } from '../key-value.ts';
import { noteKey } from './pruning-notes.ts';
import { unconfirmedEntries, unverifiedEntries } from './unconfirmed-entries.ts';

const key = noteKey('unconfirmed clock');

export function hasUnconfirmedClock(reader: KeyValueReader): boolean {
  return reader.get('meta', key) !== undefined;
}

export function noteUnconfirmedClock(batch: Batch): void {
  unconfirmedEntries.addAll(batch);
  batch.put('meta', key, new Uint8Array(0));
}

/** Call this when a member has shown the same time. */
export function endUnconfirmedClock(batch: Batch): void {
  unverifiedEntries.addAll(batch);
  batch.delete('meta', key);
}
