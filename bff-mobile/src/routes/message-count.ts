import { limits } from '@grapevine/shared/contracts/limits.ts';
import { messageCountSchema, requirePosition } from '@grapevine/shared/contracts/messages/message-count.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { z } from 'zod';
import { clientTokenSchema, requiredConsistency, tokenParameter } from '../contract/consistency-header.ts';
import { readErrors } from '../contract/errors.ts';
import { cursorSchema, ifNoneMatch } from '../contract/requests.ts';
import { content, endpoint } from '../endpoint.ts';
import { topicOf, topicParameter } from './topic-messages.ts';

export const countEndpoints = [
  endpoint({
    method: 'get',
    path: '/topics/{topic}/count',
    id: 'countMessages',
    tag: 'messages',
    summary: 'Count unread messages',
    description: `How many messages of a topic follow a position, up to ${limits.countedMessages}. It includes messages that arrived late. Without a position, it counts from the oldest message.`,
    scope: operations.countMessages.scope,
    parameters: [topicParameter, tokenParameter, ifNoneMatch],
    query: z.strictObject({
      after: cursorSchema.optional().describe('`resume` of a page, or `next` of one that was read forward.'),
      since: clientTokenSchema.optional().describe('Instead of `after`: the `token` of a sync.'),
    }),
    responses: content('The count; 0 for a topic without messages.', { name: 'MessageCount', of: messageCountSchema }),
    errors: [...readErrors, 'INVALID_TOPIC', 'INVALID_CURSOR', 'NOT_YET'],
    async handle({ request, caller, query }, { cluster }) {
      const wanted = { topic: topicOf(request), ...requirePosition(query), consistency: requiredConsistency(request) };
      return { body: await cluster.call(caller, 'countMessages', wanted) };
    },
  }),
];
