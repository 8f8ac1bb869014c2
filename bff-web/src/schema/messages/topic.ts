import type { Caller } from '@grapevine/bff-core/cluster-client/caller.ts';
import type { FieldRules } from '@grapevine/bff-core/graphql/field-rules.ts';
import { requireTopicName } from '@grapevine/shared/contracts/messages/topic-name.ts';
import { requireTopicPattern } from '@grapevine/shared/contracts/messages/topic-pattern.ts';
import type { Topic, TopicsResponse } from '@grapevine/shared/contracts/node-api.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { readerOf } from '@grapevine/shared/identity/reader-of.ts';
import { topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import { hlcHexMs } from '@grapevine/shared/log/hlc.ts';
import { builder } from '../builder.ts';
import { NodeType, topicId } from '../node.ts';
import { readMessagePage, readSize, readTopicCursor, topicCursor } from '../page-arguments.ts';
import { MessageConnectionType, readMessages } from './message-connection.ts';
import { filterArguments, filterCosts } from './message-filter.ts';

const pageRules: FieldRules = { argumentCosts: filterCosts };

const TopicType = builder.objectRef<Topic>('Topic').implement({
  description: 'A topic exists as soon as it has a message.',
  interfaces: [NodeType],
  fields: (t) => ({
    id: t.id({ description: 'Id for `node`.', resolve: ({ name }) => topicId(name) }),
    name: t.exposeString('name'),
    count: t.exposeInt('count', { description: 'Number of messages.' }),
    digest: t.exposeString('digest', {
      description: 'Sum of the message ids modulo 2^256, in hex: equal on replicas with the same messages.',
    }),
    lastMessageAt: t.field({ type: 'DateTime', resolve: ({ lastHlc }) => hlcHexMs(lastHlc) }),
    messages: t.field({
      type: MessageConnectionType,
      args: { ...t.arg.connectionArgs(), ...filterArguments(), consistencyToken: t.arg.string() },
      extensions: { ...pageRules },
      // Invalid arguments throw at once, so that the executor does not try them for the other topics.
      resolve: ({ name }, args, context) => readMessages(name, readMessagePage(args), context),
    }),
  }),
});

const TopicEdgeType = builder.objectRef<Topic>('TopicEdge').implement({
  fields: (t) => ({
    cursor: t.string({ resolve: ({ name }) => topicCursor(name) }),
    node: t.field({ type: TopicType, resolve: (topic) => topic }),
  }),
});

/** `after` is the cursor in the request. */
const TopicConnectionType = builder
  .objectRef<Omit<TopicsResponse, 'token'> & { readonly after: string | undefined }>('TopicConnection')
  .implement({
    description: 'Topics in byte order of their names.',
    fields: (t) => ({
      edges: t.field({ type: [TopicEdgeType], resolve: ({ items }) => items }),
      pageInfo: t.field({
        type: builder.pageInfoRef(),
        resolve: ({ items, next, after }) => ({
          hasNextPage: next !== null,
          // Topics can only be read forward, so a previous page exists only if the request has a cursor.
          hasPreviousPage: after !== undefined,
          startCursor: cursorOf(items.at(0)),
          endCursor: cursorOf(items.at(-1)),
        }),
      }),
    }),
  });

const rules: FieldRules = { scope: operations.readTopic.scope };

builder.queryFields((t) => ({
  topics: t.field({
    type: TopicConnectionType,
    args: {
      first: t.arg.int(),
      after: t.arg.string(),
      pattern: t.arg.string({ description: 'Only the topics that it selects: a name, or a prefix followed by `*`.' }),
    },
    extensions: { ...rules },
    resolve: async (_root, args, { cluster, caller, consistency, reportToken }) => {
      const after = readTopicCursor(args.after);
      const limit = readSize('first', args.first);
      const reader = args.pattern == null ? caller : limitedTo(caller, requireTopicPattern(args.pattern));
      if (reader.identity.scopes.length === 0) return { items: [], next: null, after };
      const page = await cluster.call(reader, 'listTopics', { limit, after, consistency });
      reportToken(page.token);
      return { ...page, after };
    },
  }),
  topic: t.field({
    type: TopicType,
    nullable: true,
    description: 'The topic with this name; null if it has no messages.',
    args: { name: t.arg.string({ required: true }) },
    extensions: { ...rules },
    resolve: (_root, { name }, { cluster, caller, consistency }) =>
      cluster.find(caller, 'readTopic', { topic: requireTopicName(name), consistency }),
  }),
}));

/** Nodes list the topics that a caller may read, so a caller with fewer permissions gets a filtered list. */
function limitedTo(caller: Caller, pattern: string): Caller {
  const topics = topicAccess(caller.identity, 'messages:read').within([pattern]);
  return { ...caller, identity: readerOf(caller.identity, topics) };
}

function cursorOf(topic: Topic | undefined): string | null {
  return topic === undefined ? null : topicCursor(topic.name);
}
