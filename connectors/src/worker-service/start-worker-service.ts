import type { Grapevine, GrapevineError } from '@grapevine/client/connect.ts';
import { type ConfigSources, loadConfig, requireValidExpressions } from '@grapevine/shared/config/load.ts';
import type { Config } from '@grapevine/shared/config/schema.ts';
import { WatchedFiles } from '@grapevine/shared/files/watched-files.ts';
import { listen } from '@grapevine/shared/http/listen.ts';
import type { Stoppable } from '@grapevine/shared/process/lifecycle.ts';
import type { StartedService } from '@grapevine/shared/run-service/run-service.ts';
import type { Registry } from '@prometheus-io/client';
import type { Logger } from 'pino';
import { ConfiguredParts } from './configured-parts.ts';
import { connectToGateway } from './connect-to-gateway.ts';
import { createOperationsServer } from './operations-server.ts';

/** A service that is a client of the gateway, and runs one part per name in its configuration. */
export interface WorkerService<Settings> {
  /** The name of the service, and of its section in the configuration. */
  readonly name: 'webhooks' | 'bridge';
  /** What its parts are called, such as `endpoints`. Their reports are at this path. */
  readonly partsName: string;
  readonly registry: Registry;
  /** Returns the settings of each part, by its name. */
  settingsIn(config: Config): Readonly<Record<string, Settings>>;
  startPart(name: string, settings: Settings, grapevine: Grapevine): Stoppable & { report(): Promise<object> };
}

/**
 * Throws `PORT_TAKEN` if the service's port is in use, and `CONFIG_INVALID` for a syntax error in an expression. Parts
 * that change in the configuration file change without a restart.
 */
export async function startWorkerService<Settings>(
  { name, partsName, registry, settingsIn, startPart }: WorkerService<Settings>,
  config: Config,
  logger: Logger,
  sources: ConfigSources,
): Promise<StartedService> {
  await requireValidExpressions(config, sources);
  const { host, port } = config[name];
  let failure: GrapevineError | undefined;
  const grapevine = connectToGateway({ ...config[name], cell: config.cell }, (error) => {
    failure = error;
    if (error === undefined) logger.info('the gateway responds again');
    else logger.warn({ reason: error.message }, 'the gateway does not respond; messages wait');
  });
  const parts = new ConfiguredParts(partsName, (part, settings: Settings) => startPart(part, settings, grapevine));
  const report = async (): Promise<object> => ({
    [partsName]: await Promise.all(Array.from(parts, (part) => part.report())),
  });

  await using opened = new AsyncDisposableStack();
  opened.defer(() => grapevine.close());
  const server = createOperationsServer({ registry, reports: { [`/${partsName}`]: report }, failure: () => failure });
  const portFlag = `${name}.port or GRAPEVINE_${name.toUpperCase()}__PORT`;
  const http = await listen(server, { name, host, port, portFlag, drainMs: 0 });
  opened.defer(() => http.stop());
  opened.defer(() => parts.stop());
  const file = await watchConfig(sources, logger);
  opened.defer(() => file?.stop());
  file?.onChange((next) => void parts.apply(settingsIn(next)));
  // The file may have changed while the service started.
  const settings = settingsIn(file?.value ?? config);
  if (Object.keys(settings).length === 0) logger.warn(`the configuration has no ${name}.${partsName}`);
  await parts.apply(settings);
  const running = opened.move();
  return {
    parts: [{ name, stop: () => running.disposeAsync() }],
    ports: { http: http.port },
    reload: async () => file?.reload(),
  };
}

/** Follows changes of the configuration file, if there is one. */
async function watchConfig(sources: ConfigSources, logger: Logger): Promise<WatchedFiles<Config> | undefined> {
  if (sources.file === undefined) return undefined;
  const parse = async (): Promise<Config> => {
    const config = loadConfig(sources);
    await requireValidExpressions(config, sources);
    return config;
  };
  return WatchedFiles.open({ what: 'configuration file', paths: [sources.file], parse, logger });
}
