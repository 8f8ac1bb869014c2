import { hash } from 'node:crypto';
import { sourceOf } from '@grapevine/bff-core/page-cache/page-cache.ts';
import { consistencyHeader } from '@grapevine/shared/contracts/headers.ts';
import { tokenSchema } from '@grapevine/shared/contracts/input/identifiers.ts';
import { messageFilterSchema } from '@grapevine/shared/contracts/messages/message-filter.ts';
import { topicOfSegment, topicPathSegmentSchema } from '@grapevine/shared/contracts/messages/topic-name.ts';
import { userKey } from '@grapevine/shared/contracts/messages/user-key.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { encodeCursor } from '@grapevine/shared/contracts/positions/cursor.ts';
import { getsAuthor } from '@grapevine/shared/identity/publish-rules.ts';
import { z } from 'zod';
import { sharedPage } from '../cache-headers.ts';
import type { PageBody } from '../cached-pages.ts';
import { requiredConsistency, tokenParameter } from '../contract/consistency-header.ts';
import { readErrors } from '../contract/errors.ts';
import { messageSchema, messageView } from '../contract/message.ts';
import { cursorSchema, ifNoneMatch, limitSchema } from '../contract/requests.ts';
import { next } from '../contract/responses.ts';
import { type Call, content, type EndpointPorts, type EndpointRequest, endpoint, type Parameter } from '../endpoint.ts';
import { nextLink, type Reply } from '../reply.ts';

/**
 * `?before=end` starts at the newest message and reads backward. Cursors have at least 40 characters, so none is equal
 * to this text.
 */
const endOfTopic = 'end';

export const topicParameter: Parameter = {
  name: 'topic',
  in: 'path',
  schema: topicPathSegmentSchema,
  description:
    'The topic name as one path segment: in the URL, a slash in it becomes %2F. URLs cannot contain the topics . and ..; send them as ~. and ~..',
};

const messagesQuerySchema = z
  .strictObject({
    limit: limitSchema,
    key: messageFilterSchema.shape.key.describe(
      'Only messages with this key: its history, or in a state its newest message. An end user can name an own key as it wrote it, unless the topic has that key without an author.',
    ),
    after: cursorSchema.optional().describe('`next` or `resume` of a page that was read forward.'),
    before: cursorSchema
      .optional()
      .describe(
        `\`next\` of a page that was read backward, or \`${endOfTopic}\` to start at the newest message. Cannot be combined with \`after\`.`,
      ),
  })
  .refine(({ after, before }) => after === undefined || before === undefined, 'expected after or before, found both');

/** Messages are in topic order, newest last, for both directions. */
export const messagePageSchema = z.object({
  items: z.array(messageSchema),
  next,
  resume: z
    .string()
    .optional()
    .describe(
      'Only on a page that ends with the newest message. Pass it as `after` at any later time to get the messages that have arrived since.',
    ),
  token: tokenSchema.describe(
    'Covers everything that the node had. After a page that ends with the newest message, pass it as `since` to `/sync`.',
  ),
});

/** The newest message of each key, in topic order like other pages. */
export const statePageSchema = messagePageSchema.omit({ resume: true }).extend({
  token: tokenSchema.describe(
    'Covers everything on this page. To follow the state, pass the token of the first page as `since` to `/sync`, together with `newestPerKey=true`.',
  ),
});

export const pageEndpoints = [
  endpoint({
    method: 'get',
    path: '/topics/{topic}/messages',
    id: 'listMessages',
    tag: 'messages',
    summary: 'Read a topic',
    description:
      'A page in topic order, newest last, for both directions. Without a cursor, reading starts at the oldest message and goes forward; `before=end` starts at the newest and goes backward. Pass `next` as `after` or `before` to continue in the same direction. Reading forward returns every message once, even while others write: messages that reached a node late come at the start of a page.',
    scope: operations.readPage.scope,
    parameters: [topicParameter, tokenParameter, ifNoneMatch],
    query: messagesQuerySchema,
    responses: content(
      'A page of messages; empty for a topic without messages.',
      { name: 'MessagePage', of: messagePageSchema },
      'Link',
      'Grapevine-Consistency',
    ),
    errors: [...readErrors, 'INVALID_TOPIC', 'INVALID_CURSOR', 'NOT_YET'],
    handle: (call, ports) => readPage(call, ports, false, (page) => page),
  }),
  endpoint({
    method: 'get',
    path: '/topics/{topic}/state',
    id: 'readState',
    tag: 'messages',
    summary: 'Read the current state of a topic',
    description:
      'The newest message of each `key`, in pages like those of all messages. A message with an empty body deletes its key, which is then no longer part of the state; messages without a key never are. Send the `Grapevine-Consistency` of each page with the request for the next one. If a key changes meanwhile, its new message follows on a later page and replaces the earlier one.',
    scope: operations.readState.scope,
    parameters: [topicParameter, tokenParameter, ifNoneMatch],
    query: messagesQuerySchema,
    responses: content(
      'A page of messages; empty for a topic without keys.',
      { name: 'StatePage', of: statePageSchema },
      'Link',
      'Grapevine-Consistency',
    ),
    errors: [...readErrors, 'INVALID_TOPIC', 'INVALID_CURSOR', 'NOT_YET'],
    handle: (call, ports) => readPage(call, ports, true, ({ items, next, token }) => ({ items, next, token })),
  }),
];

type Page = z.output<typeof messagePageSchema>;

async function readPage<Body extends PageBody>(
  { request, caller, query }: Call<z.output<typeof messagesQuerySchema>, unknown>,
  { cluster, pages }: EndpointPorts,
  newestPerKey: boolean,
  bodyOf: (page: Page) => Body,
): Promise<Reply<Body>> {
  const consistency = requiredConsistency(request);
  const topic = topicOf(request);
  const { limit, after, before } = query;
  let { key } = query;
  if (key !== undefined && getsAuthor(caller.identity, topic, key)) {
    // The key is first looked up as given, as a service would have written it. If there is no such message, the
    // caller's prefixed key is used.
    const { items } = await cluster.messages(caller, topic, { limit: 1, key, direction: 'backward', consistency });
    const own = userKey(caller.identity.subject, key);
    if (items.length === 0 && messageFilterSchema.shape.key.safeParse(own).success) key = own;
  }
  // If the caller's prefixed key is used, other callers get another page at the same URL, so no cache may share it.
  const isPersonal = key !== query.key;
  const shared = (reply: Reply<Body>): Reply<Body> => ({
    ...reply,
    headers: { ...reply.headers, ...sharedPage(request) },
  });
  const cached = isPersonal ? undefined : await pages.find<Body>(caller.identity, request, consistency);
  if (cached !== undefined) return shared(cached);

  const isBackward = before !== undefined;
  const { writes } = cluster;
  const page = await cluster.messages(caller, topic, {
    limit,
    key,
    after,
    before: before === endOfTopic ? undefined : before,
    direction: isBackward ? 'backward' : 'forward',
    newestPerKey,
    consistency,
  });
  const { items, end, hasNext, hasPrevious, token } = page;
  const [first] = items;
  // A node that has ended its search early names the position in `stop`. Its page can be empty.
  const earlier = isBackward && hasPrevious ? (page.stop ?? (first && encodeCursor(first))) : undefined;
  const later = !isBackward && hasNext ? end : undefined;
  const next = earlier ?? later ?? null;
  const { digest } = page.topic;
  const headers = {
    // The digest identifies the topic's messages, and the URL which of them are on this page. So the ETag needs no hash
    // of the body.
    etag: `W/"${digest}${isPersonal ? `.${hash('sha256', caller.identity.subject, 'base64url')}` : ''}"`,
    [consistencyHeader]: token,
    ...nextLink(request, isBackward ? 'before' : 'after', next),
  };
  const body = bodyOf({ items: items.map(messageView), next, resume: hasNext ? undefined : end, token });
  if (isPersonal) return { headers, body };
  const isFirst = after === undefined && (before === undefined || before === endOfTopic);
  return shared(pages.keep(caller.identity, request, { headers, body, source: sourceOf(page, writes), isFirst }));
}

export function topicOf({ params }: EndpointRequest): string {
  return topicOfSegment(String(params['topic']));
}
