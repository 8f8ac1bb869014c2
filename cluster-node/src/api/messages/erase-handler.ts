import { limits } from '@grapevine/shared/contracts/limits.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import { mayPost } from '@grapevine/shared/identity/publish-rules.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import type { NodeFacade } from '../../node-facade.ts';
import { eraseVersions } from '../../storage/retention/version-eraser.ts';
import { versionsBefore } from '../../storage/views/erased-versions.ts';
import type { Views } from '../../storage/views/views.ts';
import type { Handlers } from '../dispatcher.ts';

/**
 * `messages:erase` erases exactly the messages that are named. `messages:post` erases the caller's own, with their earlier versions: otherwise the
 * previous one would return to the topic's state.
 */
export function eraseHandler(service: NodeFacade): Handlers<'erase'> {
  return {
    async erase({ ids, acks, timeoutMs }, { identity, response }) {
      const { views } = service;
      const asAuthor = ids.filter((id) => !mayEraseAny(views, identity, id));
      const refused = asAuthor.find((id) => !mayEraseOwn(views, identity, id));
      if (refused !== undefined) {
        const detail = `Node ${service.name} has no message ${refused} that this caller may erase.`;
        throw new GrapevineError('NOT_FOUND', detail, { extensions: { message: ids.indexOf(refused) } });
      }
      const { subject } = identity;
      const own = asAuthor.flatMap((id) => views.message(id)?.entry ?? []);
      if (own.length > 0) requireRoom(views, subject);
      const earlier = own.flatMap((entry) => versionsBefore(entry) ?? []);
      // The named messages come last: after a failure, a retry needs them to find the remaining versions.
      for (const versions of earlier) await eraseVersions(service, versions, () => requireRoom(views, subject));
      const { results, token, acknowledged } = await service.erase(subject, ids, { acks, timeoutMs }, earlier);
      response.statusCode = acknowledged ? 201 : 202;
      return { heldBy: Math.min(...results.map((result) => result.heldBy)), token };
    },
  };
}

/** If retention has erased a message, its topic is unknown, so only callers with access to all topics can erase it. */
function mayEraseAny(views: Views, identity: Identity, id: string): boolean {
  const access = topicAccess(identity, 'messages:erase');
  const topic = views.topicOfMessage(id);
  return topic === undefined ? access.isUnlimited && views.locate(id) !== undefined : access.allows(topic);
}

/** An erased message has no author any more. Erasing it again changes nothing, and has to succeed for a caller that retries. */
function mayEraseOwn(views: Views, identity: Identity, id: string): boolean {
  const topic = views.topicOfMessage(id);
  if (topic === undefined || !mayPost(identity, topic)) return false;
  const stored = views.message(id);
  return stored === undefined || stored.entry.author === identity.subject;
}

/** Throws `FORBIDDEN` at a limit. Requests that run at the same time, or at several nodes, can exceed a limit by one part each. */
function requireRoom(views: Views, author: string): void {
  const { all, own } = views.erasedCounts(author);
  if (own < limits.erasedByEndUser && all < limits.erasedForEndUsers) return;
  const reason = own < limits.erasedByEndUser ? `The cluster has erased ${all}` : `This principal has erased ${own}`;
  throw new GrapevineError('FORBIDDEN', `${reason} messages. Erasing more requires the scope messages:erase.`);
}
