import type { MessageFilter } from '@grapevine/shared/contracts/messages/message-filter.ts';
import { parseSelection, type Selection } from '@grapevine/shared/contracts/messages/selection.ts';
import { builder } from '../builder.ts';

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

type GivenFilter = typeof SelectionFilterInput.$inferInput | null | undefined;

/** The arguments with which a subscription selects topics. */
export const topicArguments = () =>
  builder.args((t) => ({
    topic: t.string({
      description: 'A topic, or a prefix followed by `*`. Only topics that the caller may read have events.',
    }),
    topics: t.stringList({ description: 'Several of these, instead of `topic` or besides it. At most 100 in all.' }),
  }));

/** Throws `INVALID_TOPIC` or `INVALID_ARGUMENT`. */
export function readSelection(
  {
    topic,
    topics,
  }: { readonly topic?: string | null | undefined; readonly topics?: readonly string[] | null | undefined },
  filter?: GivenFilter,
): Selection {
  return parseSelection([...(topic == null ? [] : [topic]), ...(topics ?? [])], givenFilter(filter));
}

/** Returns a filter as `messageFilterSchema` takes it, in which nothing is null. */
export function givenFilter(filter: GivenFilter): unknown {
  if (filter == null) return undefined;
  return { key: filter.key ?? undefined, author: filter.author ?? undefined, headers: filter.headers ?? undefined };
}
