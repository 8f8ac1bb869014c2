import type { FieldRules } from '@grapevine/bff-core/graphql/field-rules.ts';
import type { Member, PresenceChange } from '@grapevine/bff-core/presence/shown-members.ts';
import { listedMembers } from '@grapevine/shared/contracts/cluster/relay.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { builder } from '../builder.ts';

const PresenceMemberType = builder.objectRef<Member>('PresenceMember').implement({
  description: 'A client that is present in a topic.',
  fields: (t) => ({
    id: t.exposeID('id', { description: 'The same for all connections of one author with one session.' }),
    author: t.exposeString('author', { description: 'The authenticated principal.' }),
    state: t.expose('state', { type: 'JSON', nullable: true }),
  }),
});

const list: FieldRules = { items: listedMembers };

const PresenceChangeType = builder.objectRef<PresenceChange>('PresenceChange').implement({
  description: `How the list of a topic's members has changed. It has at most ${listedMembers}.`,
  fields: (t) => ({
    joined: t.expose('joined', { type: [PresenceMemberType], extensions: { ...list } }),
    updated: t.expose('updated', { type: [PresenceMemberType], extensions: { ...list } }),
    left: t.exposeIDList('left'),
    count: t.exposeInt('count', { description: 'All members, including those that are not listed.' }),
    isWholeList: t.exposeBoolean('isWholeList', {
      description: 'Whether `joined` replaces your list, as in the first result and after a lost connection.',
    }),
  }),
});

const joining: FieldRules = { scope: operations.publish.scope };
const reading: FieldRules = { scope: operations.readPage.scope };

builder.subscriptionField('join', (t) =>
  t.field({
    type: PresenceMemberType,
    description:
      'Makes the caller a member of a topic until the subscription ends. Its only result is the member. To change the state, join with the same session, then end the earlier subscription.',
    args: {
      topic: t.arg.string({ required: true }),
      session: t.arg.string({
        required: true,
        description: 'Tells the tabs and devices of a principal apart: 1 to 64 of A-Z a-z 0-9 _ -.',
      }),
      state: t.arg({ type: 'JSON' }),
    },
    extensions: { ...joining },
    subscribe: (_root, { topic, session, state }, { presence, caller }) =>
      presence.join(caller, { topic, session, state }),
    resolve: (member: Member) => member,
  }),
);

builder.subscriptionField('presenceChanged', (t) =>
  t.field({
    type: PresenceChangeType,
    description: 'Changes of the members of a topic. In the first result, all current members join.',
    args: { topic: t.arg.string({ required: true }) },
    extensions: { ...reading },
    subscribe: (_root, { topic }, { presence, caller }) => presence.changes(caller, topic),
    resolve: (change: PresenceChange) => change,
  }),
);
