/**
 * The cookies that services of forward auth set while they admit a request, such as the cookie of a renewed session.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { withoutOwnSetCookies } from '../../identify/sign-in/cookies.ts';
import type { EdgeRequest, RequestContext } from '../../request/request-context.ts';

/**
 * Adds the cookies of a service's response to whatever response the client will get, also to an error: the service may
 * no longer accept the old cookies. New cookies replace cookies with the same names from earlier responses.
 */
export function returnCookies(received: IncomingHttpHeaders, context: RequestContext): void {
  const lines = withoutOwnSetCookies(received['set-cookie']);
  if (lines.length === 0) return;
  const client = context.composed ?? context;
  const names = new Set(lines.map(nameOf));
  const earlier = client.refreshedCookies?.filter((line) => !names.has(nameOf(line))) ?? [];
  client.refreshedCookies = [...earlier, ...lines];
  client.removeResponseHeader('set-cookie');
  for (const line of client.refreshedCookies) client.responseHeaders.push('set-cookie', line);
}

/**
 * Returns the `Cookie` header that the client would send after the responses so far. One request can lead to several
 * requests to services, and with the old cookie, each of these requests would spend the same refresh token.
 */
export function currentCookies({ context, headers }: EdgeRequest): string | undefined {
  const lines = (context.composed ?? context).refreshedCookies;
  if (lines === undefined) return headers.cookie;
  const names = new Set(lines.map(nameOf));
  const kept = headers.cookie?.split(';').filter((pair) => !names.has(nameOf(pair))) ?? [];
  const refreshed = lines.filter((line) => !isRemoval(line)).map((line) => line.replace(/;.*/, ''));
  return [...kept, ...refreshed].map((pair) => pair.trim()).join('; ') || undefined;
}

/** Whether a line of `Set-Cookie` has no value, or a `Max-Age` of 0 or less (RFC 6265 section 5.2.2). */
function isRemoval(line: string): boolean {
  const maxAge = /;\s*max-age\s*=\s*(-?\d+)/i.exec(line)?.[1];
  return Number(maxAge) <= 0 || !/^[^;]*=\s*[^;\s]/.test(line);
}

/** `cookie` is a line of `Set-Cookie`, or a pair of `Cookie`. */
function nameOf(cookie: string): string {
  return cookie.replace(/[=;].*/, '').trim();
}
