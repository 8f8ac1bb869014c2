import type { IncomingHttpHeaders } from 'node:http';

/** `private` with a list of headers would allow sharing the rest. */
const forSharedCaches = /(^|,)\s*(public|s-maxage\s*=[^,]*|private(\s*=\s*("[^"]*"|[^,]*))?)\s*(?=,|$)/gi;

/**
 * Returns the headers of a response to a request with a session. Caches in front of the gateway know that
 * `Authorization` makes a response private, but not that a cookie does. `Vary` keeps the browser from showing it to its
 * next user.
 */
export function asPrivate(headers: IncomingHttpHeaders): IncomingHttpHeaders {
  const others = (headers['cache-control'] ?? '').replace(forSharedCaches, '').replace(/^[\s,]+/, '');
  return {
    ...headers,
    'cache-control': others === '' ? 'private' : `private, ${others}`,
    // These would override `Cache-Control` (RFC 9213).
    'cdn-cache-control': undefined,
    'surrogate-control': undefined,
    vary: headers.vary === undefined ? 'cookie' : `${headers.vary}, cookie`,
  };
}
