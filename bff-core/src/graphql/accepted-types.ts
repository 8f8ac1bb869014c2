import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { LRUCache } from 'lru-cache';
import Negotiator from 'negotiator';

export const eventStream = 'text/event-stream';
/** Media types of a single result. The client's weights decide only within one list; an earlier list wins. */
const resultTypes = [
  ['application/json', 'application/graphql-response+json'],
  [eventStream],
  ['multipart/mixed'],
] as const;

/** Media type of the result of a query or mutation. */
export type ResultType = (typeof resultTypes)[number][number];

/** What the Accept header of a request allows. */
export interface AcceptedTypes {
  readonly resultType: ResultType;
  /** Whether subscriptions are possible. */
  readonly hasStreams: boolean;
}

/** A parameter of a media type, other than the weight `q`. */
const parameter = /;\s*(?!q\s*=)[^\s;,="]+\s*=\s*(?:"(?:[^"\\]|\\.)*"|[^\s;,"]*)/gi;

/**
 * The result of `negotiate` for each Accept header. Each kind of client always sends the same header, so a hundred are
 * plenty.
 */
const negotiated = new LRUCache<string, AcceptedTypes>({ max: 100, memoMethod: negotiate });

/** Throws `NOT_ACCEPTABLE` if the header allows no type of result. */
export function acceptedTypes(accept: string | undefined): AcceptedTypes {
  return negotiated.memo(accept || '*/*');
}

function negotiate(accept: string): AcceptedTypes {
  const resultType = resultTypes.map((types) => preferredType(accept, types)).find((type) => type !== undefined);
  if (resultType !== undefined) return { resultType, hasStreams: preferredType(accept, [eventStream]) !== undefined };
  throw notAcceptable(`application/json, application/graphql-response+json or ${eventStream}`, accept);
}

/**
 * Returns the member of `types` that the client prefers. Parameters such as a charset or a protocol version do not
 * exclude a type.
 */
export function preferredType<Type extends string>(accept: string, types: readonly Type[]): Type | undefined {
  const type = new Negotiator({ headers: { accept: accept.replace(parameter, '') || '*/*' } }).mediaType([...types]);
  return types.find((one) => one === type);
}

export function notAcceptable(allowed: string, found: string | null): GrapevineError {
  return new GrapevineError('NOT_ACCEPTABLE', `Expected an Accept header that allows ${allowed}; found ${found}.`);
}
