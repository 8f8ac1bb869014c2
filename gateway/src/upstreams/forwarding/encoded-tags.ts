/**
 * A strong entity tag stands for exact bytes, so a compressed response needs a tag of its own (RFC 9110 section
 * 8.8.3.3). A weak tag would not do, because it never passes `If-Match`. So the gateway adds a suffix to the upstream's
 * tag, and removes the suffix from the conditions of requests.
 */
import type { Encoding } from '@grapevine/shared/http/compress.ts';

/** Includes the closing quote. A mere `-gzip` could be the suffix of an upstream that compresses by itself. */
function suffixOf(encoding: Encoding): string {
  return `-gv-${encoding}"`;
}

/** Returns the tag of a response after its compression. A weak tag holds for all encodings, and stays. */
export function encodedTag(etag: string, encoding: Encoding): string {
  return /^"[^"]*"$/.test(etag) ? etag.slice(0, -1) + suffixOf(encoding) : etag;
}

/**
 * Returns a condition, such as `If-Match`, with the upstream's tags instead of the gateway's tags for these encodings.
 */
export function withUpstreamTags(condition: string, encodings: readonly Encoding[]): string {
  return encodings.reduce((text, encoding) => text.replaceAll(suffixOf(encoding), '"'), condition);
}

/**
 * Returns the tag for a 304, which must be the tag of the response that it confirms (section 15.4.5). Only the client's
 * `If-None-Match` tells whether that response was compressed. Release 0.6.0 marked this by making the tag weak. Returns
 * undefined if the client has named no tag, as with `If-Modified-Since`: a wrong tag would mislabel the bytes that the
 * client has stored.
 */
export function confirmedTag(etag: string, encoding: Encoding, ifNoneMatch = ''): string | undefined {
  const encoded = encodedTag(etag, encoding);
  const named = [encoded, `W/${etag}`, etag].find((tag) => ifNoneMatch.includes(tag));
  return named ?? (encoded === etag ? etag : undefined);
}
