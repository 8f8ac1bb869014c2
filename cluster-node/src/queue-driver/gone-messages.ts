import { groupHeader, repetitionOf } from '@grapevine/shared/contracts/queue-headers.ts';
import type { Place } from '../queues/records.ts';
import { unlessDamaged } from '../store/damage.ts';
import type { KeyValueReader } from '../store/key-value.ts';
import { isHidden } from '../views/duplicates.ts';
import { compareMessages } from '../views/postings.ts';
import { keyOfTopic } from '../views/state-records.ts';
import { walkKey } from '../views/topic-state.ts';
import type { Views } from '../views/views.ts';
import type { LocalEntry } from '../wire/archived-record.ts';

interface Stored {
  /** Everything that is flushed. */
  readonly store: KeyValueReader;
  readonly views: Pick<Views, 'entry'>;
}

/** Messages that are read before each run, some milliseconds for all. Earlier runs have seen the older ones. */
const maxNewer = 1_000;

/** Whether a message was erased, or is not repeated any more. False while it is damaged. */
export function isGone(stored: Stored, group: string, { origin, seq }: Place): boolean {
  const found = unlessDamaged(() => stored.views.entry(origin, seq) ?? 'erased');
  if (found === undefined || found === 'erased') return found === 'erased';
  return repetitionOf(found.entry.headers) !== undefined && isReplaced(stored, group, found.entry);
}

/**
 * Whether a newer message with its key has replaced a repeated one for this group. This is how clients change or end a repetition. While the
 * answer is in damaged data, the repetition continues, because its end is final.
 */
export function isReplaced({ store, views }: Stored, group: string, repeated: LocalEntry): boolean {
  const { topic, key } = repeated;
  // Another message owns its idempotency key, and is repeated instead.
  if (isHidden(store, repeated)) return true;
  if (key === undefined) return false;
  const hasReplacement = (): boolean => {
    for (const message of walkKey(store, keyOfTopic(topic, key)).take(maxNewer)) {
      if (compareMessages(message, repeated) <= 0) break;
      const newer = views.entry(message.origin, message.seq)?.entry;
      if (newer !== undefined && (newer.headers[groupHeader] ?? group) === group) return true;
    }
    return false;
  };
  return unlessDamaged(hasReplacement) === true;
}
