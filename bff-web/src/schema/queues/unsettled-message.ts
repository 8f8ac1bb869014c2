import type { ResponseOf } from '@grapevine/shared/contracts/operations.ts';
import type { WaitingMessage } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { repetitionOf } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { builder } from '../builder.ts';
import { readCursor, readSize } from '../page-arguments.ts';
import { groupOf, inspectionRules, pageInfoOf, QueueGroupType } from './queue-group.ts';

const UnsettledMessageType = builder.objectRef<WaitingMessage>('UnsettledMessage').implement({
  description: 'A message that a group has not settled, and what it waits for.',
  fields: (t) => ({
    id: t.exposeID('id'),
    topic: t.exposeString('topic'),
    key: t.exposeString('key', { nullable: true }),
    body: t.string({
      nullable: true,
      description: 'Null if it cannot be read at present, for example because it is corrupted.',
      resolve: async ({ id }, _args, { loaders }) => (await loaders.messages.load(id).catch(() => undefined))?.body,
    }),
    schedule: t.string({
      nullable: true,
      description: 'The cron expression and time zone of a repeated job, such as `0 8 * * * (UTC)`.',
      resolve: async ({ id }, _args, { loaders }) => {
        const repetition = repetitionOf((await loaders.messages.load(id).catch(() => undefined))?.headers ?? {});
        return repetition && `${repetition.cron} (${repetition.timezone})`;
      },
    }),
    publishedAt: t.field({ type: 'DateTime', resolve: ({ publishedMs }) => publishedMs }),
    attempts: t.exposeInt('attempts', { description: 'Failed attempts so far.' }),
    why: t.exposeString('why', {
      description:
        'Why it is not delivered now: `no-worker`, `in-flight`, `recording`, `retry`, `scheduled`, `key` (an earlier message with its key is not settled), `previous-owner` (a worker may still have a message with its key), `damaged` (it waits for its own repair), `repair` (an earlier message is corrupted and may have its key), `in-flight-limit`, `rate-limit`, `paused` or `backlog`. Later releases can add reasons.',
    }),
    until: t.field({
      type: 'DateTime',
      nullable: true,
      description: 'When that ends at the latest, if it is known.',
      resolve: ({ atMs }) => (atMs === undefined ? null : Math.round(atMs)),
    }),
    reason: t.string({
      nullable: true,
      description: 'Why the last attempt failed.',
      resolve: ({ reason }) => reason ?? null,
    }),
    behind: t.id({
      nullable: true,
      description: 'Id of the earlier message with the same key.',
      resolve: ({ behind }) => behind ?? null,
    }),
  }),
});

const UnsettledMessagePageType = builder.objectRef<ResponseOf<'inspectGroup'>>('UnsettledMessagePage').implement({
  description: 'Messages that a group has not settled, in topic order.',
  fields: (t) => ({
    group: t.field({ type: QueueGroupType, resolve: (report) => report }),
    nodes: t.field({ type: [UnsettledMessageType], resolve: ({ unsettled }) => unsettled }),
    pageInfo: t.field({ type: builder.pageInfoRef(), resolve: ({ next }) => pageInfoOf(next) }),
  }),
});

builder.queryField('unsettledMessages', (t) =>
  t.field({
    type: UnsettledMessagePageType,
    description: 'The messages that a group has not settled, and why each one waits.',
    args: { group: t.arg.string({ required: true }), first: t.arg.int(), after: t.arg.string() },
    extensions: { ...inspectionRules, cost: 10 },
    resolve: async (_root, { group, first, after }, { cluster, caller }) =>
      cluster.call(caller, 'inspectGroup', {
        group: groupOf(group),
        limit: readSize('first', first),
        after: readCursor('after', after),
      }),
  }),
);
