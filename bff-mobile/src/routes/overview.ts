import { requireTokens } from '@grapevine/bff-core/cluster-client/unread-counts.ts';
import { consistencyHeader } from '@grapevine/shared/contracts/headers.ts';
import { boundedList } from '@grapevine/shared/contracts/input/bounded-list.ts';
import { tokenSchema } from '@grapevine/shared/contracts/input/identifiers.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { selectionLimits } from '@grapevine/shared/contracts/messages/selection.ts';
import { requireTopicPattern } from '@grapevine/shared/contracts/messages/topic-pattern.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { closeSignal } from '@grapevine/shared/http/close-signal.ts';
import { z } from 'zod';
import { requiredConsistency, tokenParameter } from '../contract/consistency-header.ts';
import { bodyErrors, readErrors } from '../contract/errors.ts';
import { messageSchema, messageView } from '../contract/message.ts';
import { namesQuerySchema } from '../contract/requests.ts';
import { next } from '../contract/responses.ts';
import { endpoint } from '../endpoint.ts';
import { positionSchema, unreadCountSchema } from './unread.ts';

export const incompleteText =
  'True if the last message or the count cannot be read now. Keep what the app shows for the topic, and ask again later.';

export const overviewSchema = z.object({
  items: z.array(
    z.object({
      topic: z.string(),
      last: messageSchema.optional().describe('The newest message. Absent if it is being erased or cannot be read.'),
      unread: unreadCountSchema.shape.count,
      exact: unreadCountSchema.shape.exact,
      incomplete: z.boolean().optional().describe(incompleteText),
    }),
  ),
  next,
  token: tokenSchema.describe('Pass the token of the first page as `since` to `/sync` to get all later messages.'),
});

export const overviewEndpoints = [
  endpoint({
    method: 'post',
    path: '/overview',
    id: 'readOverview',
    tag: 'topics',
    summary: 'Read the first screen',
    description:
      'The topics that have messages and that the caller may read, in byte order of their names, each with its last message and its unread count. To get the next page, pass `next` as `after`, and the `token` of the first page as `Grapevine-Consistency`. It changes nothing: it is a POST because the tokens would not fit into a URL.',
    scope: operations.readOverview.scope,
    parameters: [tokenParameter],
    query: namesQuerySchema,
    body: {
      name: 'OverviewRequest',
      of: z.strictObject({
        topics: boundedList(z.string(), 1, selectionLimits.topics).optional(),
        positions: boundedList(positionSchema, 0, limits.unreadTopics).optional(),
      }),
      documented: z.strictObject({
        topics: z
          .array(z.string())
          .min(1)
          .max(selectionLimits.topics)
          .optional()
          .describe('Topic names, or prefixes followed by `*`. Default: all topics.'),
        positions: z
          .array(positionSchema)
          .max(limits.unreadTopics)
          .optional()
          .describe('How far the user has read. In other topics, all messages are unread.'),
      }),
      example: { topics: ['rooms/*'] },
    },
    responses: [
      {
        status: 200,
        description: 'A page of topics, as they were at the moment of `token`.',
        schema: { name: 'Overview', of: overviewSchema },
        headers: ['Grapevine-Consistency'],
      },
    ],
    // Programs with generated clients can name the status of `NOT_FOUND`, so that error stays in the OpenAPI document.
    errors: [...readErrors, ...bodyErrors, 'INVALID_TOPIC', 'INVALID_CURSOR', 'NOT_YET', 'NOT_FOUND'],
    async handle({ request, caller, query, body: { topics = ['*'], positions = [] } }, { cluster }) {
      requireTokens('positions', positions);
      const overview = await cluster.call({ ...caller, signal: closeSignal(request.socket) }, 'readOverview', {
        ...query,
        topics: topics.map(requireTopicPattern),
        positions,
        consistency: requiredConsistency(request),
      });
      const items = overview.items.map(({ topic, last, unread: { count, exact }, lacks }) => ({
        topic,
        last: last && messageView(last),
        unread: count,
        exact,
        incomplete: lacks && true,
      }));
      return { headers: { [consistencyHeader]: overview.token }, body: { ...overview, items } };
    },
  }),
];
