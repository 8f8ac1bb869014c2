import { hash } from 'node:crypto';
import { allRoutes } from '@grapevine/shared/config/all-routes.ts';
import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { type Readiness, readinessOf } from './admin/readiness.ts';
import { withAllRevocations } from './auth/all-revocations.ts';
import { ApiKeyVerifier } from './auth/api-keys.ts';
import { StreamWatch } from './auth/stream-watch.ts';
import { TokenVerifier } from './auth/token-verifier.ts';
import { ResponseCache } from './cache/response-cache.ts';
import { cellsOf } from './cells/cell.ts';
import { CellAssignment } from './cells/cell-assignment.ts';
import type { GatewayDependencies } from './dependencies.ts';
import { createEdgeApp } from './edge/edge-app.ts';
import { ApiKeyRates } from './limits/api-key-rates.ts';
import { LoadLimits } from './limits/load-limits.ts';
import type { Rate } from './limits/point-store.ts';
import { KeyedRateLimiter, type RateStatus } from './limits/rate-limiter.ts';
import { Generation } from './reload/generation.ts';
import type { Step } from './request-context.ts';
import type { Route } from './routes/route.ts';
import { RouteTable } from './routes/route-table.ts';
import type { Authentication, SharedParts } from './shared-parts.ts';
import { openSignIn } from './sign-in/open-sign-in.ts';
import { SessionGate } from './sign-in/session-gate.ts';
import { accessLog } from './steps/access-log.ts';
import { authenticate } from './steps/authenticate.ts';
import { authorize } from './steps/authorize.ts';
import { bodyLimit } from './steps/body-limit.ts';
import { cacheResponses } from './steps/cache.ts';
import { chooseCell } from './steps/choose-cell.ts';
import { compose, confinePart } from './steps/compose.ts';
import { cors } from './steps/cors.ts';
import { endUserShares } from './steps/end-user-shares.ts';
import { forward } from './steps/forward.ts';
import { health } from './steps/health.ts';
import { identityKeys } from './steps/identity-keys.ts';
import { ipAccess } from './steps/ip-access.ts';
import { listCells } from './steps/list-cells.ts';
import { matchRoute } from './steps/match-route.ts';
import { limitAddress, limitPrincipal, limitRoute } from './steps/rate-limit.ts';
import { requestId } from './steps/request-id.ts';
import { securityHeaders } from './steps/security-headers.ts';
import { problemSender } from './steps/send-problem.ts';
import { shedLoad } from './steps/shed-load.ts';
import { serveSignIn } from './steps/sign-in.ts';
import { traceRequest } from './steps/trace-request.ts';
import { wellFormed } from './steps/well-formed.ts';
import { Forwarder } from './upstreams/forwarder.ts';
import { openUpstreams } from './upstreams/open-upstreams.ts';

/**
 * Builds everything for a configuration, including the list of steps that a request passes. Throws `CONFIG_INVALID` for
 * files that cannot be used.
 */
export async function openGeneration(
  config: GatewayConfig,
  dependencies: GatewayDependencies,
  shared: SharedParts,
): Promise<Generation> {
  const { development, clock, random, logger, openPoints, tracing, notifyWorkers: notify } = dependencies;
  const { auth, rateLimit } = config;
  using resources = new DisposableStack();
  const cells = cellsOf(config);
  const assignment = CellAssignment.of(config);
  const openAuthentication = async (): Promise<Authentication> => {
    const credentials = withAllRevocations(await dependencies.openCredentials(auth), shared.revocations, assignment);
    const tokens = new TokenVerifier(credentials, auth, clock);
    const apiKeys = new ApiKeyVerifier(credentials, clock);
    const signIn = await openSignIn(auth, credentials, dependencies).catch(async (error: unknown) => {
      await credentials.stop();
      throw error;
    });
    const streams = new StreamWatch(tokens, apiKeys, clock, signIn?.sessions);
    for (const source of [credentials, signIn?.keyFile]) source?.onChange(() => streams.checkAll());
    return { credentials, tokens, apiKeys, streams, signIn };
  };
  const { credentials, tokens, apiKeys, streams, signIn } = await resources.use(
    shared.authentications.acquire(JSON.stringify([auth, assignment?.id]), openAuthentication),
  ).value;

  const routes = new RouteTable(config, { development });
  const opened = await openUpstreams(config, { ...dependencies, ...shared }, resources);
  const { upstreams, upstreamsId, signIdentity, ownServices, clusters } = opened;
  const limiter = (name: string, rate: Rate): KeyedRateLimiter => {
    const make = (): KeyedRateLimiter => new KeyedRateLimiter(name, rate, rateLimit.maxKeys, openPoints);
    return resources.use(shared.limiters.acquire(JSON.stringify([name, rate, rateLimit.maxKeys]), make)).value;
  };
  const byAddress = limiter('address', rateLimit.address);
  const byPrincipal = limiter('principal', rateLimit.principal);
  const byRoute = routeLimiters(routes, limiter);
  const signInParts = signIn && {
    ...signIn,
    gate: new SessionGate(signIn.sessions, signIn.config.publicUrl, config.cors),
    revocations: shared.revocations,
    cells: assignment,
    clock,
    byAddress,
    bySignIn: limiter('sign-in', signIn.config.rate),
  };
  const { maxKeys } = rateLimit;
  const makeApiKeyRates = (): ApiKeyRates => new ApiKeyRates(maxKeys, openPoints);
  const byApiKey = resources.use(shared.apiKeyRates.acquire(String(maxKeys), makeApiKeyRates)).value;
  const rates = (): readonly RateStatus[] =>
    [byAddress, byPrincipal, ...byApiKey.limiters, ...byRoute.values(), signInParts?.bySignIn].flatMap(
      (limiter) => limiter?.status() ?? [],
    );
  const forwarder = new Forwarder(upstreams, signIdentity, config, clock);
  // Cached responses remain valid only while routes and upstreams stay the same.
  const cacheKey = JSON.stringify([config.cache, allRoutes(config), upstreamsId]);
  const makeCache = (): ResponseCache =>
    new ResponseCache(config.cache, clock, notify && { id: hash('sha256', cacheKey), notify });
  const cache = resources.use(shared.caches.acquire(cacheKey, makeCache)).value;
  const load = resources.use(
    shared.loads.acquire(JSON.stringify(config.load), () => new LoadLimits(config.load)),
  ).value;
  const makeShares = (): Step => endUserShares(rateLimit.endUsers, shared.limited);
  const shares = resources.use(shared.shares.acquire(JSON.stringify(rateLimit.endUsers), makeShares)).value;

  const trace = traceRequest(tracing);
  const log = accessLog(logger, shared.requestMetrics, clock);
  const match = matchRoute(routes);
  const readiness = (): Readiness => readinessOf(upstreams.status(), shared.revocations.loading);
  const identification = [
    limitAddress(byAddress),
    authenticate(tokens, apiKeys, streams, signInParts?.gate),
    chooseCell(cells, upstreams),
  ].filter((step) => step !== undefined);
  const admission = [
    bodyLimit(config.maxBodyBytes),
    ...identification,
    authorize(),
    shares,
    shedLoad(load, random),
    limitPrincipal({
      principal: byPrincipal,
      apiKeys: byApiKey,
      costPerRequest: rateLimit.costPerRequest,
      limited: shared.limited,
    }),
    limitRoute(byRoute),
  ].filter((step) => step !== undefined);
  const forwarding = [cacheResponses(cache, forwarder, clock), forward(forwarder, clock)];
  // The parts of a composed route pass the same steps as a client's request, except those about its connection.
  const partApp = createEdgeApp([trace, log, match, confinePart(), ...admission, ...forwarding], problemSender(logger));
  const steps = [
    shared.pipelining.step,
    shared.drain.step,
    health(config.healthPath, () => (shared.drain.draining ? { status: 'draining' } : readiness())),
    trace,
    requestId(random),
    log,
    securityHeaders(config.tls?.hstsSeconds ?? 0),
    ipAccess(config.ipAccess),
    wellFormed(),
    identityKeys(dependencies.edgeKeys, ownServices),
    cors(config.cors),
    serveSignIn(signInParts, logger),
    listCells(cells, { identification, readiness, onError: problemSender(logger) }),
    match,
    ...admission,
    compose(routes, config.deadlineMs, { app: partApp, countFailure: shared.countFailedPart }),
    ...forwarding,
  ].filter((step) => step !== undefined);
  const parts = { config, routes, upstreams, clusters, rates, load, cache, credentials };
  return new Generation(parts, createEdgeApp(steps, problemSender(logger)), resources.move());
}

/** Returns the limiters of routes that have their own rate. */
function routeLimiters(
  { routes }: RouteTable,
  limiter: (name: string, rate: Rate) => KeyedRateLimiter,
): ReadonlyMap<Route, KeyedRateLimiter> {
  return new Map(
    routes.flatMap((route) => {
      const { name, rate } = route.config;
      return rate === undefined ? [] : [[route, limiter(`route:${name}`, rate)] as const];
    }),
  );
}
