import type { ErasureEvent } from '@grapevine/bff-core/cluster-client/feeds/subscription.ts';
import type { FieldRules } from '@grapevine/bff-core/graphql/field-rules.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { failIfExpiredText } from '@grapevine/shared/contracts/positions/expired-history.ts';
import { builder } from '../builder.ts';
import { readSelection, topicArguments } from './selection.ts';
import { startToken } from './start-token.ts';

const ErasureEventType = builder.objectRef<ErasureEvent>('ErasureEvent').implement({
  fields: (t) => ({
    id: t.exposeID('id', { description: 'Id of the erased message. Remove your copies of its text.' }),
    consistencyToken: t.exposeString('token', {
      description:
        'Pass the last one as `since` to continue after a lost connection. Some events can then be repeated.',
    }),
  }),
});

const rules: FieldRules = { scope: operations.stream.scope };

builder.subscriptionField('messageErased', (t) =>
  t.field({
    type: ErasureEventType,
    description: 'Requested erasures of messages of topics. Without `since`, only new ones.',
    args: {
      ...topicArguments(),
      since: t.arg.string(),
      failIfExpired: t.arg.boolean({ description: failIfExpiredText }),
    },
    extensions: { ...rules },
    subscribe: async (_root, { since, failIfExpired, ...topics }, { cluster, caller }) =>
      cluster.erasures(caller, {
        ...readSelection(topics),
        since: await startToken(cluster, since),
        failIfExpired: failIfExpired ?? false,
      }),
    resolve: (event: ErasureEvent) => event,
  }),
);
