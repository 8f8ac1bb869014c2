import { setImmediate as eventLoopRound } from 'node:timers/promises';
import { plansTopic, queuesTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { LocalEntry } from '../../../log/archived-record.ts';
import { nodeTreeHash } from '../../../network/crypto/node-tree-hash.ts';
import type { KeyValueReader } from '../../../store/key-value.ts';
import { type OrderPosition, walkForward } from '../../../views/postings.ts';
import { SegmentCache } from '../../../views/reading/segment-cache.ts';
import type { StoredPlan } from '../../core/plans/plan.ts';
import { planIn } from '../../core/plans/plan-bytes.ts';
import { decodeRecord } from '../../core/records/record-bytes.ts';
import type { PlacedRecord } from '../../core/records/records.ts';

/** Entries that are read at once, in some milliseconds. A busy cluster has millions from its last hour. */
const pageRecords = 500;
/** Plans of conditional publishes that are read at once. The number is lower because one plan can have 1 MiB. */
const pagePlans = 50;

/**
 * Yields the records of the work queues on disk in pages, between which the node does other work. It may miss records
 * that are committed meanwhile. Throws `DataCorruption` if a record cannot be read: without that record, a settled
 * message would return. Ends early when `stop` is aborted.
 */
export function readQueueRecords(reader: KeyValueReader, stop: AbortSignal): AsyncGenerator<PlacedRecord[]> {
  return readPages(reader, queuesTopic, pageRecords, stop, ({ origin, seq, body }) => {
    const record = body && decodeRecord(body);
    return record && { origin, seq, record };
  });
}

/** Like `readQueueRecords`, for plans. Without the latest plan, a message of an earlier owner could be overlooked. */
export function readPlans(reader: KeyValueReader, stop: AbortSignal): AsyncGenerator<StoredPlan[]> {
  return readPages(reader, plansTopic, pagePlans, stop, planIn);
}

async function* readPages<Item>(
  reader: KeyValueReader,
  topic: string,
  pageEntries: number,
  stop: AbortSignal,
  decode: (entry: LocalEntry) => Item | undefined,
): AsyncGenerator<Item[]> {
  for (let after: OrderPosition | undefined; !stop.aborted; await eventLoopRound()) {
    const positions = walkForward(reader, topic, after).take(pageEntries).toArray();
    const items: Item[] = [];
    // The cache checks each entry against the tree. A flipped bit could otherwise settle jobs that never ran.
    const segments = new SegmentCache(reader, nodeTreeHash);
    for (const { origin, firstSeq, seq } of positions) {
      const entry = segments.entry(origin, firstSeq, seq)?.entry;
      const item = entry && decode(entry);
      if (item !== undefined) items.push(item);
    }
    yield items;
    if (positions.length < pageEntries) return;
    after = positions.at(-1);
  }
}
