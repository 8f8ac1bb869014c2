/** Filters of subscriptions, syncs and groups. */
import { z } from 'zod';
import { entryLimits, headerName } from '../../log/entry.ts';
import { expected } from '../input/expected.ts';
import { fieldText } from '../input/field-text.ts';
import { fewHeaders } from './message.ts';

/**
 * Size of a filter as JSON, in bytes of UTF-8. In the URL of a request to a node the filter can be three times as long.
 */
const maxFilterBytes = 1_024;

const headerNameSchema = z.string().regex(headerName, expected('a lower-case header name'));

/** A message passes if it has all of these values. Its other headers do not matter. */
export const messageFilterSchema = z
  .strictObject({
    key: fieldText(1, entryLimits.key).optional(),
    author: fieldText(1, entryLimits.author).optional(),
    headers: fewHeaders
      .pipe(z.record(headerNameSchema, fieldText(0, entryLimits.headerValue)))
      .meta({
        type: 'object',
        additionalProperties: { type: 'string' },
        description: 'Values by the lower-case names of headers.',
      })
      .optional(),
  })
  .refine(
    (filter) => new TextEncoder().encode(JSON.stringify(filter)).length <= maxFilterBytes,
    `expected at most ${maxFilterBytes} bytes as JSON`,
  );
export type MessageFilter = z.output<typeof messageFilterSchema>;

/** The fields of a message that filters compare. */
export interface Filterable {
  readonly key?: string | null | undefined;
  readonly author: string;
  readonly headers: Readonly<Record<string, string>>;
}

/** Every message passes if there is no filter. */
export function passesFilter(filter: MessageFilter | undefined, message: Filterable): boolean {
  if (filter === undefined) return true;
  const { key, author, headers = {} } = filter;
  return (
    (key === undefined || key === message.key) &&
    (author === undefined || author === message.author) &&
    Object.entries(headers).every(([name, value]) => message.headers[name] === value)
  );
}

/** Returns equal filters in one form, with sorted headers; undefined for a filter without conditions. */
export function normalFilter(filter: MessageFilter | undefined): MessageFilter | undefined {
  const { key, author, headers = {} } = filter ?? {};
  const sorted = Object.entries(headers).sort(([a], [b]) => (a < b ? -1 : 1));
  const normal = {
    ...(key !== undefined && { key }),
    ...(author !== undefined && { author }),
    ...(sorted.length > 0 && { headers: Object.fromEntries(sorted) }),
  };
  return Object.keys(normal).length === 0 ? undefined : normal;
}
