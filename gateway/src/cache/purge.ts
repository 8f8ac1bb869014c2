import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { z } from 'zod';

/** Which responses to remove: the responses of one URL, of all URLs with a prefix, or all. */
export const purgeSchema = z.union([
  z.strictObject({ url: z.string() }),
  z.strictObject({ prefix: z.string().min(1) }),
  z.strictObject({ all: z.literal('true') }),
]);
export type Purge = z.infer<typeof purgeSchema>;

/** Throws `INVALID_ARGUMENT` for any other query. */
export function parsePurge(query: URLSearchParams): Purge {
  const parsed = purgeSchema.safeParse(Object.fromEntries(query));
  if (parsed.success) return parsed.data;
  const found = query.toString() === '' ? 'nothing' : query.toString();
  throw new GrapevineError('INVALID_ARGUMENT', `Found ${found}; expected url=…, prefix=… or all=true.`);
}

/** Returns whether a URI is to be purged. A pattern that starts with a slash matches every host. */
export function purges(purge: Purge): (uri: string) => boolean {
  if ('all' in purge) return () => true;
  if ('url' in purge) return (uri) => addressAs(purge.url, uri) === purge.url;
  return (uri) => addressAs(purge.prefix, uri).startsWith(purge.prefix);
}

function addressAs(pattern: string, uri: string): string {
  return pattern.startsWith('/') ? uri.slice(uri.indexOf('/', 'https://'.length)) : uri;
}
