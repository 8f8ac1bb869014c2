import { isDeepStrictEqual } from 'node:util';
import { sealedType } from '@grapevine/shared/contracts/messages/sealed-type.ts';
import { groupHeader, repetitionOf } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import type { LocalEntry } from '../../../log/archived-record.ts';
import type { LogPosition } from '../../../log/log-position.ts';
import { unlessCorrupted } from '../../../store/corruption.ts';
import type { KeyValueReader } from '../../../store/key-value.ts';
import { compareMessages } from '../../../views/postings.ts';
import { keyOfTopic } from '../../../views/state-records.ts';
import { walkKey } from '../../../views/topic-state.ts';
import type { Views } from '../../../views/views.ts';

interface Stored {
  /** Everything that is flushed. */
  readonly store: KeyValueReader;
  readonly views: Pick<Views, 'entry' | 'hasEnded'>;
}

/**
 * The most newer messages of a key that are read before each run of a repeated message, which takes some milliseconds.
 * Earlier runs have checked the older messages.
 */
const maxNewer = 1_000;

/**
 * Whether a message was erased, or is repeated but has no runs from the time `runMs` on. False while it is corrupted.
 */
export function isGone(stored: Stored, group: string, { origin, seq }: LogPosition, runMs: number): boolean {
  const found = unlessCorrupted(() => stored.views.entry(origin, seq) ?? 'erased');
  if (found === undefined || found === 'erased') return found === 'erased';
  if (repetitionOf(found.entry.headers) === undefined) return false;
  return stored.views.hasEnded(found.id, group) || isReplaced(stored, group, found.entry, runMs);
}

/**
 * Whether a newer message with the same key has replaced a repeated message for this group. This is how clients change
 * or end a repetition. If the newer message is identical, it replaces only the runs after its own publication, which is
 * where its own runs begin. If corrupted data hides the answer, the repetition continues, because ending it cannot be
 * undone.
 */
function isReplaced({ store, views }: Stored, group: string, repeated: LocalEntry, runMs: number): boolean {
  const { topic, key } = repeated;
  if (key === undefined) return false;
  const hasReplacement = (): boolean => {
    for (const message of walkKey(store, keyOfTopic(topic, key), { forward: false }).take(maxNewer)) {
      if (compareMessages(message, repeated) <= 0) break;
      const newer = views.entry(message.origin, message.seq)?.entry;
      if (newer === undefined || (newer.headers[groupHeader] ?? group) !== group) continue;
      if (runMs > hlcMs(newer.hlc) || !isUnchanged(repeated, newer)) return true;
    }
    return false;
  };
  return unlessCorrupted(hasReplacement) === true;
}

/**
 * Whether two messages have the same content. Of an archived or encrypted body, only the length is known here. Bodies
 * of equal length then are treated as equal, so that in doubt a run that was due takes place.
 */
function isUnchanged(a: LocalEntry, b: LocalEntry): boolean {
  const lengthOf = (entry: LocalEntry): number => (entry.body === undefined ? entry.bodyLength : entry.body.length);
  const isReadable = a.body !== undefined && b.body !== undefined && a.contentType !== sealedType;
  const isSameBody = isReadable ? equalBytes(a.body, b.body) : lengthOf(a) === lengthOf(b);
  return isSameBody && a.contentType === b.contentType && isDeepStrictEqual(a.headers, b.headers);
}
