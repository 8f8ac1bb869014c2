import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import { unlessCorrupted } from '../../store/corruption.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import { successor } from '../../store/keys.ts';
import type { LogStore } from '../../store/log-store.ts';
import { entryIn, segmentAt } from '../../store/stored-log.ts';
import { isHidden } from '../../views/duplicates.ts';
import { compareMessages } from '../../views/postings.ts';
import { allRecords, decodeRecord, keyOfTopic } from '../../views/state-records.ts';
import { readNewest, removeKeyed } from '../../views/topic-state.ts';
import type { Repairer } from './repairer.ts';

/** Records compared with the logs in one turn of the event loop. Each comparison decodes a segment. */
const sliceRecords = 32;

/**
 * Removes records from the states of topics that do not match the logs. Missing records were added when their segments
 * were checked. Yields the number of records checked since the last yield.
 */
export async function* scrubStates(
  store: Pick<LogStore, 'flushed' | 'maintain'>,
  repairer: Repairer,
): AsyncGenerator<number, void> {
  for (let { from } = allRecords; ;) {
    const strays: Uint8Array[] = [];
    let checked = 0;
    for (const [key] of store.flushed.range('meta', { ...allRecords, from })) {
      from = successor(key);
      checked += 1;
      if (isStray(store.flushed, key.slice())) strays.push(key.slice());
      if (checked === sliceRecords) break;
    }
    for (const key of strays) {
      const removed = await store.maintain((batch) => {
        if (!isStray(batch, key)) return false;
        const found = unlessCorrupted(() => decodeRecord(key, batch.get('meta', key) ?? new Uint8Array(0)));
        // The next older message becomes the newest message.
        if (found?.kind === 'newest') removeKeyed(batch, found.key, found.message);
        else batch.delete('meta', key);
        return true;
      });
      if (removed) repairer.countRepairedViews(1, { state: key.toHex() });
    }
    if (checked === 0) return;
    yield checked;
  }
}

/**
 * Whether the record exists and does not match the logs. Assumes that the record matches a segment that cannot be read.
 */
function isStray(reader: KeyValueReader, key: Uint8Array): boolean {
  const value = reader.get('meta', key);
  if (value === undefined) return false;
  const found = unlessCorrupted(() => decodeRecord(key, value));
  if (found === undefined) return true;
  const { message } = found;
  const isRight = unlessCorrupted(() => {
    const segment = segmentAt(reader, message.origin, message.firstSeq);
    const entry = segment?.firstSeq === message.firstSeq ? entryIn(segment, message.seq) : undefined;
    if (entry?.key === undefined || entry.hlc !== message.hlc || isHidden(reader, entry)) return false;
    const own = keyOfTopic(entry.topic, entry.key);
    const newest = readNewest(reader, own);
    const isNewest = newest !== undefined && compareMessages(newest, message) === 0;
    if (found.kind === 'shown') return isNewest && found.topic === entry.topic && entry.body?.length !== 0;
    return (
      found.key.topic === own.topic && equalBytes(found.key.hash, own.hash) && isNewest === (found.kind === 'newest')
    );
  });
  return isRight === false;
}
