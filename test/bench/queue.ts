import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Benchmark, Contender, Figure } from './harness.ts';
import { cpuMicroseconds } from './process-cost.ts';
import { BullQueue } from './queue/bull-queue.ts';
import { JobFlow, type Load } from './queue/job-flow.ts';
import { NodeQueue } from './queue/node-queue.ts';
import { StreamQueue } from './queue/stream-queue.ts';
import { RedisServer } from './redis-server.ts';
import { installRivals } from './rivals.ts';

/** Publishes jobs, processes them, and reports them as done; each step is on disk before the next. */
export interface JobQueue {
  /** The server. */
  readonly pid: number;
  /** Publishes jobs as `flow` permits, and resolves when it is over. */
  process(flow: JobFlow): Promise<void>;
  close(): Promise<void>;
}

export const body = 'm'.repeat(256);
const batches: Load = { batch: 50, clients: 4 };
/** These clients keep none of the servers busy, so this measures latency: each waits for the disk in every step. */
const fewSingles: Load = { batch: 1, clients: 4 };
const manySingles: Load = { batch: 1, clients: 20 };
/**
 * For each size of batches, before the first round: servers run for weeks, and JavaScript gets faster for most of the first minute. A quick
 * measurement only begins to warm up.
 */
const warmUpMs = { quick: 3_000, full: 30_000 };
const streams = 'Redis Streams, appendfsync always';
const bull = 'BullMQ, appendfsync always';
const targets = [
  { against: streams, must: 1, aim: 2 },
  { against: bull, must: 2 },
];

/** A whole life of jobs, with one server. Processor time counts on a busy machine, where other work delays the clients. */
export const queue: Benchmark = {
  name: 'queue',
  title: `jobs of ${body.length} B, published, processed and settled on disk`,
  figures: [
    ...figuresOf(batches, [{ must: 20, aim: 10 }]),
    ...figuresOf(fewSingles, []),
    ...figuresOf(manySingles, []),
  ],
  rounds: 5,
  prepare: async (quick) => {
    installRivals((line) => console.error(line));
    const resources = new AsyncDisposableStack();
    const folder = mkdtempSync(join(tmpdir(), 'grapevine-bench-queue-'));
    resources.defer(() => rmSync(folder, { recursive: true }));
    try {
      const contenders: Contender[] = [];
      const add = async (name: string, jobs: JobQueue): Promise<void> => {
        resources.defer(() => jobs.close());
        const ms = quick ? warmUpMs.quick : warmUpMs.full;
        for (const load of [batches, fewSingles]) await jobs.process(new JobFlow(ms, load));
        contenders.push({ name, run: () => measure(jobs, quick ? 2_000 : 6_000) });
      };
      await add('grapevine node', await NodeQueue.start(join(folder, 'node')));
      await add(streams, new StreamQueue(await RedisServer.start(join(folder, 'streams'))));
      await add(bull, new BullQueue(await RedisServer.start(join(folder, 'bull'))));
      return { contenders, close: () => resources.disposeAsync() };
    } catch (error) {
      await resources.disposeAsync();
      throw error;
    }
  },
};

/** In the order of the results of `timed`. */
function figuresOf({ batch, clients }: Load, timeTargets: Figure['targets']): Figure[] {
  const what = `${batch === 1 ? 'one at a time' : `batches of ${batch}`}, ${clients} publishers and ${clients} workers`;
  return [
    { what, unit: 'jobs/s', better: 'higher', targets },
    { what: `processor time of the server, ${what}`, unit: 'µs/job', better: 'lower', targets: timeTargets },
  ];
}

async function measure(jobs: JobQueue, durationMs: number): Promise<readonly number[]> {
  const results: number[] = [];
  for (const load of [batches, fewSingles, manySingles]) results.push(...(await timed(jobs, durationMs, load)));
  return results;
}

/** Returns jobs per second, and the server's processor time for each. */
async function timed(jobs: JobQueue, durationMs: number, load: Load): Promise<readonly [number, number]> {
  const [startedMs, usedBefore] = [performance.now(), cpuMicroseconds(jobs.pid)];
  const flow = new JobFlow(durationMs, load);
  await jobs.process(flow);
  const seconds = (performance.now() - startedMs) / 1_000;
  return [flow.finished / seconds, (cpuMicroseconds(jobs.pid) - usedBefore) / flow.finished];
}
