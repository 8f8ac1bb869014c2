import { setImmediate as eventLoopRound } from 'node:timers/promises';
import { queuesTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { Segment } from '../../replication/wire/segment.ts';
import type { KeyValueReader } from '../../storage/store/key-value.ts';
import { entryIn, segmentFrom } from '../../storage/store/stored-log.ts';
import { type TopicPlace, walkForward } from '../../storage/views/postings.ts';
import { decodeRecord } from '../core/records/record-bytes.ts';
import type { PlacedRecord } from '../core/records/records.ts';

/** Entries that are read at once, in some milliseconds. A busy cluster has millions from its last hour. */
const pageEntries = 500;

/**
 * Yields the records of the work queues on disk in pages, between which the node does other work. It may miss records
 * that are committed meanwhile. Throws `DataDamage` if one cannot be read: without it, a settled message would return.
 * Ends early when `stop` is aborted.
 */
export async function* readQueueRecords(reader: KeyValueReader, stop: AbortSignal): AsyncGenerator<PlacedRecord[]> {
  for (let after: TopicPlace | undefined; !stop.aborted; await eventLoopRound()) {
    const places = walkForward(reader, queuesTopic, after).take(pageEntries).toArray();
    const records: PlacedRecord[] = [];
    // Most neighbours in the topic are from the same segment.
    let segment: Segment | undefined;
    for (const { origin, firstSeq, seq } of places) {
      if (segment?.origin !== origin || segment.firstSeq !== firstSeq) segment = segmentFrom(reader, origin, firstSeq);
      const body = entryIn(segment, seq)?.body;
      const record = body && decodeRecord(body);
      if (record !== undefined) records.push({ origin, seq, record });
    }
    yield records;
    if (places.length < pageEntries) return;
    after = places.at(-1);
  }
}
