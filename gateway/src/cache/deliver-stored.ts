import type { EdgeRequest, EdgeResponse } from '../request-context.ts';
import type { Route } from '../routes/route.ts';
import { returnedHeaders } from '../upstreams/forwarded-headers.ts';
import { clientHas, notModifiedNames } from './conditions.ts';
import type { StoredResponse } from './stored-response.ts';

/** The parts of a response that are the same each time it is sent. */
interface PreparedResponse {
  readonly route: Route;
  /** Headers for the client, as alternating names and values. */
  readonly headers: readonly string[];
  /** Those of `headers` that a 304 has. */
  readonly ofNotModified: readonly string[];
  readonly names: ReadonlySet<string>;
}

const preparedResponses = new WeakMap<StoredResponse, PreparedResponse>();
/** The gateway sets these for every response. */
const gatewayHeaderNames = new Set(['age', 'cache-status', 'content-length']);

/**
 * Sends a stored response to a GET or HEAD, or 304 if the client already has it. `cacheStatus` is the gateway's member
 * of `Cache-Status`.
 */
export function deliverStored(
  stored: StoredResponse,
  ageSeconds: number,
  cacheStatus: string,
  request: EdgeRequest,
  response: EdgeResponse,
): void {
  const { context, headers, method } = request;
  const { route } = context;
  if (route === undefined) throw new Error('the request has no route');
  const prepared = prepare(stored, route);
  const notModified = clientHas(headers, {
    status: stored.status,
    headers: stored.headers,
    dateMs: stored.policy.dateMs,
  });
  const list = (notModified ? prepared.ofNotModified : prepared.headers).slice();
  const { responseHeaders } = context;
  for (let index = 0; index < responseHeaders.length; index += 2) {
    const name = responseHeaders[index] ?? '';
    // `Vary` may have several lines, which are combined.
    if (!prepared.names.has(name) || name === 'vary') list.push(name, responseHeaders[index + 1] ?? '');
  }
  const previous = stored.headers['cache-status'];
  list.push('age', String(Math.floor(ageSeconds)));
  list.push('cache-status', previous === undefined ? cacheStatus : `${String(previous)}, ${cacheStatus}`);
  if (!notModified && stored.status !== 204) list.push('content-length', String(stored.body.length));
  response.writeHead(notModified ? 304 : stored.status, list);
  response.end(notModified || method === 'HEAD' || stored.body.length === 0 ? undefined : stored.body);
}

function prepare(stored: StoredResponse, route: Route): PreparedResponse {
  const known = preparedResponses.get(stored);
  if (known?.route === route) return known;
  const headers = withoutNames(returnedHeaders(stored.headers, [], route.responseRules), (name) =>
    gatewayHeaderNames.has(name),
  );
  const names = new Set(headers.filter((_, index) => index % 2 === 0));
  for (const name of route.responseRules?.dropped ?? []) names.add(name);
  const fresh = {
    route,
    headers,
    ofNotModified: withoutNames(headers, (name) => !notModifiedNames.has(name)),
    names,
  };
  preparedResponses.set(stored, fresh);
  return fresh;
}

function withoutNames(list: readonly string[], drops: (name: string) => boolean): string[] {
  return list.filter((_, index) => !drops(list[index - (index % 2)] ?? ''));
}
