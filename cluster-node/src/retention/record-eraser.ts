import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import type { LocalEntry } from '../log/archived-record.ts';
import { entryIn } from '../store/stored-log.ts';
import { type OrderPosition, walkForward } from '../views/postings.ts';
import { DueEntries } from './due-entries.ts';
import type { Slice } from './slice.ts';
import { type Sweep, Sweeper, type SweeperParts } from './sweeper.ts';

/** A kind of internal record that becomes obsolete with time, such as the records of erasures. */
export interface ExpiringRecords extends Pick<Sweep<OrderPosition>, 'name' | 'everyMs'> {
  readonly topic: string;
  /** A record stays if this throws `DataCorruption`. */
  readonly isObsolete: (entry: LocalEntry, nowMs: number, slice: Slice) => boolean;
  /** Makes additional changes in the transaction that erases an obsolete record. */
  readonly beforeErasing?: (entry: LocalEntry, slice: Slice) => void;
  /** Records that are younger, in milliseconds, are not even read. The default is `keepMs`. */
  readonly minAgeMs?: number;
}

export interface RecordEraserParts extends SweeperParts {
  readonly records: ExpiringRecords;
}

/**
 * Records are kept this long, in milliseconds, for two reasons. By then, most of a segment's records are obsolete, so
 * the segment is rewritten only once. And a node that was away for a shorter time can fetch complete segments from any
 * node, not only from their author. If the grace period is shorter, a record that every member has is kept only for the
 * grace period.
 */
export const keepMs = 3_600_000;

/** Erases the obsolete records of an internal topic, because every start reads all remaining records. */
export class RecordEraser extends Sweeper<OrderPosition> {
  constructor(parts: RecordEraserParts) {
    const { name, everyMs } = parts.records;
    super(parts, { name, everyMs, step: (slice, after, nowMs) => eraseObsolete(parts, slice, after, nowMs) });
  }
}

function eraseObsolete(
  { records, grace }: RecordEraserParts,
  slice: Slice,
  after: OrderPosition | undefined,
  nowMs: number,
): OrderPosition | undefined {
  const { minAgeMs = keepMs } = records;
  const due = new DueEntries(slice);
  let next: OrderPosition | undefined;
  for (const message of walkForward(slice.batch, records.topic, after)) {
    const ageMs = nowMs - hlcMs(message.hlc);
    if (ageMs <= Math.min(minAgeMs, grace?.ms ?? minAgeMs)) break;
    const segment = due.segmentOf(message);
    slice.unlessCorrupted(() => {
      const mayGo = ageMs > minAgeMs || grace?.history.includes(message) === true;
      const entry = mayGo ? segment && entryIn(segment, message.seq) : undefined;
      if (entry === undefined || !records.isObsolete(entry, nowMs, slice)) return;
      records.beforeErasing?.(entry, slice);
      due.add(message);
    });
    if (!slice.isFull) continue;
    next = message;
    break;
  }
  due.erase();
  return next;
}
