import type { Config } from '@grapevine/shared/config/schema.ts';
import { LimitedPrincipals } from '@grapevine/shared/end-users/limited-principals.ts';
import { watchCertificateExpiry } from '@grapevine/shared/http/certificate-expiry.ts';
import { MutualTls } from '@grapevine/shared/http/mutual-tls.ts';
import type { IdentityVerifier } from '@grapevine/shared/identity/identity.ts';
import { exposeIdentityRefusals } from '@grapevine/shared/identity/identity-metrics.ts';
import { type Clock, systemClock } from '@grapevine/shared/ports/clock.ts';
import { BusyMeter } from '@grapevine/shared/ports/cpu.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { instanceId } from '@grapevine/shared/run-service/instance-id.ts';
import { openTracing } from '@grapevine/shared/run-service/open-tracing.ts';
import { createMetrics } from '@grapevine/shared/telemetry/metrics.ts';
import type { Tracing } from '@grapevine/shared/telemetry/tracing/tracing.ts';
import type { Registry } from '@prometheus-io/client';
import type { Logger } from 'pino';
import { openBffKeys } from './bff-keys.ts';
import type { ClusterClient } from './cluster-client/cluster-client.ts';
import { exposeFeeds } from './cluster-client/feeds/feed-metrics.ts';
import { exposeOverloadedNodes, timeCalls } from './cluster-client/nodes/call-metrics.ts';
import { Presence } from './presence/presence.ts';
import { FairClusterClient } from './quotas/fair-cluster-client.ts';
import { Quotas } from './quotas/quotas.ts';

/** What every BFF needs to serve the gateway and to call nodes. Disposal closes it. */
export interface OpenBff extends AsyncDisposable {
  readonly clock: Clock;
  /** Verifies the identities that the gateway signed. */
  readonly verifier: IdentityVerifier;
  readonly cluster: ClusterClient;
  readonly presence: Presence;
  readonly quotas: Quotas;
  readonly registry: Registry;
  /** Lets requests wait longer for CPU time; see `PacedRequests`. */
  readonly maxWaitMs: number;
  /** Certificates of the service, if gateways have to use TLS. */
  readonly tls: MutualTls | undefined;
  /** Receives spans; undefined if tracing is off. */
  readonly tracing: Tracing | undefined;
  /** Checks keys and certificates for changes immediately. Never throws. */
  reload(): Promise<void>;
}

/**
 * Opens keys, certificates, metrics, tracing and the connections to the nodes. `section` is the service's part of the
 * configuration. Throws `CONFIG_INVALID` for files that cannot be used.
 */
export async function openBff(
  name: string,
  section: 'bffWeb' | 'bffMobile' | 'bffService',
  config: Config,
  logger: Logger,
): Promise<OpenBff> {
  const { seeds, nodeTls, requestTimeoutMs, lingerMs, maxSubscriptions, tls: tlsFiles } = config[section];
  const clock = systemClock;
  await using opened = new AsyncDisposableStack();
  const keys = opened.use(await openBffKeys(config.secrets, nodeTls, clock, logger));
  const instance = instanceId(config[section]);
  const registry = createMetrics(name, instance);
  const tracing = await openTracing(config.tracing, { name, instance }, logger);
  opened.defer(() => tracing?.stop());
  exposeIdentityRefusals(registry, keys.verifier);
  const tls = tlsFiles === undefined ? undefined : await MutualTls.open({ files: tlsFiles, logger });
  opened.defer(() => tls?.stop());
  watchCertificateExpiry(registry, { [`${section}.tls`]: tls, [`${section}.nodeTls`]: keys.tls }, { clock, logger });
  const quotas = new Quotas(config.endUsers, new LimitedPrincipals(registry, clock), clock);
  const cluster = new FairClusterClient({
    quotas,
    name,
    seeds,
    signer: keys.signer,
    clock,
    cpu: new BusyMeter(clock),
    random: systemRandom,
    tls: keys.tls,
    requestTimeoutMs,
    lingerMs,
    maxSubscriptions,
    onAttempt: timeCalls(registry),
    logger,
  });
  opened.defer(() => cluster.stop());
  exposeFeeds(registry, cluster.feeds);
  exposeOverloadedNodes(registry, () => cluster.overloadedNodes());
  const { relays } = cluster;
  const presence = new Presence({ relays, clock, random: systemRandom, registry, config: config.presence, quotas });
  opened.defer(() => presence.stop());
  const running = opened.move();
  return {
    clock,
    verifier: keys.verifier,
    cluster,
    presence,
    quotas,
    registry,
    maxWaitMs: config.gateway.load.maxLoopDelayMs,
    tls,
    tracing,
    reload: async () => void (await Promise.all([keys.reload(), tls?.reload()])),
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  };
}
