import type { Sighting } from '@grapevine/bff-core/cluster-client/streams/sightings.ts';
import type { FieldRules } from '@grapevine/bff-core/graphql/field-rules.ts';
import { requireTopicName } from '@grapevine/shared/contracts/messages/topic-name.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { requireScope } from '@grapevine/shared/identity/identity.ts';
import { builder } from '../builder.ts';

const SightingType = builder.objectRef<Sighting>('Sighting').implement({
  description: 'A node now returns a message to readers.',
  fields: (t) => ({
    node: t.exposeID('node'),
    id: t.exposeID('id', {
      nullable: true,
      description:
        'Id of the message. Null in the first event of each node, which reports that the node is being watched.',
    }),
    atMs: t.exposeFloat('atMs', {
      description:
        'Time at which this BFF received the event, in milliseconds. Only differences between two events are meaningful.',
    }),
  }),
});

/** Cost of a stream from every node. */
const rules: FieldRules = { scope: operations.members.scope, cost: 50 };

builder.subscriptionField('messageSeen', (t) =>
  t.field({
    type: SightingType,
    description: 'New messages of a topic, with one event for each node that returns them.',
    args: { topic: t.arg.string({ required: true }) },
    extensions: { ...rules },
    subscribe(_root, { topic }, { cluster, caller }) {
      // A node that refuses its stream looks like a node that is down, and would be asked again for ever.
      requireScope(caller.identity, operations.stream.scope);
      return cluster.sightings(caller, requireTopicName(topic));
    },
    resolve: (sighting: Sighting) => sighting,
  }),
);
