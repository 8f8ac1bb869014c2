import { hash } from 'node:crypto';
import { watermarksHeader } from '@grapevine/shared/contracts/headers.ts';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { requirePosition } from '@grapevine/shared/contracts/messages/message-count.ts';
import { messageFilterSchema } from '@grapevine/shared/contracts/messages/message-filter.ts';
import { requireTopicName } from '@grapevine/shared/contracts/messages/topic-name.ts';
import type { Topic } from '@grapevine/shared/contracts/node-api.ts';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { encodeCursor } from '@grapevine/shared/contracts/positions/cursor.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { ClusterNode } from '../../node/cluster-node.ts';
import type { MessageFilter } from '../../views/reading/message-filter.ts';
import { messageJson } from '../../views/reading/message-json.ts';
import { emptyTopic, topicOf } from '../../views/topic-record.ts';
import { viewsFor } from '../authorize.ts';
import { isUnchanged } from '../conditional.ts';
import { resumeVector } from '../consistency.ts';
import { type Exchange, type Handler, type Handlers, responded } from '../dispatcher.ts';
import { boundsOf, cursorsOf, progressAt } from './page-cursors.ts';
import { countThatFits } from './response-size.ts';
import { stillWorking } from './still-working.ts';
import { countUnreadMessages } from './unread-messages.ts';

type PageQuery = Parameters<Handler<'readPage'>>[0];

export function topicHandlers(
  service: ClusterNode,
): Handlers<'listTopics' | 'readTopic' | 'readPage' | 'readState' | 'countMessages' | 'countUnread'> {
  return {
    listTopics({ limit, after }, { identity, request, response }) {
      const start = after === undefined ? undefined : requireTopicName(after);
      // Read one more than requested to find out whether there is a next page.
      const found = viewsFor(identity, service).topics(limit + 1, start);
      const items = found.slice(0, limit);
      const next = found.length > items.length ? (items.at(-1)?.name ?? null) : null;
      // The tag is weak and does not depend on the token, which differs between nodes.
      const tag = hash('sha256', JSON.stringify([items, next]), 'base64url');
      if (isUnchanged(request, response, `W/"${tag}"`)) return responded;
      return { items, next, token: encodeToken(service.views.vector()) };
    },
    readTopic({ topic: name }, { identity, request, response }) {
      const topic = viewsFor(identity, service).topic(name);
      if (topic === undefined)
        throw new GrapevineError('NOT_FOUND', `Nothing has been published to the topic ${name}.`);
      return isUnchanged(request, response, `"${topic.digest}.${topic.count}"`) ? responded : topic;
    },
    readPage: pageHandler(service, false),
    readState: pageHandler(service, true),
    async countMessages({ topic, ...position }, { identity }) {
      const { after, since } = requirePosition(position);
      const views = viewsFor(identity, service);
      if (after !== undefined) return views.unread(topic, progressAt(after));
      return views.unread(topic, (await resumeVector(service, since)) ?? new Map());
    },
    async countUnread({ topic, since }, { identity }) {
      const read = (await resumeVector(service, since)) ?? new Map();
      return countUnreadMessages(viewsFor(identity, service), topic, read, identity.subject);
    },
  };
}

/** A topic without messages returns an empty page, because readers may start before the first writer. */
function pageHandler(service: ClusterNode, newestPerKey: boolean) {
  return async (query: PageQuery, { identity, request, response, clock }: Exchange) => {
    const { topic: name } = query;
    const watermarks = String(request.headers[watermarksHeader] ?? '');
    const bounds = boundsOf(query, watermarks);
    const views = viewsFor(identity, service);
    const topic = views.topic(name) ?? topicOf(name, emptyTopic);
    if (isUnchanged(request, response, pageTag(topic, query, watermarks))) return responded;
    for (let { limit } = query; ;) {
      const page = views.page({ topic: name, limit, ...bounds, filter: filterOf(query), newestPerKey });
      const { items, hasNext, hasPrevious, stop } = page;
      const { vector, clocks } = views.reach();
      const messages = (await service.bodies.complete(items, stillWorking(response, clock))).map(messageJson);
      // If not all messages fit into the response, a backward page keeps its last messages. So count from the end.
      const fitting = countThatFits(identity, query.direction === 'backward' ? messages.toReversed() : messages);
      if (fitting < messages.length) {
        limit = fitting;
        continue;
      }
      return {
        topic,
        items: messages,
        hasNext,
        hasPrevious,
        ...(stop === undefined ? {} : { stop: encodeCursor(stop) }),
        ...cursorsOf(page, bounds, clocks),
        token: encodeToken(vector),
      };
    }
  };
}

/**
 * Returns an entity tag made from everything that the page depends on. So all nodes with the same messages return the
 * same tag. It is weak, because the token in the response differs between nodes.
 */
function pageTag({ digest, count }: Topic, query: PageQuery, watermarks: string): string {
  const { limit, direction, after, before } = query;
  const others = [...Object.values(filterOf(query)), watermarks || undefined];
  // Hash these values, because authors may contain any characters and watermarks may be long.
  const chosen = others.every((value) => value === undefined)
    ? ''
    : hash('sha256', JSON.stringify(others), 'base64url');
  return `W/"${digest}.${count}.${limit}.${direction}.${after ?? ''}.${before ?? ''}${chosen}"`;
}

function filterOf({ author, key, fromMs, untilMs, headers }: PageQuery): MessageFilter {
  const checked = headers === undefined ? {} : parseInput(messageFilterSchema, { headers }, 'query');
  return { author, key, fromMs, untilMs, ...checked };
}
