import { LimitedPrincipals } from '@grapevine/shared/shares/limited-principals.ts';
import { exposeFailedParts } from './admin/composition-metrics.ts';
import { GatewayMetrics } from './admin/gateway-metrics.ts';
import type { ApiKeyVerifier } from './auth/api-keys.ts';
import { ClusterRevocations } from './auth/cluster-revocations.ts';
import type { OpenCredentials } from './auth/open-credentials.ts';
import type { StreamWatch } from './auth/stream-watch.ts';
import type { TokenVerifier } from './auth/token-verifier.ts';
import type { ResponseCache } from './cache/response-cache.ts';
import { CellKeys } from './cells/cell-keys.ts';
import type { GatewayDependencies } from './dependencies.ts';
import type { GatewayCertificates } from './edge/tls/gateway-certificates.ts';
import type { ApiKeyRates } from './limits/api-key-rates.ts';
import type { LoadLimits } from './limits/load-limits.ts';
import type { KeyedRateLimiter } from './limits/rate-limiter.ts';
import { RefCountedMap } from './reload/ref-counted.ts';
import type { Step } from './request-context.ts';
import type { SignIn } from './sign-in/open-sign-in.ts';
import { Drain } from './steps/drain.ts';
import { Pipelining } from './steps/pipelining.ts';
import { Discovery } from './upstreams/discovery.ts';
import { UpstreamFleet } from './upstreams/upstream-fleet.ts';

/** Parts that all generations share. */
export interface SharedParts {
  readonly pipelining: Pipelining;
  readonly drain: Drain;
  readonly requestMetrics: GatewayMetrics;
  readonly countFailedPart: ReturnType<typeof exposeFailedParts>;
  readonly fleet: UpstreamFleet;
  readonly discovery: Discovery;
  readonly cellKeys: CellKeys;
  readonly revocations: ClusterRevocations;
  readonly authentications: RefCountedMap<Promise<Authentication>>;
  readonly limiters: RefCountedMap<KeyedRateLimiter>;
  readonly apiKeyRates: RefCountedMap<ApiKeyRates>;
  readonly caches: RefCountedMap<ResponseCache>;
  readonly limited: LimitedPrincipals;
  readonly shares: RefCountedMap<Step>;
  readonly loads: RefCountedMap<LoadLimits>;
}

/** Credentials, with the verifiers and their caches. */
export interface Authentication {
  readonly credentials: OpenCredentials;
  readonly tokens: TokenVerifier;
  readonly apiKeys: ApiKeyVerifier;
  readonly streams: StreamWatch;
  readonly signIn: SignIn | undefined;
}

export function createSharedParts(
  { clock, random, logger, metrics, rotateAfterMs }: GatewayDependencies,
  { upstreams: tls }: GatewayCertificates,
): SharedParts {
  const closeAuthentication = async (authentication: Promise<Authentication>): Promise<void> => {
    const { credentials, signIn } = await authentication;
    await Promise.all([credentials.stop(), signIn?.keyFile.stop()]);
  };
  return {
    pipelining: new Pipelining(),
    drain: new Drain(),
    requestMetrics: new GatewayMetrics(metrics),
    countFailedPart: exposeFailedParts(metrics),
    fleet: new UpstreamFleet({ clock, random, tls }),
    discovery: new Discovery(logger),
    cellKeys: new CellKeys({ rotateAfterMs, clock, logger }),
    revocations: new ClusterRevocations({ clock, logger }),
    authentications: new RefCountedMap((authentication) => {
      // If it could not be opened, there is nothing to close, and the error was already reported.
      closeAuthentication(authentication).catch((error: unknown) =>
        logger.debug({ err: error }, 'could not close the credentials'),
      );
    }),
    limiters: new RefCountedMap(),
    apiKeyRates: new RefCountedMap(),
    caches: new RefCountedMap(),
    limited: new LimitedPrincipals(metrics, clock),
    shares: new RefCountedMap(),
    loads: new RefCountedMap((load) => load.stop()),
  };
}
