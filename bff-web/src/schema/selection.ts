import type { MessageFilter } from '@grapevine/shared/contracts/message-filter.ts';
import { builder } from './builder.ts';

const description = 'Only messages that have all of these values.';
const headers = {
  type: 'JSON',
  description: 'An object of names and text values. Other headers do not matter.',
} as const;

export const SelectionFilterInput = builder.inputType('SelectionFilterInput', {
  description,
  fields: (t) => ({
    key: t.string(),
    author: t.string({ description: 'The principal that published it.' }),
    headers: t.field(headers),
  }),
});

export const SelectionFilterType = builder.objectRef<MessageFilter>('SelectionFilter').implement({
  description,
  fields: (t) => ({
    key: t.exposeString('key', { nullable: true }),
    author: t.exposeString('author', { nullable: true }),
    headers: t.expose('headers', { ...headers, nullable: true }),
  }),
});

/** Returns a filter as `messageFilterSchema` takes it, in which nothing is null. */
export function givenFilter(filter: typeof SelectionFilterInput.$inferInput | null | undefined): unknown {
  if (filter == null) return undefined;
  return { key: filter.key ?? undefined, author: filter.author ?? undefined, headers: filter.headers ?? undefined };
}
