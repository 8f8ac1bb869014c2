import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { watchCertificateExpiry } from '@grapevine/shared/http/certificate-expiry.ts';
import { listen } from '@grapevine/shared/http/listen.ts';
import { exposeOverload } from '@grapevine/shared/http/request-pacer.ts';
import type { Stoppable } from '@grapevine/shared/process/lifecycle.ts';
import type { GatewayStatus } from './admin/admin.ts';
import type { ResponseCache } from './cache/response-cache.ts';
import type { GatewayDependencies } from './dependencies.ts';
import type { Verifiers } from './identify/stream-watch.ts';
import { AddressLimit } from './limit/address-limit.ts';
import { limitConnections } from './limit/connection-limit.ts';
import type { EdgeApp } from './listen/edge-app.ts';
import { createEdgeServer, setRequestTimeouts } from './listen/edge-server.ts';
import { Http2Connections } from './listen/http2/http2-connections.ts';
import { handleProtocolErrors } from './listen/protocol-errors.ts';
import { problemSender } from './listen/steps/send-problem.ts';
import { openCertificates } from './listen/tls/gateway-certificates.ts';
import { handleUpgrades } from './listen/upgrades.ts';
import { exposeCredentials } from './observe/credential-metrics.ts';
import { exposeCache, exposeLimits, exposeLoad, exposeRoutes, exposeUpstreams } from './observe/gateway-metrics.ts';
import type { Readiness } from './observe/readiness.ts';
import { openGeneration } from './open-generation.ts';
import type { PreparedChange } from './reload/generation.ts';
import { createSharedParts } from './shared-parts.ts';
import type { UpstreamInstance } from './upstreams/health/upstream-instance.ts';

export interface Gateway extends Stoppable {
  readonly port: number;
  status(): GatewayStatus;
  readiness(): Readiness;
  /** The cache of the current configuration. */
  cache(): ResponseCache;
  /** Checks certificates and credential files now. */
  reloadFiles(): Promise<void>;
  /**
   * Prepares another configuration without using it yet. Throws `CONFIG_INVALID` when it names a file that cannot be
   * used.
   */
  prepare(config: GatewayConfig): Promise<PreparedChange>;
}

/** The options that change the port, for error messages. */
export const gatewayPortFlag = 'gateway.port or GRAPEVINE_GATEWAY__PORT';

/** How long idle connections stay open during a graceful shutdown, for requests that are already on their way. */
const idleGraceMs = 1_000;

/**
 * Starts the gateway. Throws `PORT_TAKEN`, and `CONFIG_INVALID` for files that cannot be used. `stop` is a graceful
 * shutdown: it accepts no new connections, ends event streams and WebSockets, lets other requests finish until the
 * drain deadline, and then closes the remaining connections.
 */
export async function startGateway(dependencies: GatewayDependencies): Promise<Gateway> {
  const { config, logger, metrics } = dependencies;
  await using opened = new AsyncDisposableStack();
  const certificates = await openCertificates(config, logger, opened);
  watchCertificateExpiry(metrics, certificates.shown, { clock: dependencies.clock, logger });
  const app: EdgeApp = (request, response) => current.handle(request, response);
  const instancesOf = (name: string): readonly UpstreamInstance[] => current.parts.upstreams.instancesOf(name);
  const currentCache = (): ResponseCache => current.parts.cache;
  const currentVerifiers = (): Verifiers => current.parts.verifiers;
  const shared = createSharedParts(dependencies, certificates, app, instancesOf, currentCache, currentVerifiers);
  const { pipelining, drain, fleet, revocations, warnClosed, load, freezes } = shared;
  freezes.start();
  opened.defer(() => freezes.stop());
  opened.defer(() => load.stop());
  opened.defer(() => fleet.close());
  let current = await openGeneration(config, dependencies, shared);
  opened.defer(() => current.retire());
  opened.defer(() => revocations.stop());
  exposeUpstreams(metrics, () => current.parts.upstreams.status());
  exposeRoutes(metrics, () => current.parts.routes);
  exposeLimits(metrics, () => current.parts.rates());
  exposeCredentials(metrics, () => current.parts.credentials.staleSources(), revocations);
  exposeCache(metrics, () => current.parts.cache.status());

  const perAddress = { connections: new AddressLimit(config), requests: new AddressLimit(config) };
  const http2 = config.http2
    ? new Http2Connections(app, problemSender(logger), perAddress.requests, warnClosed)
    : undefined;
  opened.defer(() => http2?.close());
  const server = createEdgeServer(app, config, certificates.edge, http2);
  const graceMs = Math.min(idleGraceMs, config.drainMs / 2);
  server.on('connection', () => load.pacer.connectionAccepted());
  exposeOverload(metrics, load.pacer);
  handleUpgrades(server, app);
  handleProtocolErrors(server, pipelining, logger);
  exposeLoad(metrics, () => load.status(), limitConnections(server, perAddress.connections, warnClosed));
  await revocations.follow(current.parts.clusters);
  const http = await listen(server, {
    name: 'gateway',
    host: config.host,
    port: config.port,
    portFlag: gatewayPortFlag,
    drainMs: config.drainMs,
    idleGraceMs: graceMs,
    reusePort: dependencies.notifyWorkers !== undefined,
  });
  const running = opened.move();
  return {
    name: 'gateway',
    port: http.port,
    status: () => {
      const { upstreams, rates, cache } = current.parts;
      return {
        upstreams: upstreams.status(),
        rates: rates(),
        load: load.status(),
        cache: cache.status(),
        loadingRevocations: revocations.loading,
        missingCertificates: shared.missingCertificates(),
      };
    },
    readiness: () => (drain.draining ? { status: 'draining' } : current.parts.readiness()),
    cache: currentCache,
    reloadFiles: async () => {
      const sources = [certificates, current.parts.credentials, shared.cellKeys];
      await Promise.all(sources.map((source) => source.reload()));
    },
    prepare: async (next) => {
      const generation = await openGeneration(next, dependencies, shared);
      return {
        commit: () => {
          const before = current;
          current = generation;
          if (before.parts.verifiers !== current.parts.verifiers) shared.streams.checkAll();
          void revocations.follow(current.parts.clusters);
          setRequestTimeouts(server, next);
          certificates.configure(next);
          for (const limit of Object.values(perAddress)) limit.trust(next);
          load.configure(next.load);
          shared.quotas.configure(next.rateLimit.endUsers);
          // Writes and purges reach only the current cache. But a stream can keep an earlier cache alive, and a later
          // reload can make that cache current again. So both caches are emptied.
          if (before.parts.cache !== current.parts.cache) {
            for (const { parts } of [before, current]) parts.cache.purge({ all: 'true' });
          }
          before.retire();
        },
        abort: () => generation.retire(),
      };
    },
    stop: async () => {
      drain.begin();
      http2?.drain(graceMs);
      const deadline = setTimeout(() => {
        drain.closeConnections();
        http2?.close();
      }, config.drainMs);
      await http.stop();
      clearTimeout(deadline);
      await running.disposeAsync();
    },
  };
}
