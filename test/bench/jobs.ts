import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { releasedCheckout } from '../fixtures/released-checkout.ts';
import type { Benchmark, Contender, Figure } from './harness.ts';
import { bullSystem } from './jobs/bull-system.ts';
import { grapevineSystem } from './jobs/grapevine-system.ts';
import { type JobSystem, lonePublishes, processJobs, publishOnly } from './jobs/loads.ts';
import { installRivals } from './rivals.ts';

const bull = 'BullMQ, appendfsync always';
const release = 'release 0.2.0';
/** Durations of one measurement and of the warm-up for it, in milliseconds. */
const complete = { runMs: 4_000, warmUpMs: 10_000 };
const short = { runMs: 1_000, warmUpMs: 2_000 };

/** One product: as it starts by default, and with one copy of the data. */
interface Systems {
  readonly usual: JobSystem;
  readonly single: JobSystem;
}

interface Part {
  /** In the order of the results of `run`. */
  readonly figures: readonly Figure[];
  readonly run: (systems: Systems, ms: number) => Promise<readonly number[]>;
}

const parts: readonly Part[] = [
  {
    figures: rateFigures('20 publishers, concurrency 20', 'job', { against: bull, must: 0.3, aim: 1 }),
    run: ({ usual }, ms) => processJobs(usual, 20, ms),
  },
  {
    figures: rateFigures('100 publishers, concurrency 100', 'job', { against: bull, must: 0.6, aim: 2 }),
    run: ({ usual }, ms) => processJobs(usual, 100, ms),
  },
  {
    figures: rateFigures('--single, 100 publishers, concurrency 100', 'job', { against: bull, must: 1, aim: 3 }),
    run: ({ single }, ms) => processJobs(single, 100, ms),
  },
  {
    figures: rateFigures('publish, 20 callers', 'message', { against: release, must: 4, aim: 10 }),
    run: ({ usual }, ms) => publishOnly(usual, 20, ms),
  },
  {
    // The margin is for noise: a lone call must not become slower.
    figures: [
      { what: 'latency of a lone publish', unit: 'ms', better: 'lower', targets: [{ against: release, must: 0.9 }] },
    ],
    run: ({ usual }, ms) => lonePublishes(usual, ms),
  },
];

/** Jobs and publishes as users make them: each with a call of its own to the client library, with default settings apart from rate limits. */
export const jobs: Benchmark = {
  name: 'jobs',
  title: 'client library, gateway and default cluster',
  figures: parts.flatMap(({ figures }) => figures),
  rounds: 5,
  prepare: async (quick) => {
    installRivals((line) => console.error(line));
    const { runMs, warmUpMs } = quick ? short : complete;
    await using resources = new AsyncDisposableStack();
    const folder = mkdtempSync(join(tmpdir(), 'grapevine-bench-jobs-'));
    resources.defer(() => rmSync(folder, { recursive: true }));
    const kept = (system: JobSystem): JobSystem => resources.adopt(system, () => system.close());
    const clusters = async (name: string, checkout?: string): Promise<Systems> => ({
      usual: kept(await grapevineSystem(join(folder, name), false, checkout)),
      single: kept(await grapevineSystem(join(folder, `${name}-single`), true, checkout)),
    });
    const contenderOf = async (name: string, systems: Systems): Promise<Contender> => {
      for (const { run } of parts) await run(systems, warmUpMs);
      return { name, run: async (part) => (await parts[part]?.run(systems, runMs)) ?? [] };
    };
    const redis = kept(await bullSystem(folder));
    const contenders = [
      await contenderOf('grapevine', await clusters('ours')),
      await contenderOf(bull, { usual: redis, single: redis }),
      await contenderOf(release, await clusters('released', releasedCheckout('0.2.0'))),
    ];
    const running = resources.move();
    return { parts: parts.length, contenders, close: () => running.disposeAsync() };
  },
};

function rateFigures(what: string, item: string, target: Figure['targets'][number]): Figure[] {
  const time = `${what}, CPU time of servers and client`;
  return [
    { what, unit: `${item}s/s`, better: 'higher', targets: [target] },
    { what: time, unit: `µs/${item}`, better: 'lower', targets: [], isDetail: true },
  ];
}
