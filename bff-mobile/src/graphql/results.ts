/** The types of results. They have the fields of the REST responses. */
import type { FieldRules } from '@grapevine/bff-core/graphql/field-rules.ts';
import { defaultContentType } from '@grapevine/shared/contracts/messages/media-type.ts';
import type { z } from 'zod';
import type { messageSchema } from '../contract/message.ts';
import { maxOutboxItems, type outboxSchema } from '../routes/outbox.ts';
import { incompleteText, type overviewSchema } from '../routes/overview.ts';
import type { syncSchema } from '../routes/sync.ts';
import type { messagePageSchema, statePageSchema } from '../routes/topic-messages.ts';
import { builder } from './builder.ts';

export type Overview = z.output<typeof overviewSchema>;
export type MessagePage = z.output<typeof messagePageSchema>;
export type StatePage = z.output<typeof statePageSchema>;
export type Delta = z.output<typeof syncSchema>;
export type OutboxResults = z.output<typeof outboxSchema>;
type OutboxResult = OutboxResults['results'][number];

const nullable = { nullable: true } as const;
const next = { ...nullable, description: 'Continues in the same direction; null at the end.' } as const;
const token = { description: 'Pass it as `since` to `sync` to get the messages that arrive later.' };

const message = builder.objectRef<z.output<typeof messageSchema>>('Message').implement({
  fields: (t) => ({
    id: t.exposeID('id'),
    topic: t.exposeString('topic'),
    author: t.exposeString('author'),
    at: t.exposeString('at', { description: 'When the first node accepted it: ISO 8601 in UTC with milliseconds.' }),
    body: t.exposeString('body'),
    contentType: t.string({ resolve: ({ contentType = defaultContentType }) => contentType }),
    key: t.exposeString('key', nullable),
    headers: t.field({ type: 'JSON', description: 'An object of texts.', resolve: ({ headers = {} }) => headers }),
    origin: t.exposeString('origin'),
    seq: t.expose('seq', { type: 'BigInt' }),
  }),
});

const topicOverview = builder.objectRef<Overview['items'][number]>('TopicOverview').implement({
  fields: (t) => ({
    topic: t.exposeString('topic'),
    last: t.expose('last', { type: message, ...nullable, description: 'Null if it is being erased or unreadable.' }),
    unread: t.exposeInt('unread', { description: 'Messages of others after the position, up to 99.' }),
    exact: t.exposeBoolean('exact', { description: 'False if the node stopped counting, so that there can be more.' }),
    incomplete: t.boolean({ description: incompleteText, resolve: ({ incomplete = false }) => incomplete }),
  }),
});

export const overview = builder.objectRef<Overview>('Overview').implement({
  fields: (t) => ({
    items: t.expose('items', { type: [topicOverview] }),
    next: t.exposeString('next', next),
    token: t.exposeString('token', token),
  }),
});

export const messagePage = builder.objectRef<MessagePage>('MessagePage').implement({
  fields: (t) => ({
    items: t.expose('items', { type: [message] }),
    next: t.exposeString('next', next),
    resume: t.exposeString('resume', {
      ...nullable,
      description: 'Only on a page that ends with the newest message. Pass it as `after` at any later time.',
    }),
    token: t.exposeString('token', token),
  }),
});

export const statePage = builder.objectRef<StatePage>('StatePage').implement({
  fields: (t) => ({
    items: t.expose('items', { type: [message] }),
    next: t.exposeString('next', next),
    token: t.exposeString('token', token),
  }),
});

export const delta = builder.objectRef<Delta>('Delta').implement({
  fields: (t) => ({
    items: t.expose('items', { type: [message] }),
    erased: t.idList({ description: 'With `erasures`: ids of erased messages.', resolve: ({ erased = [] }) => erased }),
    token: t.exposeString('token', token),
    more: t.exposeBoolean('more', { description: 'Whether to send the next request immediately.' }),
  }),
});

const itemError = builder.objectRef<NonNullable<OutboxResult['error']>>('ItemError').implement({
  fields: (t) => ({
    code: t.exposeString('code'),
    detail: t.exposeString('detail'),
    retryable: t.exposeBoolean('retryable', { description: 'If false, change the item or drop it.' }),
    retryAfter: t.exposeInt('retryAfter', { ...nullable, description: 'Seconds to wait before a retry.' }),
  }),
});

const outboxResult = builder.objectRef<OutboxResult>('OutboxResult').implement({
  description: 'Has either `error`, or all other fields.',
  fields: (t) => ({
    idempotencyKey: t.exposeString('idempotencyKey', nullable),
    // If this field were called `id`, normalizing caches would store the result in place of the message.
    messageId: t.exposeID('id', nullable),
    heldBy: t.exposeInt('heldBy', { ...nullable, description: 'Nodes that have the message on disk.' }),
    duplicate: t.exposeBoolean('duplicate', { ...nullable, description: 'Whether an earlier request had stored it.' }),
    idMayChange: t.exposeBoolean('idMayChange', nullable),
    error: t.expose('error', { type: itemError, ...nullable }),
  }),
});

export const outboxResults = builder.objectRef<OutboxResults>('OutboxResults').implement({
  fields: (t) => ({
    results: t.expose('results', {
      type: [outboxResult],
      description: 'One for each item, in the same order.',
      extensions: { items: maxOutboxItems } satisfies FieldRules,
    }),
    token: t.exposeString('token', { ...nullable, description: 'Covers all accepted messages.' }),
  }),
});
