import { LimitedPrincipals } from '@grapevine/shared/end-users/limited-principals.ts';
import { FreezeWatch } from '@grapevine/shared/http/freeze-watch.ts';
import type { ResponseCache } from './cache/response-cache.ts';
import { RefCountedMap } from './collections/ref-counted.ts';
import type { GatewayDependencies } from './dependencies.ts';
import { CellKeys } from './identify/cell-keys.ts';
import { KeyFiles } from './identify/key-files.ts';
import type { OpenCredentials } from './identify/open-credentials.ts';
import { ClusterRevocations } from './identify/revocations/cluster-revocations.ts';
import { type SignIn, signInRotateAfterMs } from './identify/sign-in/open-sign-in.ts';
import { StreamWatch, type Verifiers } from './identify/stream-watch.ts';
import type { FetchedKeys } from './identify/tokens/jwks-url.ts';
import type { ApiKeyRates } from './limit/api-key-rates.ts';
import { closedConnectionWarnings } from './limit/closed-connections.ts';
import { LoadLimits } from './limit/load-limits.ts';
import type { KeyedRateLimiter } from './limit/rate-limiter.ts';
import { endUserQuotas } from './limit/steps/end-user-quotas.ts';
import { WaitingSockets } from './limit/waiting-sockets.ts';
import type { EdgeApp } from './listen/edge-app.ts';
import { Drain } from './listen/steps/drain.ts';
import { Pipelining } from './listen/steps/pipelining.ts';
import type { GatewayCertificates } from './listen/tls/gateway-certificates.ts';
import { GatewayMetrics } from './observe/gateway-metrics.ts';
import { Discovery } from './upstreams/choice/discovery.ts';
import { type FleetPorts, UpstreamFleet } from './upstreams/choice/upstream-fleet.ts';

export type SharedParts = Readonly<ReturnType<typeof createSharedParts>>;

/** Credentials, with the verifiers and their caches. */
export interface Authentication extends Verifiers {
  readonly credentials: OpenCredentials;
  readonly signIn: SignIn | undefined;
  readonly close: () => Promise<void>;
}

/**
 * Creates the parts that all generations share. `currentApp` passes a request to the newest generation.
 *
 * Each part that counts open requests or connections exists once, and gets new limits when a generation is committed. A
 * part that only holds learned or cached state is in a `RefCountedMap`, under the options that it depends on. "What a
 * reload keeps" in docs/reference/gateway.md lists the result.
 */
export function createSharedParts(
  { config, clock, random, logger, metrics, rotateAfterMs, environment }: GatewayDependencies,
  certificates: GatewayCertificates,
  currentApp: EdgeApp,
  currentInstances: FleetPorts['currentInstances'],
  currentCache: () => ResponseCache,
  currentVerifiers: () => Verifiers,
) {
  const warnClosed = closedConnectionWarnings(logger, clock);
  const limited = new LimitedPrincipals(metrics, clock);
  return {
    warnClosed,
    pipelining: new Pipelining(warnClosed),
    drain: new Drain(),
    freezes: new FreezeWatch(),
    waitingSockets: new WaitingSockets(),
    currentApp,
    currentCache,
    missingCertificates: () => certificates.missingAt(clock.wallMs()),
    requestMetrics: new GatewayMetrics(metrics),
    fleet: new UpstreamFleet({ clock, random, tls: certificates.upstreams, logger, currentInstances }),
    discovery: new Discovery(logger, environment),
    cellKeys: new CellKeys({ rotateAfterMs, clock, logger }),
    signInKeys: new KeyFiles({ rotateAfterMs: signInRotateAfterMs, clock, logger }),
    fetchedKeys: new RefCountedMap<FetchedKeys>(),
    revocations: new ClusterRevocations({ clock, logger }),
    streams: new StreamWatch(currentVerifiers, clock),
    authentications: new RefCountedMap<Promise<Authentication>>((authentication) => {
      // If the credentials could not be opened, there is nothing to close, and the error was already reported.
      authentication
        .then(({ close }) => close())
        .catch((error: unknown) => logger.debug({ err: error }, 'could not close the credentials'));
    }),
    limiters: new RefCountedMap<KeyedRateLimiter>(),
    apiKeyRates: new RefCountedMap<ApiKeyRates>(),
    caches: new RefCountedMap<ResponseCache>(),
    limited,
    quotas: endUserQuotas(config.rateLimit.endUsers, limited),
    load: new LoadLimits(config.load, limited, clock),
  };
}
