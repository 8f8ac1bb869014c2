import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import { connect, type Grapevine, JobFailed } from '@grapevine/client/connect.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { z } from 'zod';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { request } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { clientOf } from './client-of.ts';

const group = 'tasks';
const users = 20;
const workerProcesses = 3;
/** Longest time for any progress on a busy machine, in milliseconds. */
const patienceMs = 300_000;

export interface CallersOptions {
  readonly seed: number;
  readonly callers: number;
  readonly faults: number;
  readonly print: (line: string) => void;
}

/** What a caller got: a result, or the reason for which its job is dead. */
interface Received {
  readonly number: number;
  readonly id: string;
  readonly outcome: unknown;
}

const isBad = (number: number): boolean => number % 50 === 0;

/**
 * End users add jobs in waves and wait for their results, and each wave meets a fault. Every caller must get what its
 * own job returned, or the reason for which the worker rejected it. Afterwards, an operator must read the same from
 * another owner.
 */
export async function runCallers({ seed, callers, faults, print }: CallersOptions): Promise<void> {
  const startedMs = performance.now();
  const received: Received[] = [];
  const errors: unknown[] = [];
  const note = (what: string): void =>
    print(`${((performance.now() - startedMs) / 1_000).toFixed(1).padStart(6)} s  ${received.length} ended  ${what}`);
  await using resources = new AsyncDisposableStack();
  const { path: dataDir } = resources.use(await temporaryFolder());
  const environment = { GRAPEVINE_NODE__QUEUES__LEASE_MS: '5000' };
  const cluster = resources.adopt(await startCluster({ dataDir, environment }), stopCluster);
  const close = (client: Grapevine): void => client.close();
  const onConnection = (error: Error | undefined): void => note(`operator: ${error?.message ?? 'connected'}`);
  const operator = resources.adopt(
    connect({ url: cluster.gateway, token: cluster.tokens.operator, onConnection }),
    close,
  );
  const clients = await Promise.all(Array.from({ length: users }, (_, i) => clientOf(cluster, `user-${i}`, group)));
  for (const client of clients) resources.adopt(client, close);
  // No job may die because its workers were killed.
  await operator.queue(group).define({ maxAttempts: 1_000 });
  const workers = Array.from({ length: workerProcesses }, () => startWorker(cluster));
  resources.defer(() => {
    for (const worker of workers) worker.kill('SIGKILL');
  });

  const call = async (client: Grapevine, number: number): Promise<void> => {
    const job = await client.queue(group).add({ number, isBad: isBad(number) });
    received.push({ number, id: job.id, outcome: await job.result().catch(reasonIn) });
  };
  const random = new SeededRandom(seed);
  const killWorker = async (): Promise<void> => {
    const i = random.below(workerProcesses);
    note('kill a worker');
    workers[i]?.kill('SIGKILL');
    workers[i] = startWorker(cluster);
  };
  const kill = async (name: string): Promise<void> => {
    note(`kill ${name}`);
    await cluster.killAndAwait(name);
  };
  const killOwner = async (): Promise<void> => kill(await ownerOf(cluster));
  const kinds = [killOwner, killWorker, () => kill('bff-web'), () => kill(`node-${1 + random.below(3)}`)];
  const untilEnded = (count: number): Promise<unknown> =>
    until(`${count} callers have ended`, () => received.length + errors.length >= count, patienceMs);
  for (let wave = 0, added = 0; wave < faults; wave++) {
    const [first, end] = [added, Math.round((callers * (wave + 1)) / faults)];
    for (; added < end; added++) {
      const client = clients[added % users];
      if (client !== undefined) call(client, added).catch((error: unknown) => errors.push(error));
    }
    await untilEnded(first + (end - first) / 10);
    await kinds[wave % kinds.length]?.();
  }
  note('no more faults');
  await untilEnded(callers);
  assert.deepEqual(errors, []);
  for (const { number, outcome } of received) {
    if (isBad(number)) assert.equal(outcome, `job ${number} is bad`);
    else assert.equal(z.object({ number: z.number() }).parse(outcome).number, number);
  }

  await killOwner();
  note('an operator reads all results');
  const again = await Promise.all(received.map(({ id }) => operator.queue(group).job(id).result().catch(reasonIn)));
  assert.deepEqual(
    again,
    received.map(({ outcome }) => outcome),
  );
  note('every caller got its own result, and an operator read the same');
  assert.deepEqual(await cluster.fatalLogLines(), []);
}

function reasonIn(error: unknown): string | undefined {
  if (error instanceof JobFailed && error.state === 'dead') return error.reason;
  throw error;
}

function startWorker({ gateway, tokens }: Cluster): ChildProcess {
  const env = { ...process.env, GATEWAY: gateway, TOKEN: tokens.operator };
  return spawn(process.execPath, [join(import.meta.dirname, 'worker/main.ts'), group], { env, stdio: 'inherit' });
}

function ownerOf({ gateway, tokens }: Cluster): Promise<string> {
  const read = async (): Promise<string | undefined> => {
    const { body } = await request(`${gateway}/mobile/v1/queues/${group}?limit=1`, { token: tokens.operator });
    return z.object({ owner: z.string() }).safeParse(body).data?.owner;
  };
  return until('the group has an owner', read, patienceMs);
}
