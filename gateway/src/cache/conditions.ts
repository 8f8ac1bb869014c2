import type { IncomingHttpHeaders } from 'node:http';
import { consistencyHeader } from '@grapevine/shared/contracts/headers.ts';
import { parseHttpDate } from './http-date.ts';

/** Whether a request has conditions that only the origin can evaluate, or asks for a range (RFC 9111 section 4.3.2). */
export function isForOrigin(headers: IncomingHttpHeaders): boolean {
  return (
    headers.range !== undefined ||
    headers['if-match'] !== undefined ||
    headers['if-unmodified-since'] !== undefined ||
    headers['if-range'] !== undefined
  );
}

/** Whether the client already has this response, by the conditions of its GET or HEAD (RFC 9110 section 13.2.2). */
export function clientHas(
  { 'if-none-match': tags, 'if-modified-since': since }: IncomingHttpHeaders,
  response: { readonly status: number; readonly headers: IncomingHttpHeaders; readonly dateMs: number },
): boolean {
  if (response.status !== 200) return false;
  if (tags !== undefined) return matchesTag(tags, response.headers.etag);
  if (since === undefined) return false;
  const sinceMs = parseHttpDate(since, response.dateMs);
  const modified = response.headers['last-modified'];
  const modifiedMs = modified === undefined ? response.dateMs : parseHttpDate(modified, response.dateMs);
  return sinceMs !== undefined && modifiedMs !== undefined && modifiedMs <= sinceMs;
}

/** Uses the weak comparison, as `If-None-Match` requires (RFC 9110 section 13.1.2). */
function matchesTag(tags: string, etag: string | undefined): boolean {
  if (tags.trim() === '*') return true;
  if (etag === undefined) return false;
  return (tags.match(/(?:W\/)?"[^"]*"/g) ?? []).some((tag) => opaque(tag) === opaque(etag));
}

function opaque(tag: string): string {
  return tag.startsWith('W/') ? tag.slice(2) : tag;
}

/**
 * Returns the conditions that ask the upstream whether a response is still valid (RFC 9111 section 4.3.1), as
 * alternating names and values.
 */
export function conditionsFor({ etag, 'last-modified': modified }: IncomingHttpHeaders): readonly string[] {
  return [
    ...(etag === undefined ? [] : ['if-none-match', etag]),
    ...(modified === undefined ? [] : ['if-modified-since', modified]),
  ];
}

/** Whether a 304 refers to the stored response and therefore confirms it (RFC 9111 section 4.3.4). */
export function confirms(confirmed: IncomingHttpHeaders, stored: IncomingHttpHeaders): boolean {
  const { etag } = confirmed;
  return etag === undefined || stored.etag === undefined || opaque(etag) === opaque(stored.etag);
}

/** These headers describe the body, which a 304 does not have (RFC 9111 section 3.2). */
const ofTheBody = new Set(['content-length', 'content-encoding', 'content-type', 'content-range', 'transfer-encoding']);

/**
 * Returns the headers of a stored response, updated with the headers of the 304 that confirmed it (RFC 9111 section
 * 3.2).
 */
export function updatedHeaders(stored: IncomingHttpHeaders, confirmed: IncomingHttpHeaders): IncomingHttpHeaders {
  const updated = { ...stored };
  // The stored `Age` was measured at the previous validation, so it no longer applies.
  delete updated.age;
  for (const name in confirmed) if (!ofTheBody.has(name)) updated[name] = confirmed[name];
  return updated;
}

/** Headers of a 304 that the gateway itself sends (RFC 9110 section 15.4.5). */
const notModifiedNames: ReadonlySet<string> = new Set([
  'age',
  'cache-control',
  'cache-status',
  'content-location',
  'date',
  'etag',
  'expires',
  consistencyHeader,
  'last-modified',
  'link',
  // Responses with a cookie are never stored, so the cookie was set for this very request.
  'set-cookie',
  'vary',
]);

/** Returns the headers of the 304 that replaces a response. */
export function notModifiedHeaders(headers: IncomingHttpHeaders): IncomingHttpHeaders {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => notModifiedNames.has(name)));
}
