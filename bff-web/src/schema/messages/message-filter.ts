import type { PageRequest } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import type { FieldRules } from '@grapevine/bff-core/graphql/field-rules.ts';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { messageFilterSchema, normalFilter } from '@grapevine/shared/contracts/messages/message-filter.ts';
import { z } from 'zod';
import { builder } from '../builder.ts';

const MessageFilterType = builder.inputType('MessageFilter', {
  description:
    'Only messages that match all conditions. A replica searches about 500 messages per page, so a page filtered by `author` or `headers` may have fewer items than requested, or none, although `hasNextPage` is true. Continue with `endCursor` (backward: `hasPreviousPage` and `startCursor`).',
  fields: (t) => ({
    author: t.string({ description: 'The principal that published it.' }),
    key: t.string({ description: 'Selects the history of a key, including messages that end it.' }),
    headers: t.field({ type: 'JSON', description: 'An object of names and text values. Other headers do not matter.' }),
    from: t.field({ type: 'DateTime', description: 'Earliest `createdAt`, inclusive.' }),
    until: t.field({ type: 'DateTime', description: 'Latest `createdAt`, exclusive.' }),
  }),
});
type MessageFilter = typeof MessageFilterType.$inferInput;

/** Longest possible author or key; longer values would not fit into a URL either. */
const nameSchema = z
  .string()
  .max(256)
  .refine((text) => text.isWellFormed(), 'expected well-formed Unicode, found a lone surrogate')
  .nullish();
const namesSchema = z.object({ author: nameSchema, key: nameSchema });

/** Cost of a search by author or headers, compared with the time for one field. */
const searchCost = 20;

/** Returns the additional cost of a field with a filter. */
export const filterCosts: NonNullable<FieldRules['argumentCosts']> = { filter: searchCost };

/** The arguments with which all fields that return pages of messages select some of them. */
export const filterArguments = () =>
  builder.args((t) => ({
    filter: t.field({ type: MessageFilterType }),
    newestPerKey: t.boolean({
      description:
        'The current state of the topic: only the newest message of each `key`. A message with an empty body deletes its key, which is then no longer part of the state; messages without a key never are. To follow the state, subscribe with the `consistencyToken` of the first page.',
    }),
  }));

/** Converts a filter for the request to a node. Clock values begin in 1970, so earlier times are replaced by 0. */
export function readFilter(
  filter: MessageFilter | null | undefined,
): Pick<PageRequest, 'author' | 'key' | 'headers' | 'fromMs' | 'untilMs'> {
  const msOf = (moment: Date | null | undefined): number | undefined =>
    moment == null ? undefined : Math.max(0, moment.getTime());
  const { from, until } = filter ?? {};
  const { author, key } = parseInput(namesSchema, { author: filter?.author, key: filter?.key }, 'filter');
  const { headers } =
    normalFilter(parseInput(messageFilterSchema, { headers: filter?.headers ?? undefined }, 'filter')) ?? {};
  return {
    author: author ?? undefined,
    key: key ?? undefined,
    headers: headers && JSON.stringify(headers),
    fromMs: msOf(from),
    untilMs: msOf(until),
  };
}
