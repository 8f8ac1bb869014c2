import { type Encoding, encodings } from '@grapevine/shared/http/compress.ts';
import type { RouteTable } from '@grapevine/shared/routes/route-table.ts';
import type { EdgeRequest, Step } from '../../../request/request-context.ts';
import { wantedEncoding } from '../compressed-response.ts';
import { withUpstreamTags } from '../encoded-tags.ts';

/** `If` is the condition of WebDAV (RFC 4918 section 10.4). */
const conditions = ['if-match', 'if-none-match', 'if'];

/**
 * Replaces the tags of compressed responses in a request's conditions by the tags that the upstream and the cache know.
 * Removes a range that might continue a compressed response. Returns undefined if no route compresses.
 */
export function restoreTags({ routes }: RouteTable): Step | undefined {
  if (!routes.some(({ config }) => config.compress)) return undefined;
  return (request, _response, next) => {
    const { headers, context } = request;
    context.originalIfNoneMatch = headers['if-none-match'];
    if (headers.range !== undefined && mayContinueCompressed(request)) {
      delete headers.range;
      delete headers['if-range'];
    }
    for (const name of conditions) {
      const condition = headers[name];
      if (typeof condition === 'string') headers[name] = withUpstreamTags(condition, matchingEncodings(request));
    }
    next();
  };
}

/**
 * Whether a request for a range names the bytes that it continues only by their date, which all encodings share (RFC
 * 9110 section 8.8.1). A server may always send the whole response instead of a range (section 14.2).
 */
function mayContinueCompressed(request: EdgeRequest): boolean {
  const { method, headers, context } = request;
  if (method !== 'GET' || context.route?.config.compress !== true) return false;
  const validator = headers['if-range'] ?? headers['if-match'] ?? headers['if-unmodified-since'];
  return validator !== undefined && !validator.includes('"') && wantedEncoding(request) !== undefined;
}

/** Returns the encodings whose tags may match in the conditions of this request. */
function matchingEncodings(request: EdgeRequest): readonly Encoding[] {
  const { method, headers, context } = request;
  // A write is about the version of a resource, in whichever encoding and by whichever route the client has read the
  // resource.
  if (method !== 'GET' && method !== 'HEAD') return encodings;
  // A read is about the bytes that the client would get. The bytes of a range are uncompressed, and must not continue
  // compressed bytes.
  if (headers.range !== undefined || context.route?.config.compress !== true) return [];
  const encoding = wantedEncoding(request);
  return encoding === undefined ? [] : [encoding];
}
