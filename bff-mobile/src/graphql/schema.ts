/** The root fields. Each has the parameters of its REST endpoint as arguments. */
import { atomicHeader, inOrderHeader } from '@grapevine/shared/contracts/headers.ts';
import { builder } from './builder.ts';
import { endpointField } from './endpoint-field.ts';
import * as results from './results.ts';

const required = { required: true } as const;
const limit = { description: 'Maximum number of items, up to 100. Default: 20.' };

const position = builder.inputType('ReadPosition', {
  fields: (t) => ({
    topic: t.string(required),
    since: t.string({ description: 'The consistency token up to which the user has read the topic.' }),
  }),
});

const filter = builder.inputType('Filter', {
  description: 'Only messages that have all of these values.',
  fields: (t) => ({ key: t.string(), author: t.string(), headers: t.field({ type: 'JSON' }) }),
});

const outboxItem = builder.inputType('OutboxItem', {
  fields: (t) => ({
    topic: t.string(required),
    body: t.string(required),
    idempotencyKey: t.string(required),
    contentType: t.string(),
    key: t.string(),
    headers: t.field({ type: 'JSON', description: 'An object of texts.' }),
  }),
});

const pageArguments = builder.args((t) => ({
  topic: t.string(required),
  limit: t.int(limit),
  key: t.string({ description: 'Only messages with this key.' }),
  after: t.string({ description: '`next` or `resume` of a page that was read forward.' }),
  before: t.string({ description: '`next` of a page that was read backward, or `end` for the newest messages.' }),
}));

const overviewField = endpointField<results.Overview>('readOverview');

builder.queryType({
  fields: (t) => ({
    overview: t.field({
      ...overviewField,
      // An unread count costs as much as in the web API.
      extensions: { ...overviewField.extensions, itemCost: 10 },
      type: results.overview,
      description: 'The first screen: topics in byte order, each with its last message and its unread count.',
      args: {
        topics: t.arg.stringList({ description: 'Names, or prefixes followed by `*`. Default: all topics.' }),
        positions: t.arg({ type: [position], description: 'In other topics, all messages are unread.' }),
        limit: t.arg.int(limit),
        after: t.arg.string({
          description: '`next` of the previous page. Send its `token` as `Grapevine-Consistency`.',
        }),
      },
    }),
    messages: t.field({
      ...endpointField<results.MessagePage>('listMessagesByQuery'),
      type: results.messagePage,
      description: 'A page in topic order, newest last. Without a cursor, it starts at the oldest message.',
      args: pageArguments,
    }),
    state: t.field({
      ...endpointField<results.StatePage>('readStateByQuery'),
      type: results.statePage,
      description: 'The newest message of each key, in pages like those of `messages`.',
      args: pageArguments,
    }),
    sync: t.field({
      ...endpointField<results.Delta>('sync'),
      type: results.delta,
      description: 'The messages that `since` does not cover. Without it, they start with the oldest ones.',
      args: {
        since: t.arg.string({ description: 'The `token` of the last sync, of an overview or of a page.' }),
        topics: t.arg.stringList({ description: 'Names, or prefixes followed by `*`. Default: all topics.' }),
        filter: t.arg({ type: filter }),
        newestPerKey: t.arg.boolean({ description: 'Only messages that are the newest of their key.' }),
        failIfExpired: t.arg.boolean({ description: 'Fails if retention may have removed messages after `since`.' }),
        erasures: t.arg.boolean({ description: 'Whether to fill `erased`.' }),
        limit: t.arg.int(limit),
        wait: t.arg.int({ description: 'Seconds to wait for new messages if there are none yet, up to 25.' }),
      },
    }),
  }),
});

builder.mutationType({
  fields: (t) => ({
    sendOutbox: t.field({
      ...endpointField<results.OutboxResults>('sendOutbox', { inOrder: inOrderHeader, atomic: atomicHeader }),
      type: results.outboxResults,
      description: 'Publishes up to 100 messages in order. If the response is lost, send the same items again.',
      args: {
        items: t.arg({ type: [outboxItem], ...required }),
        acks: t.arg.int({ description: 'Nodes that must have the messages on disk. Default: 1.' }),
        timeoutMs: t.arg.int({ description: 'Longest time to wait for these nodes. Default: 5,000.' }),
        requireAcks: t.arg.boolean({ description: 'Whether fewer nodes are an error (`TOO_FEW_COPIES`).' }),
        inOrder: t.arg.boolean({ description: 'Whether all items after one that gets `QUEUE_FULL` get it too.' }),
        atomic: t.arg.boolean({ description: 'Whether no item is stored if one is refused.' }),
      },
    }),
  }),
});

export const schema = builder.toSchema();
