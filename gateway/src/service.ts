import cluster from 'node:cluster';
import { type AddressInfo, createServer } from 'node:net';
import { availableParallelism, platform } from 'node:os';
import type { ConfigSources } from '@grapevine/shared/config/load.ts';
import type { Config, GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { listenFailure } from '@grapevine/shared/http/listen-failure.ts';
import type { KeyFile } from '@grapevine/shared/identity/key-file.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import type { Environment } from '@grapevine/shared/registry/resolver-rules.ts';
import { isDevelopment } from '@grapevine/shared/routes/route-table.ts';
import { instanceId } from '@grapevine/shared/run-service/instance-id.ts';
import { openTracing } from '@grapevine/shared/run-service/open-tracing.ts';
import type { Service, StartedService } from '@grapevine/shared/run-service/run-service.ts';
import { createMetrics } from '@grapevine/shared/telemetry/metrics.ts';
import { Registry } from '@prometheus-io/client';
import type { Logger } from 'pino';
import { startAdmin } from './admin/admin.ts';
import type { GatewayDependencies } from './dependencies.ts';
import { openCredentials } from './identify/open-credentials.ts';
import { memoryPoints, type PointSource } from './limit/point-store.ts';
import { openHttpPort } from './listen/http-port.ts';
import { exposeCounting } from './observe/gateway-metrics.ts';
import { authSources, openEdgeKeys } from './open-keys.ts';
import { ConfigReload } from './reload/config-reload.ts';
import { logWarnings } from './reload/log-warnings.ts';
import { watchConfig } from './reload/watch-config.ts';
import { gatewayPortFlag, startGateway } from './server.ts';
import { startSingleProcess } from './single-process.ts';
import { Workers } from './workers/primary.ts';
import { pointsOfPrimary } from './workers/shared-points.ts';
import { Primary } from './workers/worker.ts';

const serviceName = 'gateway';
/** The variable in which workers get the passphrase that they share if there is no edge key. */
const passphraseVariable = 'GRAPEVINE_WORKER_PASSPHRASE';
const newPassphrase = (): string => systemRandom.bytes(32).toHex();

/** Creates the service: a single process, the primary of several workers, or one of these workers. */
export function gatewayService(): Service {
  if (!cluster.isWorker) return { name: serviceName, start: startGatewayService };
  const primary = new Primary();
  return {
    name: serviceName,
    loadConfig: () => primary.config(),
    start: (config, logger, { environment }) => startWorker(primary, config, logger, environment),
  };
}

/** Throws `CONFIG_INVALID` for unusable key files, `PORT_TAKEN` when it cannot listen. */
async function startGatewayService(config: Config, logger: Logger, sources: ConfigSources): Promise<StartedService> {
  await logWarnings(config.gateway, logger);
  return await (workerCount(config.gateway) === 1 ? startAlone : startPrimary)(config, logger, sources);
}

/** Platforms whose kernel distributes connections over all processes that listen on a port. */
const sharingPlatforms = ['linux', 'freebsd'];

function workerCount({ workers }: GatewayConfig): number {
  if (workers !== 'auto') return workers;
  return sharingPlatforms.includes(platform()) ? availableParallelism() : 1;
}

async function startAlone(config: Config, logger: Logger, sources: ConfigSources): Promise<StartedService> {
  await using opened = new AsyncDisposableStack();
  const { dependencies, keys } = await openDependencies(config, newPassphrase(), sources.environment, logger, opened);
  const httpPort = await openHttpPort(config.gateway, dependencies, opened);
  const points = opened.adopt(await openPoints(config.gateway, logger), (one) => one.stop());
  const gateway = await startSingleProcess(dependencies, points, config, sources, httpPort);
  opened.defer(() => gateway.stop());
  const running = opened.move();
  return {
    parts: [{ name: serviceName, stop: () => running.disposeAsync() }],
    drainMs: config.gateway.drainMs,
    ports: { http: gateway.port, admin: gateway.adminPort },
    reload: async () => void (await Promise.all([keys?.reload(), gateway.reload()])),
  };
}

async function startWorker(
  primary: Primary,
  config: Config,
  logger: Logger,
  environment: Environment,
): Promise<StartedService> {
  const passphrase = environment[passphraseVariable] ?? newPassphrase();
  await using opened = new AsyncDisposableStack();
  const { dependencies, keys } = await openDependencies(config, passphrase, environment, logger, opened);
  opened.defer(async () => primary.handOver(await dependencies.metrics.getMetricsAsJSON()));
  const openPoints = pointsOfPrimary(primary.dialogue);
  const notifyWorkers = (changedUris: readonly string[]): void => primary.dialogue.notify(changedUris);
  const gateway = await startGateway({ ...dependencies, notifyWorkers, openPoints });
  opened.defer(() => gateway.stop());
  primary.serve({
    status: () => gateway.status(),
    metrics: () => dependencies.metrics.getMetricsAsJSON(),
    purge: async (purge) => gateway.cache().purge(purge),
    prepare: ({ gateway: next }) => gateway.prepare(next),
    receive: (changedUris) => gateway.cache().receive(changedUris),
  });
  const running = opened.move();
  return {
    parts: [{ name: serviceName, stop: () => running.disposeAsync() }],
    drainMs: config.gateway.drainMs,
    ports: { http: gateway.port },
    reload: async () => void (await Promise.all([keys?.reload(), gateway.reloadFiles()])),
  };
}

/** The primary handles no requests. It supervises its workers, counts rates for them and serves operators. */
async function startPrimary(config: Config, logger: Logger, sources: ConfigSources): Promise<StartedService> {
  const port = await freePort(config.gateway);
  const metrics = new Registry();
  metrics.setDefaultLabels({ service: serviceName, instance: instanceId({ ...config.gateway, port }) });
  await using opened = new AsyncDisposableStack();
  const points = opened.adopt(await openPoints(config.gateway, logger), (one) => one.stop());
  exposeCounting(metrics, points);
  const ports = { clock: systemClock, random: systemRandom, logger, metrics };
  const httpPort = await openHttpPort(config.gateway, ports, opened);
  const forWorkers = (one: Config): Config => ({ ...one, gateway: { ...one.gateway, port } });
  const count = workerCount(config.gateway);
  const common = { environment: { [passphraseVariable]: newPassphrase() }, points: points.open, metrics, logger };
  const workers = await Workers.start(count, { config: forWorkers(config), ...common });
  opened.defer(() => workers.stop());
  const apply = async (next: Config): Promise<void> => {
    await workers.apply(forWorkers(next));
    httpPort.configure(next.gateway);
  };
  const reload = new ConfigReload({ sources, config, apply, clock: systemClock, logger, metrics });
  opened.adopt(await watchConfig(reload, sources, logger), (watch) => watch.stop());
  const admin = await startAdmin({
    config: reload,
    development: isDevelopment(config),
    metrics: () => workers.metrics(),
    files: () => workers.files(),
    status: () => workers.status(),
    countedIn: () => points.countedIn,
    purge: (purge) => workers.purge(purge),
    readiness: () => workers.readiness(),
  });
  const running = opened.move();
  return {
    // Stopped in reverse order, so that operators can watch the workers drain.
    parts: [admin, { name: 'gateway workers', stop: () => running.disposeAsync() }],
    drainMs: config.gateway.drainMs,
    ports: { http: port, admin: admin.port },
    reload: async () => {
      workers.reload();
      await Promise.allSettled([reload.reload()]);
    },
  };
}

/**
 * Counts rates in this process, or in Redis for all gateways that use it. Workers ask their primary, so only the
 * primary needs the store.
 */
async function openPoints({ rateLimit }: GatewayConfig, logger: Logger): Promise<PointSource> {
  if (rateLimit.redis === undefined) return memoryPoints;
  // Loaded on demand: its library takes 100 ms.
  const { RedisPoints } = await import('./limit/redis-points.ts');
  return await RedisPoints.open(rateLimit.redis, logger);
}

/**
 * Returns the port for all workers. Throws `PORT_TAKEN` if another program listens on that port: the kernel would let
 * two gateways share the port, and each gateway would silently get half of the requests.
 */
function freePort({ host, port }: GatewayConfig): Promise<number> {
  return new Promise((resolve, reject) => {
    const probe = createServer();
    const place = { name: serviceName, host, port, portFlag: gatewayPortFlag };
    probe.once('error', (error) => reject(listenFailure(error, 'Port', place)));
    probe.listen({ host, port, exclusive: true }, () => {
      const { port: found } = probe.address() as AddressInfo;
      // The probe is closed immediately, because clients may already try to connect, and these connections are lost.
      probe.close(() => resolve(found));
    });
  });
}

/** Opens what every process that handles requests needs. `opened` closes it. */
async function openDependencies(
  config: Config,
  passphrase: string,
  environment: Environment,
  logger: Logger,
  opened: AsyncDisposableStack,
): Promise<{ dependencies: Omit<GatewayDependencies, 'openPoints' | 'notifyWorkers'>; keys: KeyFile | undefined }> {
  const { keyFile: keys, ...edgeKeys } = await openEdgeKeys(config, passphrase, logger, opened);
  const instance = instanceId(config.gateway);
  const tracing = await openTracing(config.tracing, { name: serviceName, instance }, logger);
  opened.defer(() => tracing?.stop());
  return {
    dependencies: {
      config: config.gateway,
      tracing,
      openCredentials: (auth, fetchedKeys) =>
        openCredentials(authSources(config.gateway, auth), { clock: systemClock, logger }, fetchedKeys),
      ...edgeKeys,
      rotateAfterMs: config.secrets.rotateAfterMs,
      development: isDevelopment(config),
      environment,
      clock: systemClock,
      random: systemRandom,
      logger,
      metrics: createMetrics(serviceName, instance),
    },
    keys,
  };
}
