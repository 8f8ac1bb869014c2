import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { ExaminedCount } from '@grapevine/shared/contracts/messages/message-count.ts';
import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { Views } from '../../views/views.ts';
import { isEdit } from './edits.ts';

/** The most messages that one count reads: far more than the edits that a chat room has between 99 new messages. */
const maxExamined = 1_000;
/**
 * Skipping this many already read messages in the index takes as long as examining one unread message. The count
 * reports both kinds of work in `examined`, for which the caller is charged.
 */
const readPerExamined = 6;

/**
 * Counts the messages that other authors have written in a topic after `since`. Versions of one key count once, and not
 * at all if they are edits or the key has ended. `useUnread` of the client library has the same rule, and a test
 * compares the two implementations. With `until`, which must name every log, messages that `until` does not cover are
 * left out.
 */
export function countUnreadMessages(
  views: Pick<Views, 'newestSince'>,
  topic: string,
  since: Vector,
  reader: string,
  until?: Vector,
): ExaminedCount {
  // The newest message comes first, so the deletion of a key comes before its versions, and the count never falls.
  const unread = new Set<string>();
  const ended = new Set<string>();
  let examined = 0;
  let read = 0;
  const work = (): number => examined + Math.floor(read / readPerExamined);
  for (const stored of views.newestSince(topic, since)) {
    const isOverLimit = examined === maxExamined && stored !== 'read';
    if (stored === 'gave up' || isOverLimit) return { count: unread.size, exact: false, examined: work() };
    if (stored === 'read') read++;
    else examined++;
    if (stored === 'read' || stored === undefined) continue;
    const { id, entry } = stored;
    if (until !== undefined && entry.seq >= (until.get(entry.origin) ?? 0)) continue;
    const name = entry.key === undefined ? `id ${id}` : `key ${entry.key}`;
    const bodyLength = entry.body === undefined ? entry.bodyLength : entry.body.length;
    if (entry.key !== undefined && bodyLength === 0) ended.add(name);
    if (!ended.has(name) && entry.author !== reader && !isEdit(entry)) unread.add(name);
    if (unread.size > limits.unreadMessages) return { count: limits.unreadMessages, exact: false, examined: work() };
  }
  return { count: unread.size, exact: true, examined: work() };
}
