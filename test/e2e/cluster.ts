import assert from 'node:assert/strict';
import type { ChildProcessByStdio } from 'node:child_process';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { z } from 'zod';
import { freeBasePort } from '../fixtures/free-base-port.ts';
import { until } from '../fixtures/until.ts';
import { spawnGrapevine } from './command.ts';

const processSchema = z.object({ name: z.string(), pid: z.int(), http: z.url(), udp: z.string().optional() });
const clusterFileSchema = z.object({
  gateway: z.url(),
  admin: z.url(),
  console: z.url(),
  tokens: z.object({ web: z.string(), mobile: z.string(), operator: z.string() }),
  processes: z.array(processSchema),
});
type ClusterFile = z.infer<typeof clusterFileSchema>;
export type ClusterProcess = z.infer<typeof processSchema>;

const eventSchema = z.looseObject({ event: z.string(), name: z.string().optional(), pid: z.int().optional() });
type ClusterEvent = z.infer<typeof eventSchema>;

export interface ClusterOptions {
  readonly dataDir: string;
  readonly nodes?: number;
  readonly basePort?: number;
  /**
   * Runs all services in one process. The number of nodes then depends on the data directory, unless `nodes` is given.
   */
  readonly single?: boolean;
  /** Path of a configuration file. */
  readonly config?: string;
  /** Settings, such as `GRAPEVINE_GATEWAY__DRAIN_MS`. */
  readonly environment?: Readonly<Record<string, string>>;
  /** The directory of the checkout whose programs run. Default: this checkout. */
  readonly checkout?: string;
}

const defaultNodes = 3;
/** Number of port ranges to try: other clusters on this machine may use some. */
const maxAttempts = 5;
/**
 * Deadline for a start on a very busy machine, in milliseconds. Longer than the supervisor's own deadline for a stop.
 */
const startMs = 240_000;
const stopMs = 25_000;
/** Deadline for the restart of one process, on a very busy machine as well. */
const restartMs = 120_000;

/** Starts a cluster with `grapevine up` and waits until it reports that it is ready. */
export async function startCluster(options: ClusterOptions): Promise<Cluster> {
  for (let attempt = 1; ; attempt++) {
    const cluster = new Cluster({
      ...options,
      basePort: options.basePort ?? (await freeBasePort(options.nodes ?? defaultNodes)),
    });
    try {
      await cluster.ready();
      if (options.single) await raiseCpuShare(cluster);
      return cluster;
    } catch (error) {
      await cluster.stop();
      const isTaken = error instanceof Error && error.message.includes('PORT_TAKEN');
      if (!isTaken || options.basePort !== undefined || attempt === maxAttempts) throw error;
    }
  }
}

/**
 * Linux divides CPU time among sessions (sched(7), autogroup), and each service usually has its own. Beside busy
 * clusters, seven services in one process would get hardly enough to stay idle. A nice value of -6 gives their session
 * the weight of about four. Without root or without autogroups, nothing changes.
 */
async function raiseCpuShare(cluster: Cluster): Promise<void> {
  const { pid } = await cluster.process('gateway');
  await writeFile(`/proc/${pid}/autogroup`, '-6').catch(() => undefined);
}

/**
 * A cluster of real processes, controlled like by an operator: through events on standard output, `cluster.json` and
 * signals.
 */
export class Cluster {
  readonly dataDir: string;
  readonly basePort: number;
  readonly events: ClusterEvent[] = [];
  /** Resolves with the supervisor's exit code, or the signal that ended it. */
  readonly ended: Promise<number | string>;
  readonly #child: ChildProcessByStdio<null, Readable, Readable>;
  readonly #errors: Promise<string>;
  #file: ClusterFile | undefined;
  #ending: number | string | undefined;

  /** Only starts the process; `ready` waits for it. */
  constructor({
    dataDir,
    single = false,
    nodes = single ? undefined : defaultNodes,
    basePort,
    config,
    environment = {},
    checkout,
  }: ClusterOptions & { readonly basePort: number }) {
    this.dataDir = dataDir;
    this.basePort = basePort;
    const flags = ['--data-dir', dataDir, '--base-port', `${basePort}`, '--json'];
    if (nodes !== undefined) flags.push('--nodes', `${nodes}`);
    if (single) flags.push('--single');
    if (config !== undefined) flags.push('--config', config);
    const { child, ended } = spawnGrapevine(['up', ...flags], environment, checkout);
    this.#child = child;
    this.ended = ended.then((ending) => {
      this.#ending = ending;
      return ending;
    });
    this.#errors = text(child.stderr);
    createInterface(child.stdout).on('line', (line) => this.events.push(eventSchema.parse(JSON.parse(line))));
  }

  get #ready(): ClusterFile {
    assert.ok(this.#file !== undefined, 'the cluster has not been ready yet');
    return this.#file;
  }

  get gateway(): string {
    return this.#ready.gateway;
  }

  get admin(): string {
    return this.#ready.admin;
  }

  get tokens(): ClusterFile['tokens'] {
    return this.#ready.tokens;
  }

  get supervisorPid(): number {
    assert.ok(this.#child.pid !== undefined);
    return this.#child.pid;
  }

  /** Base URLs of the nodes' own APIs, in the order of their names. */
  get nodes(): readonly { readonly name: string; readonly http: string }[] {
    return this.#ready.processes.filter(({ udp }) => udp !== undefined);
  }

  async ready(): Promise<void> {
    const isReady = (): boolean => this.events.some(({ event }) => event === 'ready');
    const outcome = await until('grapevine up is ready', () => isReady() || this.#ending, startMs);
    if (outcome !== true) throw new Error(`grapevine up ended with ${outcome}: ${await this.#errors}`);
    this.#file = await this.readFile();
  }

  /** The first event of this kind, of the process called `name` if given. `after` skips earlier events. */
  waitFor(event: string, name?: string, deadlineMs?: number, after = 0): Promise<ClusterEvent> {
    const matches = (one: ClusterEvent): boolean => one.event === event && (name === undefined || one.name === name);
    return until(`${event} ${name ?? ''}`, () => this.events.slice(after).find(matches), deadlineMs);
  }

  /** The current content of `cluster.json`. */
  async readFile(): Promise<ClusterFile> {
    return clusterFileSchema.parse(JSON.parse(await readFile(join(this.dataDir, 'cluster.json'), 'utf8')));
  }

  /** The process's current entry in `cluster.json`; fails while the process is restarting. */
  async process(name: string): Promise<ClusterProcess> {
    const found = (await this.readFile()).processes.find((one) => one.name === name);
    assert.ok(found !== undefined, `${name} is not in cluster.json`);
    return found;
  }

  /** Kills a process with SIGKILL and resolves when its successor is ready. */
  async killAndAwait(name: string): Promise<{ readonly before: number; readonly after: number }> {
    const { pid: before } = await this.process(name);
    const seen = this.events.length;
    process.kill(before, 'SIGKILL');
    const { pid: after } = await this.waitFor('process-ready', name, restartMs, seen);
    assert.ok(after !== undefined);
    return { before, after };
  }

  signalSupervisor(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  /** What the supervisor wrote to standard error, once it has ended. */
  errors(): Promise<string> {
    return this.#errors;
  }

  /** Stops all processes and returns the supervisor's exit code or signal. A second call does nothing. */
  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | string> {
    this.signalSupervisor(signal);
    const timer = setTimeout(() => this.signalSupervisor('SIGKILL'), stopMs);
    try {
      return await this.ended;
    } finally {
      clearTimeout(timer);
    }
  }

  /** Lines that any of its processes logged as `fatal`: unhandled errors. */
  fatalLogLines(): Promise<string[]> {
    return this.logLinesWith(/"level":"fatal"/);
  }

  async logLinesWith(pattern: RegExp): Promise<string[]> {
    const directory = join(this.dataDir, 'logs');
    const logs = await Promise.all((await readdir(directory)).map((name) => readFile(join(directory, name), 'utf8')));
    return logs.flatMap((log) => log.split('\n')).filter((line) => pattern.test(line));
  }
}

/** Ends a cluster that a test used; for disposables. */
export async function stopCluster(cluster: Cluster): Promise<void> {
  await cluster.stop();
}
