import { setImmediate as nextTurn } from 'node:timers/promises';
import { requireTopicName } from '@grapevine/shared/contracts/messages/topic-name.ts';
import { requireTopicPattern } from '@grapevine/shared/contracts/messages/topic-pattern.ts';
import { encodeToken, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import type { NodeFacade } from '../../node/node-facade.ts';
import { messageJson } from '../../storage/views/reading/message-json.ts';
import { readableViews } from '../../storage/views/reading/readable-views.ts';
import { resumeVector } from '../consistency.ts';
import { type Handler, responded } from '../dispatcher.ts';
import { countThatFits } from './response-size.ts';
import { stillWorking } from './still-working.ts';
import { countUnreadMessages } from './unread-messages.ts';

export function overviewHandler(service: NodeFacade): Handler<'readOverview'> {
  return async ({ topics, positions, limit, after }, { identity, request, response, clock }) => {
    const access = topicAccess(identity, 'messages:read').within(topics.map(requireTopicPattern));
    const views = readableViews(service.views, access);
    const read = new Map<string, Vector | undefined>();
    for (const { topic, since } of positions) read.set(topic, await resumeVector(service, since));

    // Nothing waits between these reads, so topics, last messages and vector are of one moment.
    const found = views.topics(limit + 1, after === undefined ? undefined : requireTopicName(after));
    const names = found.slice(0, limit).map(({ name }) => name);
    const newest = names.flatMap((topic) => views.page({ topic, limit: 1, direction: 'backward' }).items);
    const vector = views.vector();
    const until = service.views.expand(vector);

    const messages = (await service.bodies.complete(newest, stillWorking(response, clock))).map(messageJson);
    const lasts = names.map((name) => messages.find(({ topic }) => topic === name) ?? null);
    const items = [];
    for (const [index, topic] of names.slice(0, countThatFits(identity, lasts)).entries()) {
      // One count can read 1,000 messages. Other requests get their turn in between.
      await nextTurn();
      if (request.socket.destroyed) return responded;
      const unread = countUnreadMessages(views, topic, read.get(topic) ?? new Map(), identity.subject, until);
      items.push({ topic, last: lasts[index] ?? undefined, unread });
    }
    const next = found.length > items.length ? (items.at(-1)?.topic ?? null) : null;
    return { items, next, token: encodeToken(vector) };
  };
}
