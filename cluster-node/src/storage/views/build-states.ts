import { isKeyed } from '@grapevine/shared/log/entry.ts';
import type { Segment } from '../../replication/wire/segment.ts';
import { Batch } from '../store/batch.ts';
import { unlessDamaged } from '../store/damage.ts';
import { readHeads } from '../store/head-record.ts';
import type { Change, KeyValueStore } from '../store/key-value.ts';
import { seqOfKey, seqsFrom, successor } from '../store/keys.ts';
import { completeViews, viewsProgress, viewsUpTo } from '../store/schema.ts';
import { decodeStoredSegment, entryIn } from '../store/stored-log.ts';
import { isHidden } from './duplicates.ts';
import { allRecords } from './state-records.ts';
import { addToState } from './topic-state.ts';

/** Records or messages in one transaction. Each takes some hundred bytes of memory. */
const perTransaction = 4096;

/**
 * Builds the states of all topics from the logs, for data that release 0.1.0 has written. Reads every segment once, and
 * continues after an interruption. Segments that cannot be read are added when they are repaired.
 */
export async function buildStates(data: KeyValueStore): Promise<void> {
  const done = viewsProgress(data);
  if (done === undefined) await deleteStates(data);
  // Heads are sorted by origin.
  for (const { head } of readHeads(data)) {
    const { origin } = head;
    if (done !== undefined && origin < done.origin) continue;
    let next: number | undefined = origin === done?.origin ? done.seq : 0;
    while (next !== undefined) next = await addFrom(data, origin, next);
  }
  await data.write([completeViews]);
}

async function deleteStates(data: KeyValueStore): Promise<void> {
  for (let { from } = allRecords; ; ) {
    const deleted: Change[] = [];
    for (const [key] of data.range('meta', { ...allRecords, from })) {
      deleted.push({ table: 'meta', key: key.slice(), value: undefined });
      if (deleted.length === perTransaction) break;
    }
    const last = deleted.at(-1);
    if (last === undefined) return;
    await data.write(deleted);
    from = successor(last.key);
  }
}

/**
 * Adds messages of a log from entry `seq` on, in one transaction. Returns where to continue, or undefined at the end.
 */
async function addFrom(data: KeyValueStore, origin: string, seq: number): Promise<number | undefined> {
  const batch = new Batch(data);
  let added = 0;
  let next: number | undefined;
  for (const [key, bytes] of data.range('segments', seqsFrom(origin, seq))) {
    const firstSeq = seqOfKey(key);
    if (added >= perTransaction) {
      next = firstSeq;
      break;
    }
    const segment = unlessDamaged(() => decodeStoredSegment(origin, firstSeq, bytes));
    if (segment !== undefined) added += addSegment(batch, segment);
  }
  if (next !== undefined) batch.add(viewsUpTo(origin, next));
  if (!batch.isEmpty) await data.write(batch.changes());
  return next;
}

function addSegment(batch: Batch, segment: Segment): number {
  let added = 0;
  for (const [i, record] of segment.records.entries()) {
    if (record.kind === 'erased' || !isKeyed(record.kind === 'entry' ? record.bytes : record.fields)) continue;
    const entry = unlessDamaged(() => entryIn(segment, segment.firstSeq + i));
    if (entry === undefined || isHidden(batch, entry)) continue;
    addToState(batch, entry, segment.firstSeq);
    added += 1;
  }
  return added;
}
