import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import cluster, { type Worker } from 'node:cluster';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { type Config, configSchema } from '@grapevine/shared/config/schema.ts';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { Registry } from '@prometheus-io/client';
import { openMemoryPoints } from '../limit/point-store.ts';
import { Workers } from './primary.ts';

const patientMs = 60_000;
const exec = fileURLToPath(new URL('./worker.fixture.ts', import.meta.url));
const configWith = (maxBodyBytes: number): Config => configSchema.parse({ gateway: { maxBodyBytes } });
const living = (): Worker[] =>
  Object.values(cluster.workers ?? {}).flatMap((one) => (one?.isDead() === false ? one : []));

/** Workers that reach a point in `holding` wait there, until the test calls the function that is added to `held`. */
async function startWorkers(t: TestContext, count: number) {
  const holding = new Set<unknown>();
  const held: (() => void)[] = [];
  const onMessage = (worker: Worker, point: unknown): void => {
    if (typeof point !== 'string') return;
    if (holding.has(point)) held.push(() => worker.send(point));
    else worker.send(point);
  };
  cluster.on('message', onMessage);
  cluster.setupPrimary({ exec, execArgv: [], args: [], cwd: process.cwd() });
  const { log: logger, lines } = recordingLog();
  const options = { config: configWith(2_000), points: openMemoryPoints, metrics: new Registry(), logger };
  const workers = await Workers.start(count, options);
  t.after(async () => {
    await workers.stop();
    cluster.off('message', onMessage);
  });
  /** Waits until the `maxBodyBytes` of all ready workers add up to `sum`. */
  const untilSum = (sum: number): Promise<boolean> =>
    until(`the sum is ${sum}`, async () => (await workers.purge({ all: 'true' }).catch(() => 0)) === sum, patientMs);
  const untilHeld = (length: number): Promise<boolean> => until('it is held', () => held.length === length, patientMs);
  return { workers, holding, held, lines, untilSum, untilHeld };
}

test('a worker is replaced if a message to it fails before its end is noticed', async (t) => {
  const { workers, untilSum } = await startWorkers(t, 1);
  const [{ process: child } = assert.fail()] = living();
  child.kill('SIGKILL');
  // Blocks the event loop until the worker is a zombie, without threads that keep its connection open.
  const state = (): string => execFileSync('ps', ['-o', 'stat=', '-p', String(child.pid)], { encoding: 'utf8' });
  while (!/^Z[^l]*$/.test(state().trim()));
  await assert.rejects(workers.status(), { code: 'UNAVAILABLE' });
  await untilSum(2_000);
});

test('a worker that the system cannot start is tried again', async (t) => {
  const { lines, untilSum } = await startWorkers(t, 1);
  cluster.setupPrimary({ cwd: '/absent' });
  living()[0]?.process.kill('SIGKILL');
  await until('it has failed', () => JSON.stringify(lines).includes('a worker did not start'), patientMs);
  cluster.setupPrimary({ cwd: process.cwd() });
  await untilSum(2_000);
});

test('a worker that becomes ready while the others prepare a configuration gets it too', async (t) => {
  const { workers, holding, held, untilSum, untilHeld } = await startWorkers(t, 2);
  holding.add('start').add('prepare');
  living()[0]?.process.kill('SIGKILL');
  await untilHeld(1);
  const applied = workers.apply(configWith(3_000));
  await untilHeld(2);
  holding.clear();
  const isReady = new Promise((resolve) => living().at(-1)?.once('message', resolve));
  held[0]?.();
  await isReady;
  held[1]?.();
  await applied;
  await untilSum(6_000);
});

test('a starting worker that cannot use a newer configuration is stopped', async (t) => {
  const { workers, holding, held, untilSum, untilHeld } = await startWorkers(t, 1);
  holding.add('start');
  process.env['FAILS_TO_PREPARE'] = 'true';
  living()[0]?.process.kill('SIGKILL');
  await untilHeld(1).finally(() => delete process.env['FAILS_TO_PREPARE']);
  holding.clear();
  await workers.apply(configWith(3_000));
  held[0]?.();
  await untilSum(3_000);
  await until('only its replacement runs', () => living().length === 1, patientMs);
});

test('the primary writes the log lines of its workers, and only whole ones', async (t) => {
  const { workers, lines } = await startWorkers(t, 2);
  // A pipe takes only short lines in one piece.
  const written = living().map((worker) => {
    const line = `${worker.id}${'é'.repeat(200_000)}\n`;
    worker.send({ output: `${line}${line}incomplete` });
    return line;
  });
  await until('all have arrived', () => lines.join('').length >= 2 * written.join('').length, patientMs);
  await workers.stop();
  const logged = lines.join('').split(/(?<=\n)/);
  assert.deepEqual(logged.sort(), [...written, ...written].sort());
});

test('a configuration that was rejected while a worker prepared it is released', async (t) => {
  const { holding, held, untilHeld } = await startWorkers(t, 1);
  const ask = (id: number, question: object) => living()[0]?.send({ dialogue: 'ask', id, question });
  holding.add('prepare').add('abort');
  ask(-1, { kind: 'prepare', config: configWith(3_000) });
  await untilHeld(1);
  // As after the primary's timeout.
  ask(-2, { kind: 'abort' });
  held[0]?.();
  await untilHeld(2);
});
