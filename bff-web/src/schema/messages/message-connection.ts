import type { FieldRules } from '@grapevine/bff-core/graphql/field-rules.ts';
import type { Message } from '@grapevine/shared/contracts/messages/message.ts';
import { requireTopicName } from '@grapevine/shared/contracts/messages/topic-name.ts';
import type { MessagesResponse } from '@grapevine/shared/contracts/node-api.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { messageCursor } from '@grapevine/shared/contracts/positions/cursor.ts';
import { pageCursors } from '@grapevine/shared/contracts/positions/page-cursors.ts';
import type { GraphContext } from '../../context/graph-context.ts';
import { builder } from '../builder.ts';
import { type MessagePageRequest, readMessagePage } from '../page-arguments.ts';
import { MessageType } from './message.ts';
import { filterArguments, filterCosts } from './message-filter.ts';

/** A page, and the direction in which it was requested. */
interface MessagePage extends MessagesResponse {
  readonly direction: 'forward' | 'backward';
}

interface MessageEdge {
  readonly cursor: string;
  readonly node: Message;
}

const MessageEdgeType = builder.objectRef<MessageEdge>('MessageEdge').implement({
  fields: (t) => ({
    cursor: t.exposeString('cursor', {
      description:
        'Position of the message, valid at every replica. Pass it as `after` to get all messages that were not on this or earlier pages, including late arrivals.',
    }),
    node: t.expose('node', { type: MessageType }),
  }),
});

export const MessageConnectionType = builder.objectRef<MessagePage>('MessageConnection').implement({
  description: 'One page of a topic, oldest message first for both directions. The order is the same on every replica.',
  fields: (t) => ({
    edges: t.field({ type: [MessageEdgeType], resolve: edgesOf }),
    pageInfo: t.field({
      type: builder.pageInfoRef(),
      resolve: (page) => {
        const { start = null, end = null } = pageCursors(page, page.direction);
        return { hasNextPage: page.hasNext, hasPreviousPage: page.hasPrevious, startCursor: start, endCursor: end };
      },
    }),
    totalCount: t.int({ description: 'Messages in the topic.', resolve: ({ topic }) => topic.count }),
    consistencyToken: t.string({
      description: 'Covers everything on this page.',
      resolve: ({ token }, _args, { reportShownToken }) => {
        reportShownToken?.(token);
        return token;
      },
    }),
  }),
});

/**
 * Returns one page of `topic`. Throws `INVALID_TOPIC`, `INVALID_ARGUMENT`, `INVALID_CURSOR`, or the cluster's error.
 */
export async function readMessages(
  topic: string,
  asked: MessagePageRequest,
  context: GraphContext,
): Promise<MessagePage> {
  const consistency = asked.consistency ?? context.consistency;
  const page = await context.cluster.messages(context.caller, requireTopicName(topic), { ...asked, consistency });
  context.reportPage(page);
  // The page was read with the token in its argument, so the token in the request's header is reported separately.
  if (asked.consistency !== undefined && context.consistency !== undefined) context.reportToken(context.consistency);
  return { ...page, direction: asked.direction };
}

const rules: FieldRules = { scope: operations.readPage.scope, standsWithTopics: true, argumentCosts: filterCosts };

builder.queryField('messages', (t) =>
  t.field({
    type: MessageConnectionType,
    description:
      'Messages of a topic, in pages. `first` reads forward and `last` backward; `last` without `before` starts at the newest message.',
    args: {
      topic: t.arg.string({ required: true }),
      ...t.arg.connectionArgs(),
      ...filterArguments(),
      consistencyToken: t.arg.string({ description: 'The response includes everything that the token covers.' }),
    },
    extensions: { ...rules },
    resolve: (_root, { topic, ...args }, context) => readMessages(topic, readMessagePage(args), context),
  }),
);

function edgesOf(page: MessagePage): MessageEdge[] {
  return page.items.map((node, i) => ({ cursor: messageCursor(page, node, i), node }));
}
