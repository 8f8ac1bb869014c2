import type { IncomingHttpHeaders } from 'node:http';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { everyTopic, topicAccess } from '@grapevine/shared/identity/topic-access.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { type Route, safeMethods } from '@grapevine/shared/routes/route.ts';
import { announcedBytes } from '../../limit/body-size.ts';
import { keyIn } from '../../request/cell.ts';
import type { EdgeRequest, EdgeResponse, RequestContext, Step } from '../../request/request-context.ts';
import { ClientDisconnected } from '../../upstreams/engines/failures.ts';
import type { UpstreamResponse } from '../../upstreams/engines/upstream-response.ts';
import { deliverInterim, deliverResponse } from '../../upstreams/forwarding/deliver-response.ts';
import type { Forwarder } from '../../upstreams/forwarding/forwarder.ts';
import { awaitLongPoll } from '../../upstreams/forwarding/long-poll.ts';
import { chargeCost } from '../../upstreams/forwarding/response-cost.ts';
import { type CacheDirectives, requestDirectives } from '../cache-control.ts';
import { type ForwardReason, forwardedStatus } from '../cache-status.ts';
import type { CacheableRead, ReadResult } from '../cacheable-read.ts';
import { clientHas, isForOrigin, notModifiedHeaders } from '../conditions.ts';
import type { ResponseCache } from '../response-cache.ts';
import type { CacheQuery } from '../response-store.ts';
import { StoredResponse } from '../stored-response.ts';
import { forwardedHeaderReader, principalOf } from '../vary.ts';

const noBytes = Buffer.alloc(0);

/**
 * Serves reads on routes with a cache: from stored responses, or with one upstream request for identical reads. Other
 * requests are forwarded; a successful write removes the responses that it makes outdated. These responses are removed
 * from `currentCache`, because a reload may have replaced `cache` meanwhile.
 */
export function cacheResponses(
  cache: ResponseCache,
  currentCache: () => ResponseCache,
  forwarder: Forwarder,
  clock: Clock,
): Step {
  return (request, response, next) => {
    const { context, headers, method } = request;
    const { route } = context;
    const uri = absoluteUri(request);
    if (route === undefined || uri === undefined || context.upgrade !== undefined) return next();
    if (!safeMethods.includes(method)) {
      context.onResponse.push((upstreamResponse) => currentCache().invalidate(uri, upstreamResponse));
      return next();
    }
    if (context.verdict?.cache !== true) return next();
    const bypass = (reason: ForwardReason): void => {
      context.cache = 'bypass';
      cache.count('bypass');
      context.setResponseHeader('cache-status', forwardedStatus(reason));
      next();
    };
    // The cache key does not include the body.
    if (method === 'OPTIONS' || announcedBytes(request) > 0 || request.hasOpenBody) return bypass('method');
    if (isForOrigin(headers)) return bypass('bypass');
    const principal = principalOf(context.identity);
    const query = { uri, route: cacheGroup(route, context), principal, read: forwardedHeaderReader(request) };
    const directives = requestDirectives(headers);
    const read = (): CacheableRead => cacheableRead(query, directives, request, response, { forwarder, clock });
    const mayRefresh = method === 'GET' && !directives.has('no-store');
    const cached = cache.lookUp(query, directives, mayRefresh ? read : undefined);
    if (cached !== undefined && cached !== 'uncacheable') return deliver(cached, cache, request, response, clock);
    if (directives.has('only-if-cached')) {
      throw new GrapevineError('NOT_CACHED', 'No cached response is available for this request.');
    }
    // Most requests for uncacheable responses end here, without waiting for each other.
    if (cached === 'uncacheable') return bypass('bypass');
    if (method === 'HEAD') {
      context.onResponse.push((upstreamResponse) => cache.updateFromHead(query, upstreamResponse));
      return bypass('method');
    }
    return readShared(cache, read(), request, response, clock);
  };
}

/**
 * Callers share cached responses of a route only if they may read the same topics of the same cell. For a caller that
 * may read all topics, the group is the name of the route.
 */
function cacheGroup({ name }: Route, { identity, cell }: RequestContext): string {
  const access = identity === undefined ? everyTopic : topicAccess(identity, 'messages:read');
  return keyIn(cell, `${name}${access.key}`);
}

async function readShared(
  cache: ResponseCache,
  read: CacheableRead,
  request: EdgeRequest,
  response: EdgeResponse,
  clock: Clock,
): Promise<void> {
  try {
    const pending = cache.read(read);
    const result = await (request.context.route?.config.longPoll ? awaitLongPoll(request, response, pending) : pending);
    const { response: upstreamResponse } = result;
    request.context.responseStartedMs = clock.monotonicMs();
    if (!(upstreamResponse instanceof StoredResponse)) await chargeCost(upstreamResponse, request.context);
    // A client that has gone would never read the body, for which other requests may wait.
    if (response.closed) return;
    deliver(result, cache, request, response, clock);
  } catch (error) {
    if (!(error instanceof ClientDisconnected)) throw error;
  }
}

function deliver(
  { verdict, status, response: upstreamResponse }: ReadResult,
  cache: ResponseCache,
  request: EdgeRequest,
  response: EdgeResponse,
  clock: Clock,
): void {
  request.context.cache = verdict;
  cache.count(verdict);
  let selected: UpstreamResponse = upstreamResponse;
  if (upstreamResponse instanceof StoredResponse) {
    const stored = asResponse(upstreamResponse, request.method, clock.monotonicMs());
    selected = notModifiedIfKnown(stored, request, upstreamResponse.policy.dateMs);
  } else if (verdict === 'miss') {
    // The cache has fetched this response without the client's conditions, such as `If-None-Match`, to get a body that
    // it can store. So the conditions are evaluated here.
    selected = notModifiedIfKnown(upstreamResponse, request, clock.wallMs());
  }
  // Each cache appends its entry to `Cache-Status`, so this gateway's entry follows the entries of the caches behind it
  // (RFC 9211 section 2).
  const { 'cache-status': previous } = selected.headers;
  if (previous === undefined) request.context.setResponseHeader('cache-status', status);
  else selected = { ...selected, headers: { ...selected.headers, 'cache-status': `${String(previous)}, ${status}` } };
  deliverResponse(selected, request, response);
}

/** Returns a stored response with its current age. */
function asResponse(stored: StoredResponse, method: string, nowMs: number): UpstreamResponse {
  const { status, headers, body } = stored;
  const age = String(Math.floor(stored.ageSeconds(nowMs)));
  return {
    status,
    headers: { ...headers, age, 'content-length': String(body.length) },
    body: method === 'HEAD' ? noBytes : body,
  };
}

/** Returns a 304 if the client already has the response, which was created at `dateMs`. */
function notModifiedIfKnown(response: UpstreamResponse, { headers }: EdgeRequest, dateMs: number): UpstreamResponse {
  if (!Buffer.isBuffer(response.body) || !clientHas(headers, { ...response, dateMs })) return response;
  return { status: 304, headers: notModifiedHeaders(response.headers), body: noBytes };
}

function cacheableRead(
  query: CacheQuery,
  directives: CacheDirectives,
  request: EdgeRequest,
  response: EdgeResponse,
  { forwarder, clock }: { readonly forwarder: Forwarder; readonly clock: Clock },
): CacheableRead {
  const { context, headers } = request;
  const onInterim = (status: number, interim: IncomingHttpHeaders): void =>
    deliverInterim(status, interim, request, response);
  return {
    ...query,
    directives,
    hasUncheckedCredentials:
      context.identity === undefined && (headers.authorization !== undefined || headers['x-api-key'] !== undefined),
    fetch: (conditions) => forwarder.forward(request, undefined, onInterim, conditions),
    client: {
      onSent: (exchange) => {
        context.tried = exchange.tried;
        context.sentMs = clock.monotonicMs();
      },
      onFinished: (listener) => {
        if (response.closed) listener();
        else context.onFinished.push(listener);
      },
    },
  };
}

/** Returns the absolute URI of a request; undefined without a host. */
function absoluteUri({ context, headers, url }: EdgeRequest): string | undefined {
  const { host } = headers;
  if (host === undefined) return undefined;
  const defaultPort = context.scheme === 'http' ? ':80' : ':443';
  const name = host.toLowerCase();
  return `${context.scheme}://${name.endsWith(defaultPort) ? name.slice(0, -defaultPort.length) : name}${url}`;
}
