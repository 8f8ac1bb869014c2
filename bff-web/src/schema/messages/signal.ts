import type { FieldRules } from '@grapevine/bff-core/graphql/field-rules.ts';
import type { Signal } from '@grapevine/bff-core/presence/watched-topics.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { builder } from '../builder.ts';

const SignalType = builder.objectRef<Signal>('Signal').implement({
  description: 'A message that is not stored. It arrives at most once.',
  fields: (t) => ({
    topic: t.exposeString('topic'),
    author: t.exposeString('author', { description: 'The authenticated principal that sent it.' }),
    body: t.expose('body', { type: 'JSON', nullable: true }),
  }),
});

const sending: FieldRules = { scope: operations.publish.scope, overSocket: true };
const reading: FieldRules = { scope: operations.readPage.scope };

builder.mutationField('signal', (t) =>
  t.boolean({
    description: 'Sends a signal to the current readers of a topic. It can also be sent on a WebSocket. Returns true.',
    args: { topic: t.arg.string({ required: true }), body: t.arg({ type: 'JSON' }) },
    extensions: { ...sending },
    async resolve(_root, { topic, body }, { presence, caller }) {
      await presence.signal(caller, topic, body);
      return true;
    },
  }),
);

builder.subscriptionField('signals', (t) =>
  t.field({
    type: [SignalType],
    description:
      'The signals of a topic; those that arrive together in one result. The first result says that the subscription has begun, and may be empty.',
    args: { topic: t.arg.string({ required: true }) },
    extensions: { ...reading },
    subscribe: (_root, { topic }, { presence, caller }) => presence.signals(caller, topic),
    resolve: (signals: readonly Signal[]) => signals,
  }),
);
