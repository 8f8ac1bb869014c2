import { parseArgs } from 'node:util';
import type { Logger } from 'pino';
import { type ConfigSources, loadConfig } from '../config/load.ts';
import { describeMisplaced, missingFiles } from '../config/missing-files.ts';
import type { Config } from '../config/schema.ts';
import { GrapevineError } from '../errors/grapevine-error.ts';
import { fileInventory } from '../files/file-inventory.ts';
import { loopbackExceptions } from '../http/loopback-exceptions.ts';
import { exitAfterLog, type ProcessPort, runUntilSignalled, type Stoppable } from '../process/lifecycle.ts';
import { createLogger } from '../process/logging.ts';
import { nextStartReader } from './next-start.ts';
import { SystemdNotifier } from './systemd.ts';

/** A running service. */
export interface StartedService {
  /** Parts to stop at the end, in the order in which they were started. */
  readonly parts: readonly Stoppable[];
  /** Reloads changed files; called on SIGHUP. Never throws. */
  readonly reload?: () => Promise<void>;
  /** Resolves with a reason when the service needs a restart. */
  readonly ended?: Promise<string>;
  /** Time that the parts give open requests when they stop, if it can be configured. */
  readonly drainMs?: number;
  /** Ports by use, such as `{ http: 8081 }`; reported to the supervisor. */
  readonly ports: Readonly<Record<string, number>>;
}

/** The part of Node's `process` that a service's `main.ts` passes on. */
export interface ServiceProcess extends ProcessPort {
  readonly argv: readonly string[];
  readonly env: Record<string, string | undefined>;
  readonly stderr: { write(text: string): unknown };
  send?(message: unknown): unknown;
}

/** A service that `runService` can run. */
export interface Service {
  readonly name: string;
  /** Name in log lines, for services that run several times on one machine. Default: `name`. */
  readonly instance?: (config: Config) => string;
  /** Loads the configuration. Default: from the file and the environment. */
  readonly loadConfig?: () => Promise<Config>;
  /** Sections of the configuration whose services run only if the file has them. */
  readonly optionalSections?: readonly string[];
  /** `sources` are the sources of `config`, for services that reload the configuration. */
  start(config: Config, logger: Logger, sources: ConfigSources): Promise<StartedService>;
}

/**
 * Runs a service as a process. `--config <file>` and the environment configure it, a `ready` message reports its ports
 * to the supervisor or its state to systemd, and signals stop it gracefully. Invalid configuration prints one line to
 * standard error and exits with 1.
 */
export async function runService(service: Service, port: ServiceProcess): Promise<void> {
  let { name } = service;
  let opened: Logger | undefined;
  Object.assign(port.env, loopbackExceptions(port.env));
  try {
    const { values } = parseArgs({ args: port.argv.slice(2), options: { config: { type: 'string' } } });
    const sources = { file: values.config, environment: port.env };
    const config = (await service.loadConfig?.()) ?? loadConfig(sources);
    name = service.instance?.(config) ?? name;
    const logger = createLogger({ name, level: config.log.level, journalStream: port.env['JOURNAL_STREAM'] });
    opened = logger;
    fileInventory.readNextStart = await nextStartReader(config, sources, service.optionalSections);
    const started = await service.start(config, logger, sources).catch((error: unknown) => {
      throw misplacedFileError(error, config, sources) ?? error;
    });
    const { parts, ports, reload, ended, drainMs } = started;
    // A child reports to its supervisor, which reports to systemd.
    const systemd = new SystemdNotifier(port.connected === undefined ? port.env : {}, (reason) => logger.error(reason));
    // Parts are stopped in reverse order.
    const lastPart = { name: 'messages to systemd', stop: () => systemd.sent() };
    const firstPart = { name: 'systemd', stop: async () => systemd.notify('STOPPING=1') };
    runUntilSignalled([lastPart, ...parts, firstPart], logger, port, ended, drainMs);
    if (reload !== undefined) {
      port.on('SIGHUP', () => {
        systemd.notify('RELOADING=1');
        void reload().then(() => systemd.notify('READY=1'));
      });
    }
    logger.info({ ports }, 'ready');
    systemd.notify('READY=1');
    if (port.connected === true) port.send?.({ type: 'ready', ports });
  } catch (error) {
    port.stderr.write(`${name}: ${describeFailure(error)}\n`);
    await exitAfterLog(opened, port, 1);
  }
}

/**
 * Returns a better error if `error` is about a file that is beside the configuration file instead of in the working
 * directory.
 */
function misplacedFileError(error: unknown, config: Config, { file }: ConfigSources): GrapevineError | undefined {
  if (!(error instanceof GrapevineError) || error.code !== 'CONFIG_INVALID') return undefined;
  const missing = missingFiles(config).find(({ path }) => error.message.includes(path));
  const message = missing && describeMisplaced(missing, file);
  return message === undefined ? undefined : new GrapevineError('CONFIG_INVALID', message, { cause: error });
}

/** Messages of `GrapevineError` are meant for users. Any other error is a bug, so its stack is printed. */
export function describeFailure(error: unknown): string {
  if (error instanceof GrapevineError) return `${error.message} [${error.code}]`;
  if (!(error instanceof Error)) return String(error);
  // The codes of the database's errors are numbers.
  const isWrongArgument = 'code' in error && String(error.code).startsWith('ERR_PARSE_ARGS');
  return isWrongArgument ? error.message : (error.stack ?? error.message);
}
