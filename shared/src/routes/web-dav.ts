/** What a request of WebDAV (RFC 4918) touches besides its own target. */
import type { IncomingHttpHeaders } from 'node:http';
import { GrapevineError } from '../errors/grapevine-error.ts';
import { withEncodedBytes } from '../http/encoded-url-bytes.ts';
import { isValidHost } from '../http/host-name.ts';

/**
 * The methods whose effects each of these WebDAV methods has on its target and on everything below the target. A query
 * (REPORT or SEARCH) can return the content of members whatever `Depth` says, because the body of the query sets its
 * scope.
 */
const deepMethods = new Map([
  ['COPY', ['COPY', 'GET']],
  ['MOVE', ['MOVE', 'GET', 'DELETE']],
  ['MERGE', ['MERGE', 'PUT', 'PATCH']],
  ['REPORT', ['REPORT', 'GET']],
  ['SEARCH', ['SEARCH', 'GET']],
]);

/** What COPY and MOVE do to their destination, which they replace. */
export const destinationMethods = ['PUT', 'DELETE'];

/** Captures the host, if the destination is a URL, and the rest of the destination. */
const destinationPattern = /^(?:(?:[a-z][a-z\d+.-]*:)?\/\/([^/]*))?(.*)$/i;

export interface Destination {
  /** The host and port in the URL of `Destination`; undefined if the header has only a path. */
  readonly host: string | undefined;
  /** Undefined if the destination could mean any path. */
  readonly path: string | undefined;
}

/**
 * Returns the method of a request, and the other methods whose effect the request has on its target: a COPY also reads
 * its target like a GET.
 */
export function methodsOnTarget(method: string): readonly string[] {
  return deepMethods.get(method) ?? [method];
}

const limitedDepths: ReadonlySet<unknown> = new Set(['0', '1']);

/**
 * Whether a request also touches everything below its target. DELETE does so only where WebDAV is served. Without
 * `Depth`, PROPFIND and LOCK have no limit (sections 9.1 and 9.10.3).
 */
export function reachesBelow(method: string, depth: () => unknown, isWebDavPath: () => boolean): boolean {
  if (method === 'PROPFIND' || method === 'LOCK') return !limitedDepths.has(depth());
  return method === 'DELETE' ? isWebDavPath() : deepMethods.has(method);
}

/** Returns where COPY or MOVE writes (section 10.3). Throws `BAD_REQUEST` for an invalid host. */
export function destinationOf(method: string, headers: IncomingHttpHeaders): Destination | undefined {
  if (headers['destination'] === undefined || (method !== 'COPY' && method !== 'MOVE')) return undefined;
  const destination = String(headers['destination']);
  const [, host, path = ''] = destinationPattern.exec(destination) ?? [];
  if (host !== undefined && !isValidHost(host)) {
    throw new GrapevineError('BAD_REQUEST', 'The URL in Destination does not have a host name with an optional port.');
  }
  // Servers disagree on where a query begins, and on whether `//` begins a host.
  if (path.includes('?') || !/^(https?:|\/[^/])/i.test(destination)) return { host, path: undefined };
  return { host, path: withEncodedBytes(path) };
}
