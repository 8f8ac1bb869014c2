import { hash } from 'node:crypto';
import type { IncomingMessage } from 'node:http';

/**
 * Returns a strong entity tag for a body. It is the same tag that Express computes, so that clients keep their copies
 * across releases.
 */
export function etagOf(body: string | Buffer): string {
  return `"${Buffer.byteLength(body).toString(16)}-${hash('sha1', body, 'base64').slice(0, 27)}"`;
}

/** Whether If-None-Match names `etag`, by weak comparison (RFC 9110 section 13.1.2). */
export function clientHas({ headers }: Pick<IncomingMessage, 'headers'>, etag: string): boolean {
  const tags = headers['if-none-match'];
  if (tags === undefined) return false;
  return tags === '*' || tags.split(',').some((tag) => opaque(tag.trim()) === opaque(etag));
}

function opaque(etag: string): string {
  return etag.startsWith('W/') ? etag.slice(2) : etag;
}
