import { segmentFirstHlc } from '../../replication/wire/segment.ts';
import { unlessDamaged } from '../store/damage.ts';
import type { KeyValueReader } from '../store/key-value.ts';
import { segmentAt } from '../store/stored-log.ts';
import type { TopicPlace } from './postings.ts';
import type { ReadProgress } from './read-progress.ts';
import type { LogEnd, StoredHeads } from './stored-heads.ts';

/**
 * A position after which everything lies that the reader has not read, in any topic. It is the reader's own position or, if
 * a log was behind then, the position before that log's first unread entry.
 */
export function unreadFrom(
  reader: KeyValueReader,
  heads: Pick<StoredHeads, 'after'>,
  progress: ReadProgress,
): TopicPlace {
  // Two logs can have entries with the same clock value, of which only one has been read.
  let from = progress.furthest - 1n;
  const { least } = progress;
  if (least >= from) return before(from);
  for (const head of heads.after(least)) {
    const read = progress.clockOf(head.origin);
    if (head.hlc <= read || read >= from) continue;
    const next = firstClockAfter(reader, head, read) - 1n;
    if (next < from) from = next;
  }
  return before(from);
}

function before(hlc: bigint): TopicPlace {
  return { hlc, origin: 'f'.repeat(32), seq: 2 ** 48 };
}

/**
 * Clock value of the first entry after `read` in the log that ends with `head`. The log must have one. Searches backward
 * from its end in growing steps, because the unread part is usually short.
 */
function firstClockAfter(reader: KeyValueReader, { origin, size, hlc }: LogEnd, read: bigint): bigint {
  // Entries before `low` have been read, and those from `high` on have not. `first` is the clock value at `high`.
  let [low, high, first] = [0, size, hlc];
  for (let step = 1; low < high; step *= 2) {
    const seq = low === 0 ? Math.max(0, high - step) : Math.floor((low + high) / 2);
    const segment = unlessDamaged(() => segmentAt(reader, origin, seq));
    // If the log cannot be read now, the search in the topic starts earlier than necessary.
    if (segment === undefined) return read + 1n;
    const firstHlc = segmentFirstHlc(segment);
    if (firstHlc > read) [high, first] = [segment.firstSeq, firstHlc];
    else if (segment.head.hlc > read) return read + 1n;
    else low = segment.head.size;
  }
  return first;
}
