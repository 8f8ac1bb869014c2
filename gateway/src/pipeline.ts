import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { pathOf } from '@grapevine/shared/http/target-path.ts';
import type { Route } from '@grapevine/shared/routes/route.ts';
import type { RouteTable } from '@grapevine/shared/routes/route-table.ts';
import type { ResponseCache } from './cache/response-cache.ts';
import { cacheResponses } from './cache/steps/cache.ts';
import { compose, confinePart } from './compose/steps/compose.ts';
import type { GatewayDependencies } from './dependencies.ts';
import { type EndpointParts, endpoints } from './identify/sign-in/endpoints.ts';
import { authenticate } from './identify/steps/authenticate.ts';
import { authorize } from './identify/steps/authorize.ts';
import { awaitConnectionParams, confineAccepted } from './identify/steps/connection-params.ts';
import { identityKeys } from './identify/steps/identity-keys.ts';
import { serveSignIn } from './identify/steps/sign-in.ts';
import type { StreamWatch } from './identify/stream-watch.ts';
import type { AddressRates } from './limit/address-rates.ts';
import type { ApiKeyRates } from './limit/api-key-rates.ts';
import type { KeyedRateLimiter } from './limit/rate-limiter.ts';
import { bodyLimit } from './limit/steps/body-limit.ts';
import { ipAccess } from './limit/steps/ip-access.ts';
import { chargeRefusals, limitAddress, limitPrincipal, limitRoute } from './limit/steps/rate-limit.ts';
import { shedLoad } from './limit/steps/shed-load.ts';
import { createEdgeApp, type EdgeApp } from './listen/edge-app.ts';
import { dropAbandonedWrites } from './listen/steps/abandoned-writes.ts';
import { cors, narrowComposedCors } from './listen/steps/cors.ts';
import { matchRoute } from './listen/steps/match-route.ts';
import { requestId } from './listen/steps/request-id.ts';
import { securityHeaders } from './listen/steps/security-headers.ts';
import { problemSender } from './listen/steps/send-problem.ts';
import { wellFormed } from './listen/steps/well-formed.ts';
import type { Readiness } from './observe/readiness.ts';
import { accessLog } from './observe/steps/access-log.ts';
import { health } from './observe/steps/health.ts';
import { listCells } from './observe/steps/list-cells.ts';
import { traceRequest } from './observe/steps/trace-request.ts';
import type { Cell } from './request/cell.ts';
import type { Authentication, SharedParts } from './shared-parts.ts';
import type { OpenUpstreams } from './upstreams/choice/open-upstreams.ts';
import { chooseCell } from './upstreams/choice/steps/choose-cell.ts';
import type { Forwarder } from './upstreams/forwarding/forwarder.ts';
import { forward } from './upstreams/forwarding/steps/forward.ts';
import { forwardAuth } from './upstreams/forwarding/steps/forward-auth.ts';
import { respond } from './upstreams/forwarding/steps/respond.ts';
import { restoreTags } from './upstreams/forwarding/steps/restore-tags.ts';

/** What the steps work with, built for one configuration. */
interface PipelineParts {
  readonly routes: RouteTable;
  readonly cells: readonly Cell[];
  readonly identify: Pick<Authentication, 'tokens' | 'apiKeys' | 'returned'> & {
    readonly streams: StreamWatch;
    readonly signIn: EndpointParts | undefined;
  };
  readonly limit: {
    readonly byAddress: AddressRates;
    readonly byPrincipal: KeyedRateLimiter;
    readonly byApiKey: ApiKeyRates;
    readonly byRoute: ReadonlyMap<Route, KeyedRateLimiter>;
  };
  readonly cache: ResponseCache;
  readonly upstreams: OpenUpstreams;
  readonly forwarder: Forwarder;
  readonly readiness: () => Readiness;
}

/** Lists the steps that a request passes, in their order. A step that the configuration turns off is undefined. */
export function pipeline(
  config: GatewayConfig,
  { clock, random, logger, tracing, edgeKeys }: GatewayDependencies,
  shared: SharedParts,
  { routes, cells, identify, limit, cache, upstreams, forwarder, readiness }: PipelineParts,
): EdgeApp {
  const { pipelining, drain, requestMetrics, limited, waitingSockets, currentApp, currentCache, quotas, load } = shared;
  const onError = problemSender(logger);
  const trace = traceRequest(tracing);
  const log = accessLog(logger, requestMetrics, clock);
  const match = matchRoute(routes);
  const gate = identify.signIn?.gate;
  const principalRate = limitPrincipal(limit.byPrincipal, limit.byApiKey, config, limited);
  const toCell = chooseCell(cells, upstreams.upstreams);
  const identification = [
    authenticate(identify, limit.byAddress, upstreams.actingServices, gate),
    toCell && chargeRefusals(toCell, principalRate),
  ];
  const rates = [principalRate, limitRoute(limit.byRoute), limitAddress(limit.byAddress)];
  const admission = [
    bodyLimit(config.maxBodyBytes),
    ...identification,
    chargeRefusals(authorize(), principalRate),
    quotas.step,
    shedLoad(load, random),
    ...rates,
    forwardAuth(routes, forwarder),
  ];
  const forwarding = [cacheResponses(cache, currentCache, forwarder, clock), forward(forwarder, clock)];
  // The parts of a composed route pass the same steps as a client's request, except the steps for its connection.
  const partSteps = [trace, log, match, confinePart(), ...admission, narrowComposedCors(routes), ...forwarding];
  const partApp = createEdgeApp(partSteps, onError);
  // A WebSocket that has waited for its `connectionParams` continues here.
  const acceptedApp = createEdgeApp([confineAccepted(routes), match, ...admission, ...forwarding], onError);
  const steps = [
    pipelining.step,
    drain.step,
    health(config.healthPath, () => (drain.draining ? { status: 'draining' } : readiness())),
    trace,
    requestId(random),
    log,
    securityHeaders(config.tls?.hstsSeconds ?? 0),
    ipAccess(config.ipAccess),
    wellFormed(),
    dropAbandonedWrites(shared.freezes),
    identityKeys(edgeKeys, upstreams.ownServices),
    cors(config.cors, routes, ({ url }) => gate !== undefined && endpoints.has(pathOf(url))),
    serveSignIn(identify.signIn, logger),
    listCells(cells, [...identification, ...rates], readiness, onError),
    match,
    awaitConnectionParams({
      waiting: waitingSockets,
      currentApp,
      gate,
      corsOrigins: config.cors?.origins ?? [],
      clock,
    }),
    ...admission,
    respond(routes),
    compose(routes, config.deadlineMs, { app: partApp, failures: requestMetrics.failedParts }),
    restoreTags(routes),
    ...forwarding,
  ];
  const app = createEdgeApp(steps, onError);
  return (request, response) => (request.context.isAccepted ? acceptedApp : app)(request, response);
}
