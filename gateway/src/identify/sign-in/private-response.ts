/**
 * Matches the directives of `Cache-Control` that let shared caches store a response. It also matches `private`, because
 * `private` with a list of headers would allow sharing the rest of the response.
 */
const forSharedCaches = /(^|,)\s*(public|s-maxage\s*=[^,]*|private(\s*=\s*("[^"]*"|[^,]*))?)\s*(?=,|$)/gi;
/**
 * These headers override `Cache-Control`: in the caches that the headers name (RFC 9213), in some CDNs, and in nginx.
 */
const overriding = /^(?:.+-cache-control|surrogate-control|x-accel-expires)$/;

/**
 * Returns the headers of a response to a request that a cookie may have admitted, as alternating names and values.
 * Caches in front of the gateway know that `Authorization` makes a response private, but not that a cookie does. `Vary`
 * keeps the browser from showing the response to its next user.
 */
export function asPrivate(headers: readonly string[]): string[] {
  const kept: string[] = [];
  const directives: string[] = [];
  for (let index = 0; index < headers.length; index += 2) {
    const name = headers[index] ?? '';
    const value = headers[index + 1] ?? '';
    if (name === 'cache-control') directives.push(value);
    else if (!overriding.test(name)) kept.push(name, value);
  }
  const others = directives
    .join(', ')
    .replace(forSharedCaches, '')
    .replace(/^[\s,]+/, '');
  return [...kept, 'cache-control', others === '' ? 'private' : `private, ${others}`, 'vary', 'cookie'];
}
