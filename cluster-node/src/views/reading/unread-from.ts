import type { KeyValueReader } from '../../store/key-value.ts';
import type { OrderPosition } from '../postings.ts';
import type { StoredHeads } from '../stored-heads.ts';
import { firstEntryAfter } from './clock-search.ts';
import type { ReadProgress } from './read-progress.ts';

/**
 * Returns a position, valid for any topic, before which the reader has read everything. It is the reader's own position
 * or, if a log was incomplete at its last read, the position before that log's first unread entry.
 */
export function unreadFrom(
  reader: KeyValueReader,
  heads: Pick<StoredHeads, 'after'>,
  progress: ReadProgress,
): OrderPosition {
  // Two logs can have entries with the same clock value, of which only one has been read.
  let from = progress.furthest - 1n;
  const { least } = progress;
  if (least >= from) return before(from);
  for (const head of heads.after(least)) {
    const read = progress.clockOf(head.origin);
    if (head.hlc <= read || read >= from) continue;
    const unread = firstEntryAfter(reader, head, read);
    // If the log cannot be read now, the search in the topic starts earlier than necessary.
    const next = unread === undefined ? read : unread.hlc - 1n;
    if (next < from) from = next;
  }
  return before(from);
}

function before(hlc: bigint): OrderPosition {
  return { hlc, origin: 'f'.repeat(32), seq: 2 ** 48 };
}
