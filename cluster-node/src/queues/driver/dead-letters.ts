import {
  deadLetterHeaders,
  deadLetterTopic,
  jobAuthorHeader,
  jobKeyHeader,
  runHeader,
  timeHeaders,
} from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { entryLimits } from '@grapevine/shared/log/entry.ts';
import type { EntryDraft } from '../../log/entry-draft.ts';
import type { CompleteEntry } from '../../views/stored-entry.ts';
import type { DeadLetter } from '../core/events.ts';

/**
 * Returns the copy of a message for the dead-letter topic of its group. If the message has so many headers that the
 * headers about the failure would exceed the limit, the message's last headers are left out; the copy names the
 * original.
 */
export function deadLetterDraft(
  { group, reason, attempts, runMs }: DeadLetter,
  { id, entry }: CompleteEntry,
): EntryDraft {
  const { origin: _origin, seq: _seq, hlc: _hlc, idempotencyKey: _idempotencyKey, topic, ...copied } = entry;
  const ofJob = Object.entries(entry.headers).filter(([name]) => name === jobKeyHeader || name === jobAuthorHeader);
  const names = deadLetterHeaders;
  const about = {
    [names.group]: group,
    [names.id]: id,
    [names.topic]: topic,
    // A reason may have been cut off in the middle of a character, which no header can contain.
    [names.reason]: reason.toWellFormed(),
    [names.attempts]: String(attempts),
    ...Object.fromEntries(ofJob),
    ...(runMs === undefined ? {} : { [runHeader]: new Date(runMs).toISOString() }),
  };
  const own = Object.entries(entry.headers).filter(
    ([name]) => !Object.hasOwn(about, name) && !timeHeaders.includes(name),
  );
  const kept = own.slice(0, entryLimits.headers - Object.keys(about).length);
  return { ...copied, topic: deadLetterTopic(group), headers: { ...Object.fromEntries(kept), ...about } };
}
