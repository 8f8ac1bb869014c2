import { LimitedPrincipals } from '@grapevine/shared/shares/limited-principals.ts';
import type { ResponseCache } from './cache/response-cache.ts';
import { RefCountedMap } from './collections/ref-counted.ts';
import type { GatewayDependencies } from './dependencies.ts';
import type { ApiKeyVerifier } from './identify/api-keys.ts';
import { CellKeys } from './identify/cell-keys.ts';
import type { OpenCredentials } from './identify/open-credentials.ts';
import { ClusterRevocations } from './identify/revocations/cluster-revocations.ts';
import type { SignIn } from './identify/sign-in/open-sign-in.ts';
import type { StreamWatch } from './identify/stream-watch.ts';
import type { TokenVerifier } from './identify/tokens/token-verifier.ts';
import type { ApiKeyRates } from './limit/api-key-rates.ts';
import type { LoadLimits } from './limit/load-limits.ts';
import type { KeyedRateLimiter } from './limit/rate-limiter.ts';
import { Drain } from './listen/steps/drain.ts';
import { Pipelining } from './listen/steps/pipelining.ts';
import type { GatewayCertificates } from './listen/tls/gateway-certificates.ts';
import { exposeFailedParts } from './observe/composition-metrics.ts';
import { GatewayMetrics } from './observe/gateway-metrics.ts';
import type { Step } from './request/request-context.ts';
import { Discovery } from './upstreams/choice/discovery.ts';
import { UpstreamFleet } from './upstreams/choice/upstream-fleet.ts';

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
