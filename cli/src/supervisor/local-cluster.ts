import { once } from 'node:events';
import { constants } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import type { Config } from '@grapevine/shared/config/schema.ts';
import { ignoreInGit } from '@grapevine/shared/files/ignore-in-git.ts';
import { makeDirectory } from '@grapevine/shared/files/make-directory.ts';
import { WatchedFiles } from '@grapevine/shared/files/watched-files.ts';
import { directFetch } from '@grapevine/shared/http/direct-fetch.ts';
import { MutualTls } from '@grapevine/shared/http/mutual-tls.ts';
import { type Clock, systemClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { CommandError } from '../command-error.ts';
import { type HostProcess, isAlive } from '../context.ts';
import { type ClusterFile, type ClusterTokens, removeClusterFile, writeClusterFile } from '../files/cluster-file.ts';
import { makeTokens, renewTokens, writeClientTokens } from './cluster-tokens.ts';
import { lockDataDir } from './instance-lock.ts';
import type { PartEvent } from './part.ts';
import { type ClusterPlan, type PlanOptions, planCluster, secretsDir } from './plan.ts';
import { requireFreePorts } from './ports.ts';
import { readProcessStat } from './process-stat.ts';
import { recordProcesses, remainingProcesses, removeProcessRecord } from './run-record.ts';
import { makeMissingSecrets } from './secrets.ts';
import { type SlowStart, Supervisor, type SupervisorOptions } from './supervisor.ts';
import { recordVoters } from './voter-change.ts';

export interface LocalClusterOptions
  extends PlanOptions,
    Pick<SupervisorOptions, 'createPart' | 'environment' | 'stopDeadlineMs' | 'startIdleMs'> {
  /** Absolute path of the file from which `config` was loaded. */
  readonly configFile: string | undefined;
  readonly host: HostProcess;
  /** For the tokens. Default: the system's. */
  readonly clock?: Clock;
}

/** Receives the events of a local cluster. */
export interface ClusterObserver {
  ready(cluster: ClusterFile): void;
  event(event: PartEvent): void;
  /** Called every few seconds during a slow start. */
  slowStart(start: SlowStart): void;
  waitingForPredecessor(pids: readonly number[]): void;
  stopping(): void;
  stopped(): void;
}

/** The services log changes of their certificates and their configuration themselves. */
const silent = createLogger({ name: 'up', level: 'silent' });
/**
 * In milliseconds. Children notice when their supervisor was killed, and stop within 9 s unless the machine is
 * overloaded.
 */
const predecessorMs = 30_000;
/** Time for the system to remove a killed process, in milliseconds. */
const killedMs = 5_000;

/**
 * Runs a complete cluster on this machine until `stop` aborts, then shuts it down gracefully. If the cluster cannot
 * start, stops all its processes and throws.
 */
export async function runLocalCluster(
  options: LocalClusterOptions,
  observer: ClusterObserver,
  stop: AbortSignal,
): Promise<void> {
  const { dataDir, host } = options;
  const plan = planCluster(options);
  makeDataDir(dataDir);
  const unlock = await lockDataDir(dataDir, { pid: host.pid, isAlive: (pid) => isAlive(host, pid) });
  try {
    await waitForPredecessor(dataDir, host, observer);
    await requireFreePorts(plan.stages.flat().flatMap(({ ports }) => ports));
    await makeMissingSecrets(secretsDir(dataDir), systemRandom);
    recordVoters(dataDir, plan.voters);
    await supervise(plan, options, observer, stop);
  } finally {
    await unlock();
  }
}

function makeDataDir(dataDir: string): void {
  try {
    makeDirectory(dataDir);
    ignoreInGit(dataDir, ['/secrets/', '/cluster.json']);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    throw new CommandError(
      `cannot create the data directory ${dataDir} (${code}); use another one: \`grapevine up --data-dir DIRECTORY\``,
    );
  }
}

async function supervise(
  plan: ClusterPlan,
  options: LocalClusterOptions,
  observer: ClusterObserver,
  stop: AbortSignal,
): Promise<void> {
  const signing = { clock: systemClock, ...options };
  let tokens = await makeTokens(signing);
  await writeClientTokens(signing);
  if (stop.aborted) return;
  const { node, gateway, bffWeb, bffMobile, bffService } = options.config;
  const files = node.tls ?? gateway.upstreamTls ?? bffWeb.tls ?? bffMobile.tls ?? bffService.tls;
  await using opened = new AsyncDisposableStack();
  const tls = files === undefined ? undefined : await MutualTls.open({ files, logger: silent });
  opened.defer(() => tls?.stop());
  const file = await watchConfig(options);
  opened.defer(() => file?.stop());
  let isReady = false;
  const supervisor = new Supervisor({
    plan,
    logDir: `${options.dataDir}/logs`,
    createPart: options.createPart,
    environment: options.environment,
    stopDeadlineMs: options.stopDeadlineMs,
    startIdleMs: options.startIdleMs,
    onSlowStart: observer.slowStart,
    onSpawn: (pids) => recordProcesses(options.dataDir, pids),
    clock: systemClock,
    fetch: (url, init) =>
      (url.toString().startsWith('https:') && tls !== undefined ? tls.fetch : directFetch)(url, init),
    onEvent: (event) => {
      if (!isReady) return;
      observer.event(event);
      // On a full disk, the file becomes outdated, but the cluster keeps running.
      record.update().catch(() => {});
    },
  });
  const content = (): ClusterFile => describeCluster(plan, tokens, supervisor.processes());
  const record = new ClusterRecord(options.dataDir, content);
  /** The first endpoint or route in the file needs a service that is not running yet. */
  const startMissing = ({ webhooks, bridge }: Config): void => {
    if (stop.aborted) return;
    const { stages } = planCluster({ ...options, config: { ...options.config, webhooks, bridge } });
    for (const part of stages.flat()) void supervisor.add(part);
  };
  try {
    await Promise.race([supervisor.start(), aborted(stop)]);
    if (!stop.aborted) {
      isReady = true;
      await record.update();
      opened.use(
        renewTokens(signing, (renewed) => {
          tokens = renewed;
          return record.update();
        }),
      );
      observer.ready(content());
      // The file may have changed during the start.
      startMissing(file?.value ?? options.config);
      file?.onChange(startMissing);
      await aborted(stop);
    }
    observer.stopping();
  } finally {
    await supervisor.stop();
    await record.remove();
    removeProcessRecord(options.dataDir);
  }
  observer.stopped();
}

async function watchConfig({
  configFile,
  environment,
}: LocalClusterOptions): Promise<WatchedFiles<Config> | undefined> {
  if (configFile === undefined) return undefined;
  const parse = (): Config => loadConfig({ file: configFile, environment });
  return WatchedFiles.open({ what: 'configuration file', paths: [configFile], parse, logger: silent });
}

/** Writes `cluster.json`, one version after the other, so that an older version never replaces a newer version. */
class ClusterRecord {
  readonly #dataDir: string;
  readonly #content: () => ClusterFile;
  #last: Promise<void> = Promise.resolve();
  #isRemoved = false;

  constructor(dataDir: string, content: () => ClusterFile) {
    this.#dataDir = dataDir;
    this.#content = content;
  }

  async update(): Promise<void> {
    if (this.#isRemoved) return;
    const written = this.#last.then(() => writeClusterFile(this.#dataDir, this.#content()));
    this.#last = written.catch(() => {});
    return written;
  }

  async remove(): Promise<void> {
    this.#isRemoved = true;
    await this.#last;
    await removeClusterFile(this.#dataDir);
  }
}

function describeCluster(plan: ClusterPlan, tokens: ClusterTokens, processes: ClusterFile['processes']): ClusterFile {
  const { gateway, admin } = plan;
  return { gateway, admin, console: `${gateway}/console/#token=${tokens.operator}`, tokens, processes };
}

/**
 * After a supervisor was killed, its children use their ports and data directories for some seconds longer. Waits for
 * the children, and kills any that do not end.
 */
async function waitForPredecessor(dataDir: string, host: HostProcess, observer: ClusterObserver): Promise<void> {
  const remaining = (): readonly number[] => remainingProcesses(dataDir).filter((pid) => isAlive(host, pid));
  if (remaining().length === 0) return;
  observer.waitingForPredecessor(remaining());
  const deadline = systemClock.monotonicMs() + predecessorMs;
  while (remaining().length > 0 && systemClock.monotonicMs() < deadline) await delay(50);
  for (const pid of remaining()) killProcess(host, pid);
  while (remaining().length > 0 && systemClock.monotonicMs() < deadline + killedMs) await delay(50);
}

function killProcess(host: HostProcess, pid: number): void {
  // Without its start time, the process cannot be told from a later process with the same id.
  if (readProcessStat(pid) === undefined) return;
  try {
    host.kill(pid, constants.signals.SIGKILL);
  } catch {
    // The process has just ended, or belongs to another user.
  }
}

async function aborted(signal: AbortSignal): Promise<void> {
  if (!signal.aborted) await once(signal, 'abort');
}
