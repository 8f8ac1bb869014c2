import { setImmediate as nextTurn } from 'node:timers/promises';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { isKeyed } from '@grapevine/shared/log/entry.ts';
import { ignoreProgress } from '@grapevine/shared/progress/progress.ts';
import { StepCounter } from '@grapevine/shared/progress/step-counter.ts';
import type { Segment } from '../log/segment.ts';
import { Batch } from '../store/batch.ts';
import { unlessCorrupted } from '../store/corruption.ts';
import { entriesIn, readHeads } from '../store/head-record.ts';
import type { Change, KeyValueReader, KeyValueStore } from '../store/key-value.ts';
import { seqKey, seqOfKey, seqsFrom, successor } from '../store/keys.ts';
import { completeViews, hasLaterViews, outdatedViews, requireSchema } from '../store/schema.ts';
import { decodeStoredSegment, entryIn } from '../store/stored-log.ts';
import { isHidden } from '../views/duplicates.ts';
import { allRecords } from '../views/state-records.ts';
import { addToState } from '../views/topic-state.ts';

/** Records or entries in one transaction. Each takes some hundred bytes of memory. */
const perTransaction = 4096;

/**
 * Builds the states of all topics from the logs, if release 0.1.0 has written the data; new data is only marked. Reads
 * every segment once, and continues after an interruption. Segments that cannot be read are added when they are
 * repaired. Throws `DATA_FORMAT_UNKNOWN` or `DATA_DAMAGED`.
 */
export async function buildMissingStates(data: KeyValueStore, onProgress = ignoreProgress): Promise<void> {
  await requireSchema(data);
  if (hasLaterViews(data)) return;
  const done = viewsProgress(data);
  if (done === undefined) await deleteStates(data);
  using entries = new StepCounter(onProgress, 'finding the keys of entries', entriesIn(data));
  // Heads are sorted by origin.
  for (const { head } of readHeads(data)) {
    const { origin, size } = head;
    if (done !== undefined && origin < done.origin) {
      entries.add(size);
      continue;
    }
    let next: number | undefined = origin === done?.origin ? done.seq : 0;
    entries.add(next);
    while (next !== undefined) {
      const from: number = next;
      next = await addFrom(data, origin, from);
      entries.add((next ?? size) - from);
      if (next !== undefined) await nextTurn();
    }
  }
  await data.write([completeViews]);
}

/**
 * Records how far the views have been built, so that an interrupted start does not begin again. The record is
 * `0 · origin 16 · seq u48`: the views include all logs before this origin, and its entries before `seq`.
 */
function viewsUpTo(origin: string, seq: number): Change {
  return { ...outdatedViews, value: Uint8Array.of(0, ...seqKey(origin, seq)) };
}

/** Where to continue building the views. Undefined if that has not begun. */
function viewsProgress(data: KeyValueReader): { readonly origin: string; readonly seq: number } | undefined {
  const record = data.get('meta', outdatedViews.key);
  if (record === undefined || record.length !== 23) return undefined;
  return { origin: toHex(record.subarray(1, 17)), seq: seqOfKey(record) };
}

async function deleteStates(data: KeyValueStore): Promise<void> {
  for (let { from } = allRecords; ;) {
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
  let next: number | undefined;
  for (const [key, bytes] of data.range('segments', seqsFrom(origin, seq))) {
    const firstSeq = seqOfKey(key);
    if (firstSeq - seq >= perTransaction) {
      next = firstSeq;
      break;
    }
    const segment = unlessCorrupted(() => decodeStoredSegment(origin, firstSeq, bytes));
    if (segment !== undefined) addSegment(batch, segment);
  }
  if (next !== undefined) batch.add(viewsUpTo(origin, next));
  if (!batch.isEmpty) await data.write(batch.changes());
  return next;
}

function addSegment(batch: Batch, segment: Segment): void {
  for (const [i, record] of segment.records.entries()) {
    if (record.kind === 'erased' || !isKeyed(record.kind === 'entry' ? record.bytes : record.fields)) continue;
    const entry = unlessCorrupted(() => entryIn(segment, segment.firstSeq + i));
    if (entry === undefined || isHidden(batch, entry)) continue;
    addToState(batch, entry, segment.firstSeq);
  }
}
