import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { text } from 'node:stream/consumers';
import { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { noGeneratedCode } from '@grapevine/shared/process/generated-code.js';
import { checkoutProgram } from '../../bin/package/checkout-programs.ts';
import { familyPorts } from '../fixtures/free-base-port.ts';
import { inheritedEnvironment } from '../fixtures/inherited-environment.ts';
import { readIdentityKey } from '../fixtures/key-files.ts';
import { pauseProcess } from '../fixtures/pause-process.ts';
import { endWithThisProcess } from '../fixtures/started-processes.ts';
import { until } from '../fixtures/until.ts';
import { request } from './clients.ts';
import { NodeApi } from './node-api.ts';

const entryPoint = checkoutProgram('cluster-node/src/main');
/**
 * Deadline for a start, in milliseconds: the node reads the journal and the indexes, which is slow on a busy machine.
 */
const readyMs = 120_000;

export interface NodeFamilyOptions {
  /** Contains a directory for each node. */
  readonly dataDir: string;
  /** From `freeBasePort`; `familyPorts` has the ports of each node. */
  readonly basePort: number;
  /** The host by which the others know node `number`; 127.0.0.1 by default. */
  readonly hostOf?: (number: number) => string;
  /** Further settings, such as `GRAPEVINE_LOG__LEVEL`. */
  readonly environment?: Readonly<Record<string, string>>;
  /**
   * A command that prepares the environment of the node with this data directory and then executes its further
   * arguments.
   */
  readonly wrapper?: (directory: string) => readonly [string, ...string[]];
}

/** Nodes of one cluster without supervisor, BFFs and gateway, so that only the test starts and kills them. */
export class NodeFamily implements AsyncDisposable {
  readonly #options: NodeFamilyOptions;
  readonly #keyFile: string;
  readonly #nodes = new Map<number, NodeProcess>();

  private constructor(options: NodeFamilyOptions) {
    this.#options = options;
    this.#keyFile = join(options.dataDir, 'cluster.key');
  }

  static async create(options: NodeFamilyOptions): Promise<NodeFamily> {
    const family = new NodeFamily(options);
    await mkdir(options.dataDir, { recursive: true });
    await writeFile(family.#keyFile, 'the passphrase of a cluster under test\n');
    return family;
  }

  /**
   * Starts node `number`, from 1, and waits until it is ready. Nodes 1 and 2 are the seeds of all. `settings` are only
   * for this node.
   */
  async start(number: number, settings: Readonly<Record<string, string>> = {}): Promise<NodeProcess> {
    const child = this.#spawn(number, 'inherit', settings);
    const signer = new IdentitySigner(readIdentityKey(this.#keyFile, 'node-identity'), 'node', systemClock);
    const url = `http://127.0.0.1:${familyPorts(this.#options.basePort, number).http}`;
    const node = new NodeProcess(child, new NodeApi(`node-${number}`, url, signer));
    this.#nodes.set(number, node);
    await node.ready();
    return node;
  }

  /** Starts node `number`, whose start must fail, and returns its error output. */
  async complaintsOf(number: number): Promise<string> {
    const child = this.#spawn(number, 'pipe');
    assert.ok(child.stderr !== null);
    const [complaints] = await Promise.all([text(child.stderr), once(child, 'exit')]);
    assert.equal(child.exitCode, 1, complaints);
    return complaints;
  }

  #spawn(number: number, stderr: 'inherit' | 'pipe', special: Readonly<Record<string, string>> = {}): ChildProcess {
    const { basePort, hostOf = () => '127.0.0.1', environment = {} } = this.#options;
    const settings = {
      GRAPEVINE_NODE__NAME: `node-${number}`,
      GRAPEVINE_NODE__DATA_DIR: this.folder(number),
      GRAPEVINE_NODE__HTTP_PORT: `${familyPorts(basePort, number).http}`,
      GRAPEVINE_NODE__UDP_PORT: `${familyPorts(basePort, number).udp}`,
      GRAPEVINE_NODE__ADVERTISE_HOST: hostOf(number),
      GRAPEVINE_NODE__SEEDS: JSON.stringify([1, 2].map((seed) => `${hostOf(seed)}:${familyPorts(basePort, seed).udp}`)),
      GRAPEVINE_SECRETS__CLUSTER_KEY_FILE: this.#keyFile,
      ...environment,
      ...special,
    };
    const log = openSync(this.#logFile(number), 'a');
    const wrapper = this.#options.wrapper?.(this.folder(number)) ?? [];
    const [command = process.execPath, ...args] = [...wrapper, process.execPath, noGeneratedCode, entryPoint];
    const child = spawn(command, args, {
      env: { ...inheritedEnvironment(), ...settings },
      stdio: ['ignore', log, stderr],
      // Linux divides CPU time among sessions first (sched(7), autogroup), and each service of a supervisor has
      // its own. In the session of the test, nodes would get too little time beside those to respond to health checks.
      detached: true,
    });
    closeSync(log);
    endWithThisProcess(child, 'SIGKILL');
    return child;
  }

  /** The data directory of node `number`. */
  folder(number: number): string {
    return join(this.#options.dataDir, `node-${number}`);
  }

  /** Lines that any process of node `number` logged as `fatal`: unhandled errors. */
  async fatalLogLines(number: number): Promise<string[]> {
    const log = await readFile(this.#logFile(number), 'utf8');
    return log.split('\n').filter((line) => line.includes('"level":"fatal"'));
  }

  /** The latest log lines of node `number`. */
  async lastLogLines(number: number, count: number): Promise<string[]> {
    return (await readFile(this.#logFile(number), 'utf8')).trimEnd().split('\n').slice(-count);
  }

  #logFile(number: number): string {
    return join(this.#options.dataDir, `node-${number}.log`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#nodes.values()].map((node) => node.end('SIGKILL')));
  }
}

/** One node as a process. */
export class NodeProcess {
  readonly api: NodeApi;
  readonly #child: ChildProcess;
  readonly #ended: Promise<void>;

  constructor(child: ChildProcess, api: NodeApi) {
    this.#child = child;
    this.api = api;
    this.#ended = new Promise((ended) => child.once('exit', () => ended()));
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  get hasEnded(): boolean {
    return this.#child.exitCode !== null || this.#child.signalCode !== null;
  }

  async ready(): Promise<void> {
    const isReady = async (): Promise<boolean | 'ended'> =>
      this.#child.exitCode !== null ? 'ended' : (await request(`${this.api.url}/readyz`)).status === 200;
    const outcome = await until(`${this.api.name} is ready`, isReady, readyMs);
    if (outcome === 'ended') throw new Error(`${this.api.name} ended with ${this.#child.exitCode}`);
  }

  /** Pauses the process; requests to it hang. */
  pause(): Promise<void> {
    return pauseProcess(this.pid);
  }

  resume(): void {
    this.#child.kill('SIGCONT');
  }

  /** Sends the signal, waits until the process has ended, and returns its exit code; null when the signal ended it. */
  async end(signal: NodeJS.Signals): Promise<number | null> {
    if (!this.hasEnded) {
      this.#child.kill(signal);
      await this.#ended;
    }
    return this.#child.exitCode;
  }
}
