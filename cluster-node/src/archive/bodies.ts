import { type CompleteEntry, isComplete, type StoredEntry } from '../views/stored-entry.ts';
import { archiveFailure } from './archive-failure.ts';

/** Returns messages with their bodies, wherever these are. */
export interface Bodies {
  /**
   * Returns the messages with their bodies, in the same order. Leaves out messages that were erased meanwhile. Throws
   * `ARCHIVE_UNAVAILABLE`, and `DataCorruption` if their positions in the log cannot be read. Without `onProgress`, the
   * call waits no longer for a slow archive than for an archive that does not respond; the fetch continues, so that a
   * later call can succeed.
   */
  complete(items: readonly StoredEntry[], onProgress?: () => void): Promise<CompleteEntry[]>;
  /**
   * Returns a message if its body is in memory or on disk. Otherwise starts to fetch it, so that a later call can
   * succeed.
   */
  ready(item: StoredEntry): CompleteEntry | undefined;
  /**
   * Fetches the segment with entry `seq`, so that the log can return it. Resolves to false if its bodies are not
   * archived.
   */
  fetchSegment(origin: string, seq: number): Promise<boolean>;
  /** The names of the first few objects of the archive that this node has found broken. */
  brokenObjects(): string[];
}

/** For nodes without an archive: all bodies are on disk. */
export const localBodies: Bodies = {
  complete: async (items) => items.map(requireBody),
  ready: requireBody,
  fetchSegment: async () => false,
  brokenObjects: () => [],
};

function requireBody(item: StoredEntry): CompleteEntry {
  if (isComplete(item)) return item;
  throw archiveFailure('this node has moved old messages to it, but its configuration names no archive');
}
