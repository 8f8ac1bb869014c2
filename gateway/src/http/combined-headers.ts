import type { IncomingHttpHeaders } from 'node:http';
import { consistencyHeader, costHeader } from '@grapevine/shared/contracts/headers.ts';
import type { ReceivedHeaders } from '@grapevine/shared/http-client/exchange.ts';

/**
 * Headers that have a single value. If such a header is repeated, the first value is used. Joining the values by commas
 * would give another value, or an invalid value: browsers ignore security headers that they cannot parse.
 */
const firstCounts = new Set([
  'age',
  'content-disposition',
  'content-length',
  'content-location',
  'content-range',
  'content-type',
  'cross-origin-embedder-policy',
  'cross-origin-opener-policy',
  'cross-origin-resource-policy',
  'date',
  consistencyHeader,
  costHeader,
  'location',
  'retry-after',
  'sec-websocket-accept',
  'sec-websocket-protocol',
  'strict-transport-security',
]);

/**
 * Values to use when repeated lines differ. Either validator could confirm a response that the client does not have, so
 * neither is used. A response with two expiry times is stale (RFC 9111 section 4.2.1).
 */
const contradicted: Readonly<Record<string, string | undefined>> = {
  etag: undefined,
  'last-modified': undefined,
  expires: '0',
};

/**
 * Headers of which clients read one value from each line. RFC 9110 allows several challenges in one line, but Chromium
 * reads that line as a single challenge.
 */
const keptApart = new Set(['set-cookie', 'www-authenticate']);

/** Headers with lists that the gateway also parses in calls of gRPC, and therefore needs as one string. */
const listsOfHttp = new Set(['cache-control', 'connection', 'sec-websocket-protocol']);

/**
 * Returns one string for each header, as the types of `node:http` require. Repeated lines are joined (RFC 9110
 * section 5.3), except for cookies, challenges and the metadata of a call, which stay lists.
 */
export function combinedHeaders(received: ReceivedHeaders, isCall = false): IncomingHttpHeaders {
  if (hasOnlyStrings(received)) return received;
  const combined: IncomingHttpHeaders = {};
  for (const name in received) {
    const value = received[name];
    if (typeof value === 'string') combined[name] = value;
    else if (value !== undefined) combined[name] = combinedLines(name, value, isCall);
  }
  return combined;
}

/** Whether the lines of this header stay separate in a call and its response. */
export function isMetadata(name: string): boolean {
  return !listsOfHttp.has(name);
}

/** Most responses repeat no header and need no copy. */
function hasOnlyStrings(received: ReceivedHeaders): received is Readonly<Record<string, string>> {
  for (const name in received) if (typeof received[name] !== 'string') return false;
  return true;
}

function combinedLines(name: string, lines: readonly string[], isCall: boolean): string | string[] | undefined {
  const [first] = lines;
  if (keptApart.has(name)) return [...lines];
  if (lines.length === 1 || firstCounts.has(name)) return first;
  if (Object.hasOwn(contradicted, name)) return lines.every((line) => line === first) ? first : contradicted[name];
  return isCall && isMetadata(name) ? [...lines] : lines.join(', ');
}
