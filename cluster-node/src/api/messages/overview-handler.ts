import type { Message } from '@grapevine/shared/contracts/messages/message.ts';
import { requireTopicName } from '@grapevine/shared/contracts/messages/topic-name.ts';
import { requireTopicPattern } from '@grapevine/shared/contracts/messages/topic-pattern.ts';
import { encodeToken, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import { isArchiveFailure } from '../../archive/archive-failure.ts';
import type { ClusterNode } from '../../node/cluster-node.ts';
import { DataCorruption } from '../../store/corruption.ts';
import { messageJson } from '../../views/reading/message-json.ts';
import { readableViews } from '../../views/reading/readable-views.ts';
import { isComplete } from '../../views/stored-entry.ts';
import { resumeVector } from '../consistency.ts';
import { type Handler, responded } from '../dispatcher.ts';
import { countThatFits } from './response-size.ts';
import { countUnreadMessages } from './unread-messages.ts';

/**
 * How long a request for the overview of topics waits for bodies from the archive, in milliseconds. The fetches
 * continue afterwards, so a later request can return more bodies.
 */
const archiveWaitMs = 2_000;
/** Milliseconds after which a page ends early. Otherwise a slow page could exceed the BFF's timeout. */
const maxPageMs = 4_000;

export function overviewHandler(service: ClusterNode): Handler<'readOverview'> {
  return async ({ topics, positions, limit, after }, { identity, request, clock, nextStep }) => {
    const latestMs = clock.monotonicMs() + maxPageMs;
    const access = topicAccess(identity, 'messages:read').within(topics.map(requireTopicPattern));
    const views = readableViews(service.views, access);
    const read = new Map<string, Vector | undefined>();
    for (const { topic, since } of positions) read.set(topic, await resumeVector(service, since));

    const lacks = new Map<string, 'archived' | 'damaged'>();
    /** Resolves to undefined if the data of this topic cannot be read now, which must not hide the other topics. */
    const attempt = async <Part>(topic: string, readPart: () => Part | Promise<Part>): Promise<Part | undefined> => {
      try {
        return await readPart();
      } catch (error) {
        if (error instanceof DataCorruption) service.suspect(error);
        else if (!isArchiveFailure(error)) throw error;
        lacks.set(topic, error instanceof DataCorruption ? 'damaged' : 'archived');
        return undefined;
      }
    };
    const late = Promise.withResolvers<undefined>();
    const lastOf = async (topic: string): Promise<Message | undefined> => {
      const { items } = views.page({ topic, limit: 1, direction: 'backward' });
      const fetched = service.bodies.complete(items);
      const found = await (items.every(isComplete) ? fetched : Promise.race([fetched, late.promise]));
      if (found === undefined) lacks.set(topic, 'archived');
      return found?.map(messageJson)[0];
    };

    // Nothing waits between these reads, so topics, last messages and vector describe the same moment.
    const found = views.topics(limit + 1, after === undefined ? undefined : requireTopicName(after));
    const names = found.slice(0, limit).map(({ name }) => name);
    const newest = Promise.all(names.map(async (topic) => (await attempt(topic, () => lastOf(topic))) ?? null));
    const vector = views.vector();
    const until = service.views.expand(vector);

    const timer = clock.setTimer(() => late.resolve(undefined), archiveWaitMs);
    const lasts = await newest.finally(() => timer.close());
    const items = [];
    for (const [index, topic] of names.slice(0, countThatFits(identity, lasts)).entries()) {
      // One count can read 1,000 messages. Other requests get their turn in between.
      await nextStep();
      if (request.socket.destroyed) return responded;
      const count = () => countUnreadMessages(views, topic, read.get(topic) ?? new Map(), identity.subject, until);
      const unread = (await attempt(topic, count)) ?? { count: 0, exact: false, examined: 0 };
      items.push({ topic, last: lasts[index] ?? undefined, unread, lacks: lacks.get(topic) });
      if (clock.monotonicMs() > latestMs) break;
    }
    const next = found.length > items.length ? (items.at(-1)?.topic ?? null) : null;
    return { items, next, token: encodeToken(vector) };
  };
}
