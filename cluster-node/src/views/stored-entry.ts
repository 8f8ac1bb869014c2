import type { Entry } from '@grapevine/shared/log/entry.ts';
import type { LocalEntry } from '../log/archived-record.ts';

/** An entry with its id, which is the leaf hash in hex. */
export interface StoredEntry {
  readonly id: string;
  readonly entry: LocalEntry;
}

/** A stored entry with its body. */
export interface CompleteEntry extends StoredEntry {
  readonly entry: Entry;
}

/**
 * Returns an entry by its position and the start of its segment; undefined if it has been erased. Throws
 * `DataCorruption`.
 */
export type EntryReader = (origin: string, firstSeq: number, seq: number) => LocalEntry | undefined;

export function isComplete(item: StoredEntry): item is CompleteEntry {
  return item.entry.body !== undefined;
}
