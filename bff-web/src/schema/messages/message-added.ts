import type { MessageEvent } from '@grapevine/bff-core/cluster-client/feeds/subscription.ts';
import type { FieldRules } from '@grapevine/bff-core/graphql/field-rules.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { failIfExpiredText } from '@grapevine/shared/contracts/positions/expired-history.ts';
import { isEndUser } from '@grapevine/shared/end-users/end-user.ts';
import { sentParts } from '../../limits/sent-parts.ts';
import { builder } from '../builder.ts';
import { MessageType } from './message.ts';
import { readSelection, SelectionFilterInput, topicArguments } from './selection.ts';
import { startToken } from './start-token.ts';

const MessageEventType = builder.objectRef<MessageEvent>('MessageEvent').implement({
  fields: (t) => ({
    message: t.expose('message', { type: MessageType }),
    consistencyToken: t.exposeString('token', {
      description: 'Pass the last one as `since` to continue after a lost connection, without gaps or duplicates.',
    }),
  }),
});

const rules: FieldRules = { scope: operations.stream.scope };

builder.subscriptionField('messageAdded', (t) =>
  t.field({
    type: MessageEventType,
    description: 'Messages of topics as they arrive at a replica. Without `since`, only new ones.',
    args: {
      ...topicArguments(),
      filter: t.arg({
        type: SelectionFilterInput,
        description: 'The token of an event also covers the skipped messages before it.',
      }),
      since: t.arg.string(),
      failIfExpired: t.arg.boolean({ description: failIfExpiredText }),
      newestPerKey: t.arg.boolean({
        description:
          'Only messages that are the newest of their `key`, to follow the state of the topic: start with the `consistencyToken` of its first page. An empty body deletes the key.',
      }),
    },
    extensions: { ...rules },
    subscribe: async (_root, { filter, since, newestPerKey, failIfExpired, ...topics }, { cluster, caller }, info) =>
      cluster.stream(caller, {
        ...readSelection(topics, filter),
        since: await startToken(cluster, since),
        failIfExpired: failIfExpired ?? false,
        newestPerKey: newestPerKey ?? false,
        sent: isEndUser(caller.identity) ? sentParts(info) : undefined,
      }),
    resolve: (event: MessageEvent) => event,
  }),
);
