import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';
import type { Caller } from '@grapevine/bff-core/cluster-client/caller.ts';
import { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { type Random, SeededRandom, systemRandom } from '@grapevine/shared/ports/random.ts';
import { ProxyNetwork } from '../../../../cli/src/load/target/proxy-network.ts';
import { freeBasePort } from '../../../fixtures/free-base-port.ts';
import { readIdentityKey } from '../../../fixtures/key-files.ts';
import { pauseProcess } from '../../../fixtures/pause-process.ts';
import { endWithThisProcess } from '../../../fixtures/started-processes.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { NodeFamily, type NodeProcess } from '../../node-process.ts';
import { JobHistory } from './job-history.ts';

const nodeCount = 3;
/** Each with several workers, which die together. */
const processes = 5;
const workersPerProcess = 4;
const group = 'jobs';
const publishBatch = 100;
/** Jobs that are published but not settled, at most, so that the faults happen during the work and not before it. */
const maxOpen = 5_000;
/**
 * Time between further batches once all jobs are published, in milliseconds, so that the last faults also find work.
 */
const extraBatchMs = 500;
/**
 * On a busy machine, a process needs many seconds to start. Without a pause, the faults would only hit processes that
 * start.
 */
const progressMs = 60_000;
/** Longest time without faults until all jobs are done, in milliseconds, on a busy machine. */
const finishMs = 300_000;

export interface QueueChaosOptions {
  readonly seed: number;
  /** More are added if the faults last longer than these take. */
  readonly jobs: number;
  /** Longest time in which faults happen. */
  readonly seconds: number;
  readonly print: (line: string) => void;
}

/**
 * Processes jobs while workers and nodes are killed, while nodes hang, during a rolling restart and a partition. Every
 * job must be done, none may run again once it is settled, and each repetition must have a reason.
 */
export async function runQueueChaos({ seed, jobs, seconds, print }: QueueChaosOptions): Promise<void> {
  const startedMs = performance.now();
  const note = (what: string): void =>
    print(`${((performance.now() - startedMs) / 1_000).toFixed(1).padStart(6)} s  ${what}`);
  await using resources = new AsyncDisposableStack();
  const { path: dataDir } = resources.use(await temporaryFolder());
  const basePort = await freeBasePort(nodeCount);
  const random = new SeededRandom(seed);
  const ports = { udpPort: (node: number) => basePort + 100 + node, httpPort: (node: number) => basePort + node };
  const network = resources.use(await ProxyNetwork.open({ nodes: nodeCount, ...ports, random }));
  const numbers = Array.from({ length: nodeCount }, (_, i) => i + 1);
  const environment = {
    GRAPEVINE_NODE__QUEUES__VOTERS: JSON.stringify(numbers.map((number) => `node-${number}`)),
  };
  const family = resources.use(
    await NodeFamily.create({ dataDir, basePort, hostOf: ProxyNetwork.hostOf, environment }),
  );
  const nodes = new Map(
    await Promise.all(numbers.map(async (number) => [number, await family.start(number)] as const)),
  );
  const seeds = numbers.map((number) => `http://${ProxyNetwork.hostOf(number)}:${ports.httpPort(number)}`);
  const keyFile = join(dataDir, 'cluster.key');
  const client = new ClusterClient({
    name: 'publisher',
    seeds,
    signer: new IdentitySigner(readIdentityKey(keyFile, 'node-identity'), 'node', systemClock),
    clock: systemClock,
    random: systemRandom,
    requestTimeoutMs: 60_000,
  });
  resources.defer(() => client.stop());
  // No job may become a dead letter, however often its workers are killed.
  const define = (): Promise<boolean> =>
    client.call(operator, 'defineGroup', { group, maxAttempts: 1_000 }).then(
      () => true,
      () => false,
    );
  await until('the group is defined', define, finishMs);
  note('all nodes are ready');

  const history = new JobHistory();
  const startWorkers = (): ChildProcess => {
    const script = join(import.meta.dirname, 'worker/main.ts');
    const args = [script, keyFile, group, `${workersPerProcess}`, ...seeds];
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
    endWithThisProcess(child, 'SIGKILL');
    createInterface(child.stdout).on('line', (line) => history.add(line));
    return child;
  };
  const workers = Array.from({ length: processes }, startWorkers);
  resources.defer(() => {
    for (const worker of workers) worker.kill('SIGKILL');
  });
  const faultsEnded = new AbortController();
  resources.defer(() => faultsEnded.abort());
  const publishing = publishJobs(client, jobs, history, faultsEnded.signal);
  const isOver = (): boolean => history.settled >= jobs * 0.95 || performance.now() - startedMs > seconds * 1_000;
  const kill = async (): Promise<void> => {
    const i = random.below(processes);
    note(`kill ${workersPerProcess} workers, ${history.settled} jobs are settled`);
    workers[i]?.kill('SIGKILL');
    workers[i] = startWorkers();
  };
  const progress = async (): Promise<void> => {
    const [before, untilMs] = [history.settled, performance.now() + progressMs];
    while (history.settled < before + 100 && performance.now() < untilMs) await delay(50);
  };
  await breakThings({ family, nodes, network, random, note, isOver, killWorkers: kill, progress });
  faultsEnded.abort();
  const published = await publishing;
  const depth = async (): Promise<number> => (await client.call(operator, 'inspectGroup', { group, limit: 1 })).depth;
  note(`no more faults, ${history.settled} jobs are settled`);
  await until('all jobs are done', async () => (await depth().catch(() => 1)) === 0, finishMs);
  // The last reports may still be in the pipes.
  const missing = (): string[] => published.filter((body) => !history.hasRun(body));
  await until('the workers have reported', () => {
    assert.deepEqual(missing(), [], 'jobs that have not run');
    return true;
  });
  assert.deepEqual(history.repeatedAfterSettlement(), [], 'jobs that ran again after their settlement');
  const { failedAttempt, newOwner } = history.repetitions();
  note(`all ${published.length} jobs are done; ${history.settled} confirmations reached a worker`);
  note(
    `repeated: ${failedAttempt} after a failed attempt or a dead worker, ${newOwner} after the death of their owner`,
  );
  for (const number of numbers) assert.deepEqual(await family.fatalLogLines(number), [], `node-${number}`);
}

const operator: Caller = { identity: { subject: 'operator', scopes } };

/** Returns the bodies of the jobs. */
async function publishJobs(
  client: ClusterClient,
  jobs: number,
  history: JobHistory,
  faultsEnded: AbortSignal,
): Promise<string[]> {
  const bodies: string[] = [];
  while (bodies.length < jobs || !faultsEnded.aborted) {
    if (bodies.length >= jobs) await delay(extraBatchMs);
    const messages = Array.from({ length: publishBatch }, (_, i) => {
      const body = `job-${bodies.length + i}`;
      return { topic: group, body, idempotencyKey: body };
    });
    for (let isPublished = false; !isPublished;) {
      try {
        // Two nodes, because the only one that has a job can be cut off until the end of the partition.
        await client.publish(operator, { messages, acks: 2 });
        bodies.push(...messages.map(({ body }) => body));
        isPublished = true;
      } catch {
        await delay(200);
      }
    }
    while (bodies.length - history.settled > maxOpen) await delay(50);
  }
  return bodies;
}

interface Breakable {
  readonly family: NodeFamily;
  readonly nodes: Map<number, NodeProcess>;
  readonly network: ProxyNetwork;
  readonly random: Random;
  readonly note: (what: string) => void;
  readonly isOver: () => boolean;
  readonly killWorkers: () => Promise<void>;
  /** Waits until more jobs are done, or until it is clear that the faults prevent that. */
  readonly progress: () => Promise<void>;
}

/** Causes one fault after another, each kind at least once, until the jobs are done. */
async function breakThings(parts: Breakable): Promise<void> {
  const { family, nodes, network, random, note, isOver, killWorkers, progress } = parts;
  const restart = async (number: number, signal: NodeJS.Signals): Promise<void> => {
    note(`${signal} to node-${number}`);
    await nodes.get(number)?.end(signal);
    nodes.set(number, await family.start(number));
    note(`node-${number} is ready`);
  };
  const killNode = (): Promise<void> => restart(1 + random.below(nodes.size), 'SIGKILL');
  const restartAll = async (): Promise<void> => {
    for (const number of nodes.keys()) await restart(number, 'SIGTERM');
  };
  const partition = async (): Promise<void> => {
    const number = 1 + random.below(nodes.size);
    note(`cut off node-${number}`);
    network.split([number]);
    await delay(8_000);
    network.heal();
    note('the network is whole');
  };
  const freeze = async (): Promise<void> => {
    for (const [number, { pid }] of nodes) {
      note(`freeze node-${number}`);
      await pauseProcess(pid);
      await delay(8_000);
      process.kill(pid, 'SIGCONT');
      await progress();
    }
  };
  const faults = [killWorkers, killNode, killWorkers, restartAll, freeze, killWorkers, partition];
  for (let turn = 0; turn < faults.length || !isOver(); turn++) {
    await delay(1_000 + random.below(2_000));
    await progress();
    await (faults[turn] ?? (random.below(2) === 0 ? killWorkers : killNode))();
  }
}
