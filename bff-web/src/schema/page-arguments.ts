import { limits } from '@grapevine/shared/contracts/limits.ts';
import { topicNameSchema } from '@grapevine/shared/contracts/messages/topic-name.ts';
import { requireCursor, requireToken } from '@grapevine/shared/contracts/positions/client-positions.ts';
import { fromBase64Url, toBase64Url } from '@grapevine/shared/encoding/base64url.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { readFilter } from './messages/message-filter.ts';

type Optional<Value> = Value | null | undefined;

export interface PageArguments {
  readonly first?: Optional<number>;
  readonly after?: Optional<string>;
  readonly last?: Optional<number>;
  readonly before?: Optional<string>;
  readonly consistencyToken?: Optional<string>;
  readonly filter?: Parameters<typeof readFilter>[0];
  readonly newestPerKey?: Optional<boolean>;
}

export interface MessagePageRequest extends ReturnType<typeof readFilter> {
  readonly limit: number;
  readonly direction: 'forward' | 'backward';
  readonly after: string | undefined;
  readonly before: string | undefined;
  readonly consistency: string | undefined;
  readonly newestPerKey: boolean;
}

/** Lists and fragments repeat a field with the same arguments, which can be long. So errors are kept too. */
const decodedPages = new WeakMap<PageArguments, MessagePageRequest | GrapevineError>();

/** Decodes the arguments of a message connection. Throws `INVALID_ARGUMENT` or `INVALID_CURSOR` for invalid values. */
export function readMessagePage(args: PageArguments): MessagePageRequest {
  const decoded = decodedPages.getOrInsertComputed(args, pageOrError);
  if (decoded instanceof GrapevineError) throw decoded;
  return decoded;
}

function pageOrError(args: PageArguments): MessagePageRequest | GrapevineError {
  try {
    return decodePage(args);
  } catch (error) {
    if (error instanceof GrapevineError) return error;
    throw error;
  }
}

function decodePage(args: PageArguments): MessagePageRequest {
  if (args.first != null && args.last != null) {
    throw new GrapevineError('INVALID_ARGUMENT', 'Expected either first or last, found both.');
  }
  return {
    limit: args.last == null ? readSize('first', args.first) : readSize('last', args.last),
    direction: args.last == null ? 'forward' : 'backward',
    after: readCursor('after', args.after),
    before: readCursor('before', args.before),
    consistency: readToken(args.consistencyToken),
    newestPerKey: args.newestPerKey ?? false,
    ...readFilter(args.filter),
  };
}

export function readSize(name: 'first' | 'last', value: Optional<number>): number {
  const size = value ?? limits.defaultPageSize;
  if (size >= 1 && size <= limits.pageSize) return size;
  throw new GrapevineError('INVALID_ARGUMENT', `${name}: expected 1 to ${limits.pageSize}, found ${size}.`);
}

/** Returns the validated token; `undefined` if there is none. */
export function readToken(token: Optional<string>, name = 'consistencyToken'): string | undefined {
  if (token == null) return undefined;
  requireToken(name, token);
  return token;
}

/**
 * Returns the cursor of a topic. It contains the name, which is the position in the list, and is encoded to keep it
 * opaque.
 */
export function topicCursor(name: string): string {
  return toBase64Url(new TextEncoder().encode(name));
}

export function readTopicCursor(cursor: Optional<string>): string | undefined {
  if (cursor == null) return undefined;
  const bytes = fromBase64Url(cursor);
  const name = topicNameSchema.safeParse(new TextDecoder().decode(bytes));
  if (bytes !== undefined && name.success) return name.data;
  throw new GrapevineError('INVALID_CURSOR', 'after: expected the cursor of a topic exactly as it was received.');
}

export function readCursor(name: string, cursor: Optional<string>): string | undefined {
  if (cursor == null) return undefined;
  requireCursor(name, cursor);
  return cursor;
}
