/**
 * The time since which this node has kept all records of erasures and of deleted keys. A node that has missed only
 * later entries need not compare its messages. The time is stored and only grows, so it holds even if a clock was
 * wrong.
 */
import type { KeyValueReader } from '../key-value.ts';
import type { LogStore } from '../log-store.ts';
import { mayHavePrunedRanges } from '../schema.ts';
import { decodeNote, encodeNote, noteKey } from './pruning-notes.ts';

const key = noteKey('kept since');

export function keptSinceMs(reader: KeyValueReader): number {
  return decodeNote(reader.get('meta', key));
}

/** Whether pruning has ever been on at this node, or at a node whose pruned ranges this node has copied. */
export function hasEverPruned(reader: KeyValueReader): boolean {
  return keptSinceMs(reader) > 0 || mayHavePrunedRanges(reader);
}

/**
 * Advances the stored time, and returns it. Entries from before `nowMs - periodMs` are due for pruning, so the stored
 * time must be later than that. To write seldom, the stored time is set half a period later, and is set again when less
 * than a quarter of a period is left.
 */
export async function advanceKeptSince(
  store: Pick<LogStore, 'flushed' | 'maintain'>,
  nowMs: number,
  periodMs: number,
): Promise<number> {
  const dueMs = nowMs - periodMs;
  if (keptSinceMs(store.flushed) < dueMs + periodMs / 4) {
    await store.maintain((batch) => batch.put('meta', key, encodeNote(Math.ceil(dueMs + periodMs / 2))));
  }
  return keptSinceMs(store.flushed);
}
