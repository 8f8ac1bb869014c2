import { setTimeout as delay } from 'node:timers/promises';
import { type ConfigSources, checkConfig } from '@grapevine/shared/config/load.ts';
import type { Config } from '@grapevine/shared/config/schema.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { WatchedFiles } from '@grapevine/shared/files/watched-files.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { stopDeadlineOf } from '@grapevine/shared/process/lifecycle.ts';
import { renamedLogger } from '@grapevine/shared/process/logging.ts';
import type { Service, StartedService } from '@grapevine/shared/run-service/run-service.ts';
import type { Logger } from 'pino';
import { InProcessService } from './in-process-service.ts';
import { reportMissingServices } from './missing-services.ts';
import type { ServiceName } from './plan.ts';

/**
 * Services by their sections in the configuration. A layer starts after the layer that it calls, and stops before that
 * layer.
 */
const layers: readonly Readonly<Record<string, ServiceName>>[] = [
  { node: 'cluster-node' },
  { bffWeb: 'bff-web', bffMobile: 'bff-mobile', bffService: 'bff-service' },
  { gateway: 'gateway' },
  { webhooks: 'webhooks', bridge: 'bridge' },
];
export const serviceSections = layers.flatMap(Object.keys);
/** Longest wait for the layer below, in milliseconds. While a node opens a large database, BFFs can use other nodes. */
const headStartMs = 10_000;

/**
 * Starts every service that has a section in the configuration file, now or later. A service that cannot start is tried
 * again while the other services run. Throws only if no service can start.
 */
export async function startHost(
  services: Readonly<Record<ServiceName, Service['start']>>,
  config: Config,
  logger: Logger,
  sources: ConfigSources,
): Promise<StartedService> {
  const paths = sources.file === undefined ? [] : [sources.file];
  // Without the environment, because the systemd unit sets the node's data directory on every host.
  const parse = ([text = '']: readonly string[]): object => checkConfig({ text, environment: {} }).options ?? {};
  const file = await WatchedFiles.open({ what: 'list of services', paths, parse, logger });
  const hosted = new Map<ServiceName, InProcessService>();
  const failures: unknown[] = [];
  const startMissing = async ([section, name]: [string, ServiceName]): Promise<void> => {
    if (hosted.has(name) || !(section in file.value)) return;
    const own = renamedLogger(logger, name === 'cluster-node' ? config.node.name : name);
    const startService = services[name];
    const service = new InProcessService({ startService, sources, logger: own, clock: systemClock });
    hosted.set(name, service);
    await service.start().catch((error: unknown) => {
      failures.push(error);
      service.retry(error);
    });
  };
  const stopLayer = async (names: readonly ServiceName[]): Promise<void> => {
    const results = await Promise.all(names.map((name) => hosted.get(name)?.stop('the host stops')));
    if (results.includes(false)) throw new Error('a service has not stopped gracefully');
  };
  const isMissing = ([section, name]: [string, ServiceName]): boolean =>
    section in file.value && hosted.get(name)?.isRunning !== true;
  const all = layers.flatMap((layer) => Object.entries(layer));
  const report = await reportMissingServices(() => all.filter(isMissing).map(([, name]) => name));

  for (const layer of layers) {
    const started = Promise.all(Object.entries(layer).map(startMissing));
    await Promise.race([started, delay(headStartMs, undefined, { ref: false })]);
  }
  if (failures.length === hosted.size) {
    const sections = serviceSections.join(', ');
    throw failures[0] ?? new GrapevineError('CONFIG_INVALID', `${sources.file} needs one of the sections ${sections}.`);
  }
  const startAdded = (): void => void all.map(startMissing);
  // The file may have changed during the start.
  startAdded();
  file.onChange(startAdded);
  const parts = layers.map(Object.values).map((names) => ({ name: names.join(', '), stop: () => stopLayer(names) }));
  return {
    parts: [report, ...parts, file],
    ports: {},
    drainMs: (layers.length - 1) * stopDeadlineOf() + stopDeadlineOf(config.gateway.drainMs),
    reload: async () => void (await Promise.all([file, ...hosted.values()].map((one) => one.reload()))),
  };
}
