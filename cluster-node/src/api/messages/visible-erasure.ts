import type { Identity } from '@grapevine/shared/identity/identity.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import { erasedBy } from '../../storage/views/requested-erasures.ts';
import type { StoredEntry } from '../../storage/views/stored-entry.ts';
import type { Views } from '../../storage/views/views.ts';

/**
 * Returns the record that erases the message. It names the requester, such as a moderator, and can name messages of
 * other topics. So only the requester gets it, and callers that may erase in all these topics or read every topic.
 */
export function visibleErasure(views: Views, identity: Identity, id: string): StoredEntry | undefined {
  const record = views.erasureOf(id);
  if (record === undefined) return undefined;
  const erased = erasedBy(record.entry);
  // After a fork was resolved, another entry can be in the place of the record.
  if (!erased.some((message) => message.id === id)) return undefined;
  if (record.entry.author === identity.subject || topicAccess(identity, 'messages:read').isUnlimited) return record;
  const erasable = topicAccess(identity, 'messages:erase');
  return erased.every(({ topic }) => erasable.allows(topic)) ? record : undefined;
}
