/**
 * The gateway checks the caller's scope before it uses its cache, and all callers with the scope read the same
 * messages, so it can share responses between them. For all other caches, responses are private.
 */
import type { IncomingMessage } from 'node:http';
import { consistencyHeader, gatewayCacheHeader } from '@grapevine/shared/contracts/headers.ts';

/**
 * Responses depend on the caller and must be revalidated. A 304 has these headers too, because caches copy them from a
 * 304.
 */
export const clientCacheHeaders = {
  'cache-control': 'private, no-cache',
  vary: `${consistencyHeader}, accept-encoding`,
} as const;

/**
 * Seconds for which the gateway may use a stale response while this service is unavailable, which is enough for a
 * restart. The gateway cannot learn meanwhile that a message was erased, so the message stays readable for this time.
 */
const staleIfErrorSeconds = 5;
/** Seconds for which a message may be cached. Messages never change, but they can be erased. */
const messageSeconds = 2;

export const sharedMessage = {
  [gatewayCacheHeader]: `public, max-age=${messageSeconds}, stale-if-error=${staleIfErrorSeconds}`,
};
const revalidated = { [gatewayCacheHeader]: `public, max-age=0, stale-if-error=${staleIfErrorSeconds}` };

/** Lets the gateway cache a page, but revalidate it for every request, so that clients see new messages immediately. */
export function sharedPage({ headers }: Pick<IncomingMessage, 'headers'>): Readonly<Record<string, string>> {
  // A response for a consistency token is specific to one client, so caching it does not help others.
  return headers[consistencyHeader] === undefined ? revalidated : {};
}
