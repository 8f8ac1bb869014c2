import type { IncomingHttpHeaders } from 'node:http';
import { unescape as decodeUrl } from 'node:querystring';
import type { ForwardAuthConfig } from '@grapevine/shared/config/gateway/route-schema.ts';
import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Route } from '@grapevine/shared/routes/route.ts';
import type { RouteTable } from '@grapevine/shared/routes/route-table.ts';
import type { SignIdentity } from '../../identify/upstream-identities.ts';
import { rateKeyOf } from '../../limit/address-key.ts';
import type { EdgeRequest } from '../../request/request-context.ts';
import { withSeparateLines } from '../../rpc/metadata.ts';
import { callTimeoutMs, hasRpcMessages } from '../../rpc/rpc-protocol.ts';
import { affinityOf, withInstanceCookie } from '../choice/sticky.ts';
import type { UpstreamPool } from '../choice/upstream-pool.ts';
import { Exchange, type ExchangeOptions } from '../engines/exchange.ts';
import { type RequestBody, StreamedBody } from '../engines/request-body.ts';
import type { UpstreamResponse } from '../engines/upstream-response.ts';
import { forwardedHeaders } from './forwarded-headers.ts';
import { withPublicLocation } from './public-location.ts';

/** Routes can override both times. */
type ForwardTimes = Pick<GatewayConfig, 'upstreamTimeoutMs' | 'deadlineMs'>;

/**
 * Time until the response to a call must begin, if its client has not set a timeout. A subscription responds with its
 * first message, which can take any time.
 */
const longestCallMs = 3_600_000;

/** A request on its way to an upstream. */
export interface Forwarding {
  readonly exchange: Exchange;
  /** Rejects with `ClientDisconnected` when the client no longer waits, or with the error for the client. */
  readonly response: Promise<UpstreamResponse>;
}

/** Sends requests to the upstreams of their routes, with the callers' signed identities. */
export class Forwarder {
  readonly #routes: RouteTable;
  readonly #upstreams: UpstreamPool;
  readonly #signIdentity: SignIdentity;
  readonly #times: ForwardTimes;
  readonly #clock: Clock;

  constructor(
    routes: RouteTable,
    upstreams: UpstreamPool,
    signIdentity: SignIdentity,
    times: ForwardTimes,
    clock: Clock,
  ) {
    this.#routes = routes;
    this.#upstreams = upstreams;
    this.#signIdentity = signIdentity;
    this.#times = times;
    this.#clock = clock;
  }

  /** `conditions` replace the client's conditions, as alternating names and values. */
  forward(
    request: EdgeRequest,
    body: ExchangeOptions['body'],
    onInterim: ExchangeOptions['onInterim'],
    conditions?: readonly string[],
  ): Forwarding {
    const { context, method, url } = request;
    const { route, identity, cell, proof } = context;
    if (route?.upstream === undefined) throw new Error('the request has no route with an upstream');
    const upstream = cell?.upstreams.get(route.upstream) ?? route.upstream;
    const isRpc = hasRpcMessages(request.headers);
    const isCall = isRpc && method === 'POST';
    const headers = isCall ? withSeparateLines(request) : request.headers;
    const clientMs = callTimeoutMs(request.headers);
    const callMs = isRpc ? (clientMs ?? longestCallMs) : undefined;
    const { timeoutMs, deadlineMs } = route.config;
    const ownMs = Math.min(timeoutMs ?? Infinity, deadlineMs ?? Infinity);
    const group = this.#upstreams.group(upstream);
    const isLongPoll = mayWait(route, url, body);
    const exchange = new Exchange({
      engine: route.engine,
      route: route.config.name,
      caller: identity?.subject ?? rateKeyOf(context.address),
      method,
      path: route.targetFor(url),
      headers:
        conditions === undefined
          ? forwardedHeaders(headers, context)
          : [...forwardedHeaders(withoutConditions(headers), context), ...conditions],
      signIdentity: proof && (() => this.#signIdentity(proof, upstream)),
      body,
      upgrade: context.upgrade !== undefined,
      idleTimeoutMs: timeoutMs ?? callMs ?? this.#times.upstreamTimeoutMs,
      deadlineMs:
        this.#clock.monotonicMs() + Math.min(callMs ?? Infinity, deadlineMs ?? callMs ?? this.#times.deadlineMs),
      hedgeAfterMs: group.sticky === undefined ? route.config.hedgeAfterMs : undefined,
      affinity: affinityOf(request, group),
      isTimed: !isLongPoll && !(body instanceof StreamedBody),
      client: context,
      hasClientDeadline: clientMs !== undefined && clientMs <= ownMs,
      isCall,
      isLongPoll,
      onInterim,
    });
    const response = group.send(exchange).then((received) => {
      // The cookie is added first, because the exchange finds the instance by the very response object that the
      // instance has sent.
      const one =
        group.sticky === 'cookie' ? withInstanceCookie(received, exchange, group.name, context.scheme) : received;
      return withPublicLocation(one, request, route, this.#routes, exchange.tried);
    });
    return { exchange, response };
  }

  /** Asks a service whether to admit a request. `headers` alternate between names and values. */
  ask(request: EdgeRequest, { upstream, path, timeoutMs }: ForwardAuthConfig, headers: string[]): Forwarding {
    const { context } = request;
    const { identity, proof } = context;
    const group = this.#upstreams.group(upstream);
    const exchange = new Exchange({
      engine: 'dispatch',
      // Instances are compared by route, and requests for forward auth are alike on all routes, so they share this
      // name. No route has a space in its name.
      route: 'forward auth',
      caller: identity?.subject ?? rateKeyOf(context.address),
      method: 'GET',
      path,
      headers,
      signIdentity: proof && (() => this.#signIdentity(proof, upstream)),
      body: undefined,
      upgrade: false,
      idleTimeoutMs: timeoutMs,
      deadlineMs: this.#clock.monotonicMs() + timeoutMs,
      hedgeAfterMs: undefined,
      affinity: affinityOf(request, group),
      isTimed: true,
      client: context,
      hasClientDeadline: false,
      isCall: false,
      isLongPoll: false,
      onInterim: () => {},
    });
    return { exchange, response: group.send(exchange) };
  }
}

/** Whether the upstream may wait for news, so that a late response says nothing about the upstream's health. */
function mayWait({ config: { longPoll, longPollWord: word } }: Route, url: string, body: RequestBody): boolean {
  if (!longPoll) return false;
  if (word === undefined || body instanceof StreamedBody) return true;
  // Search the decoded URL, and treat any JSON escape `\u00…` as a match. Otherwise a caller could hide `longPollWord`
  // in an escape. Its long poll would then be timed like an ordinary request, and make the instance look hung.
  return [decodeUrl(url), body ?? ''].some((text) => text.includes(word) || text.includes('\\u00'));
}

function withoutConditions(headers: IncomingHttpHeaders): IncomingHttpHeaders {
  const { 'if-none-match': _tags, 'if-modified-since': _since, ...others } = headers;
  return others;
}
