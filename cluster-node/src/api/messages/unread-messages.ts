import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { ExaminedCount } from '@grapevine/shared/contracts/messages/message-count.ts';
import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { compareMessages, type TopicPlace } from '../../storage/views/postings.ts';
import type { Views } from '../../storage/views/views.ts';

/** The header that `useMessages` sets on an edit. */
const editHeader = 'edit-of';
/** Pages that one count reads: the work of ten reads, and far more than a room has edits between 99 new messages. */
const maxPages = 10;

/**
 * Counts the messages that others have written in a topic after `since`. Versions of one key count once, and not at
 * all if they are edits or the key has ended. `useUnread` of the client library has the same rule, and a test
 * compares the two. With `until`, which must name every log, messages that it does not cover are left out.
 */
export function countUnreadMessages(
  views: Pick<Views, 'since'>,
  topic: string,
  since: Vector,
  reader: string,
  until?: Vector,
): ExaminedCount {
  // Logs are read one after another, so the deletion of a key can come before or after any of its versions.
  const unread = new Map<string, TopicPlace>();
  const ended = new Map<string, TopicPlace>();
  let position = since;
  let examined = 0;
  for (let page = 0; page < maxPages; page++) {
    const { items, vector, more } = views.since(position, new Set([topic]), limits.pageSize);
    examined += items.length;
    for (const { id, entry } of items) {
      if (until !== undefined && entry.seq >= (until.get(entry.origin) ?? 0)) continue;
      const name = entry.key === undefined ? `id ${id}` : `key ${entry.key}`;
      const bodyLength = entry.body === undefined ? entry.bodyLength : entry.body.length;
      const place = { hlc: entry.hlc, origin: entry.origin, seq: entry.seq };
      if (!isAfter(place, ended.get(name))) continue;
      const isNewest = isAfter(place, unread.get(name));
      if (entry.key !== undefined && bodyLength === 0) {
        ended.set(name, place);
        if (isNewest) unread.delete(name);
      } else if (isNewest && entry.author !== reader && entry.headers[editHeader] === undefined) {
        unread.set(name, place);
      }
      if (unread.size > limits.unreadMessages) return { count: limits.unreadMessages, exact: false, examined };
    }
    if (!more) return { count: unread.size, exact: true, examined };
    position = vector;
  }
  return { count: unread.size, exact: false, examined };
}

function isAfter(place: TopicPlace, other: TopicPlace | undefined): boolean {
  return other === undefined || compareMessages(place, other) > 0;
}
