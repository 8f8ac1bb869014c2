import assert from 'node:assert/strict';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { type ClusterPlan, type ProcessPlan, planCluster, secretsDir } from '../../../../cli/src/supervisor/plan.ts';
import { makeMissingSecrets } from '../../../../cli/src/supervisor/secrets.ts';
import { freeBasePort } from '../../../fixtures/free-base-port.ts';
import { readIdentityKey } from '../../../fixtures/key-files.ts';
import { until } from '../../../fixtures/until.ts';
import { request } from '../../clients.ts';
import { spawnGrapevine } from '../../command.ts';
import { NodeApi } from '../../node-api.ts';

const nodeCount = 3;
/**
 * Deadline for the start of a process on a busy machine, in milliseconds. The first one of a checkout builds its
 * bundles.
 */
const readyMs = 240_000;
/** Lines of a process that a failure shows: enough for its whole stop, and few enough to read. */
const shownLines = 60;

type RunningProcess = ReturnType<typeof spawnGrapevine> & { readonly lastLines: readonly string[] };

/** The processes of `grapevine up` without its supervisor, so that each can run the program of another checkout. */
export class MixedCluster implements AsyncDisposable {
  readonly gateway: string;
  readonly nodes: readonly NodeApi[];
  /** What the processes have logged as an error, each line with the name of its process. */
  readonly errors: string[] = [];
  readonly #plans: readonly ProcessPlan[];
  readonly #running = new Map<string, RunningProcess>();

  private constructor(plan: ClusterPlan, signer: IdentitySigner) {
    this.gateway = plan.gateway;
    this.#plans = plan.stages.flat();
    this.nodes = this.#plans.filter(({ udp }) => udp).map(({ name, http }) => new NodeApi(name, http, signer));
  }

  /** Starts no process. */
  static async create(dataDir: string): Promise<MixedCluster> {
    await makeMissingSecrets(secretsDir(dataDir), systemRandom);
    const key = readIdentityKey(join(secretsDir(dataDir), 'cluster.key'), 'node-identity');
    const config = loadConfig({ environment: {} });
    const plan = planCluster({ nodes: nodeCount, basePort: await freeBasePort(nodeCount), dataDir, config });
    return new MixedCluster(plan, new IdentitySigner(key, 'node', systemClock));
  }

  /** Stops the process called `name` if it runs, starts it from `checkout`, and waits until it is ready. */
  async run(name: string, checkout: string, settings: Readonly<Record<string, string>> = {}): Promise<void> {
    const { child, lastLines, readiness } = await this.launch(name, checkout, settings);
    const isReady = async () => child.exitCode !== null || (await request(readiness)).status === 200;
    await until(`${name} is ready`, isReady, readyMs).catch((cause: unknown) => {
      throw new Error(withOutput(`${name} did not become ready`, lastLines), { cause });
    });
    assert.equal(child.exitCode, null, withOutput(`${name} did not start`, lastLines));
  }

  /** Like `run`, but does not wait for the new process. */
  async launch(name: string, checkout: string, settings: Readonly<Record<string, string>>) {
    const plan = this.#plans.find((one) => one.name === name);
    assert.ok(plan !== undefined, `the cluster has no ${name}`);
    await this.stop(name);
    const command = plan.service === 'cluster-node' ? 'node' : plan.service;
    const { child, ended } = spawnGrapevine([command], { ...plan.environment, ...settings }, checkout);
    const lastLines: string[] = [];
    this.#running.set(name, { child, ended, lastLines });
    const record = (line: string, isError: boolean): void => {
      if (lastLines.push(line) > shownLines) lastLines.shift();
      if (isError) this.errors.push(`${name}: ${line}`);
    };
    createInterface(child.stderr).on('line', (line) => record(line, true));
    createInterface(child.stdout).on('line', (line) => record(line, /"level":"(error|fatal)"/.test(line)));
    return { child, lastLines, readiness: plan.readiness };
  }

  portOf(name: string, protocol: 'tcp' | 'udp'): number {
    const use = this.#plans.find((one) => one.name === name)?.ports.find((one) => one.protocol === protocol);
    assert.ok(use !== undefined, `${name} has no port for ${protocol}`);
    return use.port;
  }

  pidOf(name: string): number {
    const pid = this.#running.get(name)?.child.pid;
    assert.ok(pid !== undefined, `${name} does not run`);
    return pid;
  }

  async stop(name: string): Promise<void> {
    const running = this.#running.get(name);
    if (running === undefined) return;
    running.child.kill('SIGTERM');
    const ending = await running.ended;
    this.#running.delete(name);
    assert.equal(ending, 0, withOutput(`${name} did not stop gracefully`, running.lastLines));
  }

  /** Ends the process called `name` as a loss of its machine would. */
  async kill(name: string): Promise<void> {
    const running = this.#running.get(name);
    running?.child.kill('SIGKILL');
    await running?.ended;
    this.#running.delete(name);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#running.keys()].map((name) => this.kill(name)));
  }
}

function withOutput(problem: string, lines: readonly string[]): string {
  return [`${problem}. Its last output:`, ...lines].join('\n');
}
