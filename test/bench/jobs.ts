import { releasedCheckout } from '../fixtures/released-checkout.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import type { Benchmark, Contender, Figure } from './harness.ts';
import { bullSystem } from './jobs/bull-system.ts';
import { grapevineSystem } from './jobs/grapevine-system.ts';
import { type JobSystem, loneJobs, processJobs } from './jobs/loads.ts';
import { rabbitSystem } from './jobs/rabbit-system.ts';
import { installRivals } from './rivals.ts';

const queue = 'jobs';
const rabbit = 'RabbitMQ, quorum queue on three nodes';
const release = 'release 0.7.0';
/** Durations of one measurement and of the warm-up for each number of callers, in milliseconds. */
const complete = { runMs: 3_000, warmUpMs: 8_000 };
const short = { runMs: 1_500, warmUpMs: 4_000 };
const callerCounts = [20, 100];

const products: Readonly<Record<string, (directory: string) => Promise<JobSystem>>> = {
  grapevine: (directory) => grapevineSystem(directory, queue),
  [rabbit]: (directory) => rabbitSystem(directory, queue),
  'BullMQ, appendfsync always': (directory) => bullSystem(directory, queue),
  [release]: (directory) => grapevineSystem(directory, queue, releasedCheckout('0.7.0')),
};

/** Jobs as users make them: each with a call of its own to the library, with default settings but no rate limits. */
export const jobs: Benchmark = {
  name: 'jobs',
  title: 'client library, gateway and default cluster',
  figures: [
    ...callerCounts.flatMap(rateFigures),
    { what: 'an unbatched job: latency of its publish', unit: 'ms', better: 'lower', targets: [] },
    { what: 'an unbatched job: time until it starts', unit: 'ms', better: 'lower', targets: [] },
    {
      what: 'an unbatched job: CPU time of servers and client',
      unit: 'ms',
      better: 'lower',
      targets: [{ against: release, must: 0.9, aim: 1 }],
    },
  ],
  rounds: 5,
  prepare: async (quick) => {
    installRivals((line) => console.error(line));
    const { runMs, warmUpMs } = quick ? short : complete;
    await using resources = new AsyncDisposableStack();
    const contenders: Contender[] = [];
    for (const [name, start] of Object.entries(products)) {
      const directory = resources.use(await temporaryFolder());
      const system = resources.adopt(await start(directory.path), (started) => started.close());
      for (const callers of callerCounts) await processJobs(system, callers, warmUpMs);
      const run = (part: number): Promise<readonly number[]> => {
        const callers = callerCounts[part];
        return callers === undefined ? loneJobs(system, runMs) : processJobs(system, callers, runMs);
      };
      contenders.push({ name, run });
    }
    const running = resources.move();
    return { parts: callerCounts.length + 1, contenders, close: () => running.disposeAsync() };
  },
};

function rateFigures(callers: number): Figure[] {
  const what = `${callers} publishers, concurrency ${callers}`;
  return [
    { what, unit: 'jobs/s', better: 'higher', targets: [{ against: rabbit, must: 0.75, aim: 1.5 }] },
    { what: `${what}, CPU time of servers and client`, unit: 'µs/job', better: 'lower', targets: [], isDetail: true },
  ];
}
