import { hash } from 'node:crypto';
import { encodeToken } from '@grapevine/shared/contracts/consistency-token.ts';
import { encodeCursor } from '@grapevine/shared/contracts/cursor.ts';
import { watermarksHeader } from '@grapevine/shared/contracts/headers.ts';
import type { MessagesResponse, Topic, TopicsResponse } from '@grapevine/shared/contracts/node-api.ts';
import { requireTopicName, topicOfSegment } from '@grapevine/shared/contracts/topic-name.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { type RequestHandler, Router } from 'express';
import { z } from 'zod';
import type { NodeService } from '../node-service.ts';
import type { MessageFilter } from '../views/message-filter.ts';
import { messageJson } from '../views/message-json.ts';
import { allow, viewsFor } from './authorize.ts';
import { isUnchanged } from './conditional.ts';
import { awaitConsistency } from './consistency.ts';
import { cursorsOf, readerOf } from './page-cursors.ts';
import { consistencyParameters, limitParameter, parseQuery, textParameter, timeParameter } from './query.ts';
import { pathParameter, resource, sendJson } from './routing.ts';

const topicsQuery = z.strictObject({
  ...consistencyParameters,
  limit: limitParameter,
  after: textParameter.optional(),
});
const topicQuery = z.strictObject(consistencyParameters);
const pageQuery = z.strictObject({
  ...consistencyParameters,
  limit: limitParameter,
  after: textParameter.optional(),
  before: textParameter.optional(),
  direction: z.enum(['forward', 'backward']).default('forward'),
  author: textParameter.optional(),
  key: textParameter.optional(),
  fromMs: timeParameter.optional(),
  untilMs: timeParameter.optional(),
});
type PageQuery = z.output<typeof pageQuery>;

/** `/v1/topics`, `/v1/topics/:topic`, and its messages: all of them, or the newest of each key. */
export function topicsRoutes(service: NodeService): Router {
  const router = Router();
  const read = allow('messages:read');
  resource(router, '/v1/topics', { get: [read, listTopics(service)] });
  resource(router, '/v1/topics/:topic', { get: [read, showTopic(service)] });
  resource(router, '/v1/topics/:topic/messages', { get: [read, showPage(service, false)] });
  resource(router, '/v1/topics/:topic/state', { get: [read, showPage(service, true)] });
  return router;
}

function listTopics(service: NodeService): RequestHandler {
  return async (request, response) => {
    const query = parseQuery(topicsQuery, request);
    const after = query.after === undefined ? undefined : requireTopicName(query.after);
    await awaitConsistency(service, query);
    // Read one more than requested to find out whether there is a next page.
    const found = viewsFor(request, service).topics(query.limit + 1, after);
    const items = found.slice(0, query.limit);
    const next = found.length > items.length ? (items.at(-1)?.name ?? null) : null;
    // The tag is weak and does not depend on the token, which differs between nodes.
    const tag = hash('sha256', JSON.stringify([items, next]), 'base64url');
    if (isUnchanged(request, response, `W/"${tag}"`)) return;
    sendJson(response, 200, { items, next, token: encodeToken(service.views.vector()) } satisfies TopicsResponse);
  };
}

function showTopic(service: NodeService): RequestHandler {
  return async (request, response) => {
    const name = topicOfSegment(pathParameter(request.params, 'topic'));
    await awaitConsistency(service, parseQuery(topicQuery, request));
    const topic = viewsFor(request, service).topic(name);
    if (topic === undefined) throw new GrapevineError('NOT_FOUND', `Nothing has been published to the topic ${name}.`);
    if (isUnchanged(request, response, `"${topic.digest}.${topic.count}"`)) return;
    sendJson(response, 200, topic);
  };
}

/** A topic without messages returns an empty page, because readers may start before the first writer. */
function showPage(service: NodeService, newestPerKey: boolean): RequestHandler {
  return async (request, response) => {
    const name = topicOfSegment(pathParameter(request.params, 'topic'));
    const query = parseQuery(pageQuery, request);
    const reader = readerOf(request.get(watermarksHeader), query);
    await awaitConsistency(service, query);
    const views = viewsFor(request, service);
    const topic = views.topic(name) ?? emptyTopic(name);
    if (isUnchanged(request, response, pageTag(topic, query, reader.watermarks))) return;
    const page = views.page({
      topic: name,
      limit: query.limit,
      ...reader.bounds,
      filter: filterOf(query),
      newestPerKey,
    });
    const { items, hasNext, hasPrevious, stop } = page;
    const { vector, clocks } = views.reach();
    const complete = await service.bodies.complete(items);
    sendJson(response, 200, {
      topic,
      items: complete.map(messageJson),
      hasNext,
      hasPrevious,
      ...(stop === undefined ? {} : { stop: encodeCursor(stop) }),
      ...cursorsOf(page, reader, clocks),
      token: encodeToken(vector),
    } satisfies MessagesResponse);
  };
}

/**
 * Returns an entity tag made from everything that the page depends on. So all nodes with the same messages return the
 * same tag. It is weak, because the token in the response differs between nodes.
 */
function pageTag({ digest, count }: Topic, query: PageQuery, watermarks: string | undefined): string {
  const { limit, direction, after, before } = query;
  const others = [...Object.values(filterOf(query)), watermarks];
  // Hash these values, because authors may contain any characters and watermarks may be long.
  const chosen = others.every((value) => value === undefined)
    ? ''
    : hash('sha256', JSON.stringify(others), 'base64url');
  return `W/"${digest}.${count}.${limit}.${direction}.${after ?? ''}.${before ?? ''}${chosen}"`;
}

function filterOf({ author, key, fromMs, untilMs }: PageQuery): MessageFilter {
  return { author, key, fromMs, untilMs };
}

function emptyTopic(name: string): Topic {
  return { name, count: 0, digest: '0'.repeat(64), lastHlc: '0'.repeat(16) };
}
