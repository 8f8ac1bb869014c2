import assert from 'node:assert/strict';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { type ClusterPlan, type ProcessPlan, planCluster, secretsDir } from '../../../cli/src/supervisor/plan.ts';
import { makeMissingSecrets } from '../../../cli/src/supervisor/secrets.ts';
import { freeBasePort } from '../../fixtures/free-base-port.ts';
import { readIdentityKey } from '../../fixtures/key-files.ts';
import { until } from '../../fixtures/until.ts';
import { request } from '../clients.ts';
import { spawnGrapevine } from '../command.ts';
import { NodeApi } from '../node-api.ts';

const nodeCount = 3;
/** Deadline for the start of a process on a busy machine, in milliseconds. The first one of a checkout builds its bundles. */
const readyMs = 240_000;

/** The processes of `grapevine up` without its supervisor, so that each can run the program of another checkout. */
export class MixedCluster implements AsyncDisposable {
  readonly gateway: string;
  readonly nodes: readonly NodeApi[];
  /** What the processes have logged as an error, each line with the name of its process. */
  readonly errors: string[] = [];
  readonly #plans: readonly ProcessPlan[];
  readonly #running = new Map<string, ReturnType<typeof spawnGrapevine>>();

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
  async run(name: string, checkout: string): Promise<void> {
    const plan = this.#plans.find((one) => one.name === name);
    assert.ok(plan !== undefined, `the cluster has no ${name}`);
    await this.stop(name);
    const command = plan.service === 'cluster-node' ? 'node' : plan.service;
    const { child, ended } = spawnGrapevine([command], plan.environment, checkout);
    this.#running.set(name, { child, ended });
    createInterface(child.stderr).on('line', (line) => this.errors.push(`${name}: ${line}`));
    createInterface(child.stdout).on('line', (line) => {
      if (/"level":"(error|fatal)"/.test(line)) this.errors.push(`${name}: ${line}`);
    });
    const isReady = async () => child.exitCode !== null || (await request(plan.readiness)).status === 200;
    await until(`${name} is ready`, isReady, readyMs);
    assert.equal(child.exitCode, null, this.errors.join('\n'));
  }

  async stop(name: string): Promise<void> {
    const running = this.#running.get(name);
    if (running === undefined) return;
    running.child.kill('SIGTERM');
    assert.equal(await running.ended, 0, `${name} did not stop gracefully`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { child } of this.#running.values()) child.kill('SIGKILL');
    await Promise.all([...this.#running.values()].map(({ ended }) => ended));
  }
}
