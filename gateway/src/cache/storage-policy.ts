import type { IncomingHttpHeaders } from 'node:http';
import { type CacheDirectives, longestSeconds, responseDirectives } from './cache-control.ts';
import { parseHttpDate } from './http-date.ts';
import type { Sharing, StoragePolicy } from './stored-response.ts';

/**
 * Statuses that may be stored: the statuses that HTTP defines as cacheable, and redirects with explicit directives. 206
 * is only a part of a response. Other errors are often caused by request headers that are not part of the key: storing
 * these errors would let one client block a page for all other clients ("cache-poisoned denial of service").
 */
const storable = new Set([200, 203, 204, 300, 301, 302, 303, 307, 308, 404, 410]);
/** The statuses that may be stored without explicit directives (RFC 9110 section 15.1). */
const storableByDefault = new Set([200, 203, 204, 300, 301, 308, 404, 410]);

/** When a request was sent, and its response received. */
export interface ResponseTimes {
  /** Milliseconds since the Unix epoch. */
  readonly receivedMs: number;
  /** From sending the request to the head of the response, in milliseconds. */
  readonly delayMs: number;
}

/**
 * Returns how a shared cache may store the response to a GET (RFC 9111 sections 3 and 4.2). `authenticated`: the
 * caller's identity was verified. There is no heuristic freshness: a response without an explicit lifetime can be
 * stored, but is revalidated every time.
 */
export function storagePolicyOf(
  authenticated: boolean,
  status: number,
  headers: IncomingHttpHeaders,
  { receivedMs, delayMs }: ResponseTimes,
): StoragePolicy {
  const { directives, targeted } = responseDirectives(headers);
  const date = typeof headers.date === 'string' ? parseHttpDate(headers.date, receivedMs) : undefined;
  const dateMs = date ?? receivedMs;
  const expires = targeted ? undefined : expiresAfter(headers, dateMs, receivedMs);
  const lifetime = directives.seconds('s-maxage') ?? directives.seconds('max-age') ?? expires;
  const mustValidate = directives.has('no-cache');
  const neverStale =
    mustValidate || ['must-revalidate', 'proxy-revalidate', 's-maxage'].some((name) => directives.has(name));
  const policy = {
    lifetimeSeconds: mustValidate ? 0 : (lifetime ?? 0),
    initialAgeSeconds: initialAge(headers, dateMs, receivedMs, delayMs),
    mustValidate,
    neverStale,
    // Directives that are meant only for this cache set how long erased messages can stay readable, so a client must
    // not extend that time.
    clientMayExtend: !targeted,
    staleWhileRevalidateSeconds: neverStale ? 0 : (directives.seconds('stale-while-revalidate') ?? 0),
    staleIfErrorSeconds: neverStale ? 0 : (directives.seconds('stale-if-error') ?? 0),
    dateMs,
  };
  const isExplicit = lifetime !== undefined || directives.has('public');
  const sharing =
    isReusable(policy, headers) && (isExplicit ? storable : storableByDefault).has(status)
      ? sharingOf(authenticated, status, headers, directives)
      : 'none';
  return { sharing, ...policy };
}

/** RFC 9111 sections 3 and 3.5. */
function sharingOf(
  authenticated: boolean,
  status: number,
  headers: IncomingHttpHeaders,
  directives: CacheDirectives,
): Sharing {
  // `must-understand` overrides `no-store` if the cache knows the rules for the status, as it does for the statuses in
  // `storable` (RFC 9111 section 5.2.2.3).
  const noStore = directives.has('no-store') && !(directives.has('must-understand') && storable.has(status));
  if (noStore || directives.has('private') || headers.vary?.includes('*') === true) return 'none';
  // A cookie is meant for one caller. The RFC would allow storing the response, which is hardly ever intended.
  if (headers['set-cookie'] !== undefined) return 'none';
  if (!authenticated || directives.has('public') || directives.has('s-maxage')) return 'all';
  // The RFC would allow sharing the response with all callers, but services that send this directive rarely intend
  // that.
  return directives.has('must-revalidate') ? 'principal' : 'none';
}

/** Whether a response can ever be used: fresh, revalidated, or stale where allowed. */
function isReusable(policy: Omit<StoragePolicy, 'sharing'>, headers: IncomingHttpHeaders): boolean {
  const staleSeconds = Math.max(policy.staleWhileRevalidateSeconds, policy.staleIfErrorSeconds);
  if (policy.lifetimeSeconds + staleSeconds > policy.initialAgeSeconds) return true;
  return headers.etag !== undefined || headers['last-modified'] !== undefined;
}

/** Returns the seconds from `Date` to `Expires`; 0 for an invalid date, most often `0` (RFC 9111 section 5.3). */
function expiresAfter({ expires }: IncomingHttpHeaders, dateMs: number, nowMs: number): number | undefined {
  if (expires === undefined) return undefined;
  const ms = parseHttpDate(expires, nowMs);
  return ms === undefined ? 0 : Math.max(0, (ms - dateMs) / 1_000);
}

/** RFC 9111 section 4.2.3. The first of several ages is used; an invalid age is ignored (section 5.1). */
function initialAge({ age }: IncomingHttpHeaders, dateMs: number, receivedMs: number, delayMs: number): number {
  const [, statedAge = '0'] = /^\s*(\d+)\s*(?:,|$)/.exec(age ?? '') ?? [];
  const apparent = Math.max(0, (receivedMs - dateMs) / 1_000);
  return Math.max(apparent, Math.min(Number(statedAge), longestSeconds) + delayMs / 1_000);
}
