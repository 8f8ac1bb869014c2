import { allRoutes } from '@grapevine/shared/config/gateway/all-routes.ts';
import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import type { Rate } from '@grapevine/shared/contracts/edge/rate.ts';
import type { KeyFile } from '@grapevine/shared/identity/key-file.ts';
import type { Route } from '@grapevine/shared/routes/route.ts';
import { RouteTable } from '@grapevine/shared/routes/route-table.ts';
import { ResponseCache } from './cache/response-cache.ts';
import type { RefCountedMap } from './collections/ref-counted.ts';
import type { GatewayDependencies } from './dependencies.ts';
import { ApiKeyVerifier } from './identify/api-keys.ts';
import { CellAssignment } from './identify/cell-assignment.ts';
import { ReturnedIdentities } from './identify/returned-identity.ts';
import { withAllRevocations } from './identify/revocations/all-revocations.ts';
import { openSignIn } from './identify/sign-in/open-sign-in.ts';
import { SessionGate } from './identify/sign-in/session-gate.ts';
import { TokenVerifier } from './identify/tokens/token-verifier.ts';
import { AddressRates } from './limit/address-rates.ts';
import { ApiKeyRates } from './limit/api-key-rates.ts';
import { KeyedRateLimiter, type RateStatus } from './limit/rate-limiter.ts';
import { type Readiness, readinessOf } from './observe/readiness.ts';
import { pipeline } from './pipeline.ts';
import { Generation } from './reload/generation.ts';
import { cellsOf } from './request/cell.ts';
import type { Authentication, SharedParts } from './shared-parts.ts';
import { openUpstreams } from './upstreams/choice/open-upstreams.ts';
import { Forwarder } from './upstreams/forwarding/forwarder.ts';

/** Builds everything for a configuration. Throws `CONFIG_INVALID` for files that cannot be used. */
export async function openGeneration(
  config: GatewayConfig,
  dependencies: GatewayDependencies,
  shared: SharedParts,
): Promise<Generation> {
  const { development, clock, openPoints, notifyWorkers } = dependencies;
  const { auth, rateLimit } = config;
  const { streams } = shared;
  using resources = new DisposableStack();
  /**
   * Returns the part that an earlier generation has made with the same `options`, with its state, or else a new part.
   */
  const kept = <Part>(parts: RefCountedMap<Part>, options: unknown, make: () => Part): Part =>
    resources.use(parts.acquire(JSON.stringify(options), make)).value;
  const cells = cellsOf(config);
  const assignment = CellAssignment.of(config);
  const openAuthentication = async (): Promise<Authentication> => {
    await using opened = new AsyncDisposableStack();
    const configured = await dependencies.openCredentials(auth, shared.fetchedKeys);
    const credentials = withAllRevocations(configured, shared.revocations, assignment);
    opened.defer(() => credentials.stop());
    const tokens = new TokenVerifier(credentials, auth, clock);
    const apiKeys = new ApiKeyVerifier(credentials, clock);
    const openKeyFile = (path: string): Promise<KeyFile> => opened.use(shared.signInKeys.acquire(path)).value;
    const signIn = await openSignIn(auth, credentials, dependencies, openKeyFile);
    const returned = new ReturnedIdentities(credentials, dependencies.edgeKeys, clock);
    const verifiers = { tokens, apiKeys, returned, sessions: signIn?.sessions };
    credentials.onChange(() => streams.checkAll());
    if (signIn !== undefined) opened.defer(signIn.keyFile.onChange(() => streams.checkAll()));
    const running = opened.move();
    return { ...verifiers, credentials, signIn, close: () => running.disposeAsync() };
  };
  const identify = await kept(shared.authentications, [auth, assignment?.id], openAuthentication);
  const { credentials, signIn } = identify;

  const routes = new RouteTable(config, { development });
  const opened = await openUpstreams(config, { ...dependencies, ...shared }, resources);
  const { upstreams, upstreamsId, signIdentity, clusters } = opened;
  const { maxKeys } = rateLimit;
  const limiter = (name: string, rate: Rate): KeyedRateLimiter =>
    kept(shared.limiters, [name, rate, maxKeys], () => new KeyedRateLimiter(name, rate, maxKeys, openPoints));
  const byAddress = new AddressRates(rateLimit.address, (rate) => limiter('address', rate), clock);
  const byPrincipal = limiter('principal', rateLimit.principal);
  const byRoute = new Map<Route, KeyedRateLimiter>();
  for (const route of routes.routes) {
    if (route.config.rate !== undefined) byRoute.set(route, limiter(`route:${route.config.name}`, route.config.rate));
  }
  const signInParts = signIn && {
    ...signIn,
    gate: new SessionGate(signIn.sessions, byAddress, signIn.config.publicUrl, config.cors),
    revocations: shared.revocations,
    cells: assignment,
    clock,
    byAddress,
    byPrincipal,
    bySignIn: limiter('sign-in', signIn.config.rate),
  };
  const byApiKey = kept(shared.apiKeyRates, maxKeys, () => new ApiKeyRates(maxKeys, openPoints));
  const rates = (): readonly RateStatus[] =>
    [byAddress, byPrincipal, ...byApiKey.limiters, ...byRoute.values(), signInParts?.bySignIn].flatMap(
      (limiter) => limiter?.status() ?? [],
    );
  const forwarder = new Forwarder(routes, upstreams, signIdentity, config, clock);
  // Cached responses remain valid only while routes and upstreams stay the same.
  const cacheKey = JSON.stringify([config.cache, allRoutes(config), upstreamsId]);
  const cache = kept(shared.caches, cacheKey, () => new ResponseCache(config.cache, clock, notifyWorkers));

  const readiness = (): Readiness =>
    readinessOf(upstreams.status(), shared.revocations.loading, shared.missingCertificates());
  const app = pipeline(config, dependencies, shared, {
    routes,
    cells,
    identify: { ...identify, streams, signIn: signInParts },
    limit: { byAddress, byPrincipal, byApiKey, byRoute },
    cache,
    upstreams: opened,
    forwarder,
    readiness,
  });
  const parts = {
    routes: routes.routes,
    upstreams,
    clusters,
    rates,
    readiness,
    cache,
    credentials,
    verifiers: identify,
  };
  return new Generation(parts, app, resources.move());
}
