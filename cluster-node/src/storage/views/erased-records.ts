import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import type { LocalEntry } from '../../replication/wire/archived-record.ts';
import type { Batch } from '../store/batch.ts';
import { unlessDamaged } from '../store/damage.ts';
import type { KeyValueReader } from '../store/key-value.ts';
import { isPostingKey, postingOfKey, topicKey } from '../store/keys.ts';
import { entryIn, segmentAt, segmentFrom } from '../store/stored-log.ts';

/** Returns the entries of `topic` that `change` erases from `before`. Those of a log that is cut do not count. */
export function erasedRecords(topic: string, before: KeyValueReader, change: Batch): LocalEntry[] {
  const prefix = Uint8Array.of(...topicKey(topic), 0);
  return [...change.changesTo('postings')]
    .filter(({ key }) => equalBytes(key.subarray(0, prefix.length), prefix))
    .flatMap(({ key }) => unlessDamaged(() => erasedIn(key, before, change)) ?? [])
    .filter((entry) => entry.topic === topic);
}

function erasedIn(postingKey: Uint8Array, before: KeyValueReader, after: KeyValueReader): LocalEntry[] {
  // The scrub deletes malformed keys.
  if (!isPostingKey(postingKey)) return [];
  const { origin, firstSeq } = postingOfKey(postingKey);
  const [old, left] = [segmentFrom(before, origin, firstSeq), segmentAt(after, origin, firstSeq)];
  if (left === undefined) return [];
  const seqs = old.records.map((_, i) => firstSeq + i);
  return seqs.filter((seq) => entryIn(left, seq) === undefined).flatMap((seq) => entryIn(old, seq) ?? []);
}
