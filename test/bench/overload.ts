import { execFileSync } from 'node:child_process';
import { type Benchmark, type Figure, formatted } from './harness.ts';
import { type Curve, measureCurve, type Step } from './overload/curve.ts';
import { loads } from './overload/loads.ts';
import { startSite } from './overload/site.ts';

const factors = [2, 5];
const recoveryMs = 10_000;

const transports = [
  { name: 'kept', hasTls: false, keepsConnections: true },
  { name: 'new', hasTls: false, keepsConnections: false },
  { name: 'kept, TLS', hasTls: true, keepsConnections: true },
  { name: 'new, TLS', hasTls: true, keepsConnections: false },
];

const settings = {
  calls: { text: 'only 1 reads, 2 publishes or 3 jobs; 0 for all', usual: 0, min: 0, max: 3, isWhole: true },
  transport: {
    text: 'only 1 kept or 2 new connections, 3 or 4 the same with TLS; 0 for all',
    usual: 0,
    min: 0,
    max: transports.length,
    isWhole: true,
  },
  'step-seconds': { text: 'the duration of each overload', usual: 6, min: 1, max: 60 },
};

const atMost = (what: string, unit: string, must: number): Figure => ({
  what,
  unit,
  better: 'lower',
  targets: [{ must }],
});

/** Each figure is the worst of all curves. */
const figures: readonly (readonly [Figure, (curve: Curve) => number])[] = [
  ...factors.map((factor, i): [Figure, (curve: Curve) => number] => [
    {
      what: `successful calls at ${factor} times the peak`,
      unit: '% of it',
      better: 'higher',
      targets: [{ must: 80 }],
    },
    ({ peak, steps }) => (100 * (steps[i]?.successful ?? 0)) / peak,
  ]),
  [atMost('slowest health check', 'ms', 1_000), ({ steps }) => Math.max(...steps.map(({ healthMs }) => healthMs))],
  [atMost('refusals, p99', 'ms', 1_000), ({ steps }) => Math.max(...steps.map(({ refusalMs }) => refusalMs))],
  [atMost('other errors', 'calls', 0), ({ steps }) => steps.flatMap(({ failures }) => failures).length],
  [atMost('acknowledged and lost', 'messages', 0), ({ lost }) => lost],
  [atMost('latency 10 s later', '× as long', 2), ({ beforeMs, afterMs }) => afterMs / beforeMs],
];

/** Offers the default cluster more than it can serve. docs/reference/gateway.md describes the method. */
export const overload = overloadWith({});

function overloadWith(given: Readonly<Record<string, number>>): Benchmark {
  const run = async (quick: boolean): Promise<number[]> => {
    const curves = await measureAll(
      given,
      1_000 * (given['step-seconds'] ?? settings['step-seconds'].usual / (quick ? 2 : 1)),
    );
    return figures.map(([{ better }, figureOf]) => (better === 'lower' ? Math.max : Math.min)(...curves.map(figureOf)));
  };
  return {
    name: 'overload',
    title: 'the default cluster on one core beyond its capacity, worst of reads, publishes and jobs',
    figures: figures.map(([figure]) => figure),
    rounds: 1,
    settings,
    withSettings: overloadWith,
    prepare: async (quick) => ({ contenders: [{ name: 'grapevine', run: () => run(quick) }] }),
  };
}

/** Prints each curve as rows of a table in Markdown. */
async function measureAll(given: Readonly<Record<string, number>>, stepMs: number): Promise<Curve[]> {
  const chosen = <One>(all: readonly One[], number = 0) => all.filter((_, i) => number === 0 || number === i + 1);
  const curves: Curve[] = [];
  printRow(columns);
  printRow(columns.map(() => '---'));
  for (const { name, hasTls, keepsConnections } of chosen(transports, given['transport'])) {
    await using site = await startSite(hasTls);
    using _cores = separateCores(site.cluster.processes.flatMap(({ pid }) => pid ?? []));
    for (const [calls, start] of chosen(Object.entries(loads), given['calls'])) {
      await using load = await start(site.cluster);
      const target = { ...site.gateway, keepsConnections };
      const curve = await measureCurve(load, target, site.others, { factors, stepMs, recoveryMs });
      for (const [i, step] of curve.steps.entries()) printRow([calls, name, ...cellsOf(curve, step, factors[i])]);
      curves.push(curve);
    }
  }
  return curves;
}

const columns = [
  ...['calls', 'connections', 'peak /s', 'offered', 'sent /s', 'successful /s', 'of the peak'],
  ...['refusal, p99', 'slowest health check', 'other errors', 'lost', 'latency before, after'],
];

function cellsOf({ peak, lost, beforeMs, afterMs }: Curve, step: Step, factor: number | undefined): string[] {
  const errors = Array.from(Map.groupBy(step.failures, String), ([result, all]) => `${all.length} ${result}`);
  return [
    ...[formatted(peak), `${factor} ×`, formatted(step.sent), formatted(step.successful)],
    `${Math.round((100 * step.successful) / peak)} %`,
    ...[step.refusalMs, step.healthMs].map((ms) => `${Math.round(ms)} ms`),
    ...[errors.join(', ') || '0', `${lost}`, `${formatted(beforeMs)}, ${formatted(afterMs)} ms`],
  ];
}

function printRow(cells: readonly string[]): void {
  console.log(`| ${cells.join(' | ')} |`);
}

/** Confines the cluster to one core and this process to another, so that more load does not shrink the capacity. */
function separateCores(cluster: readonly number[]): Disposable {
  const taskset = (...args: string[]): string => execFileSync('taskset', args, { encoding: 'utf8' });
  const confine = (pid: number, mask: bigint): string => taskset('-a', '-p', mask.toString(16), `${pid}`);
  const allowed = BigInt(`0x${taskset('-p', `${process.pid}`).trim().split(' ').at(-1)}`);
  const first = allowed & -allowed;
  if (first === allowed) throw new Error('Expected two cores or more, found one.');
  for (const pid of cluster) confine(pid, first);
  confine(process.pid, allowed - first);
  return { [Symbol.dispose]: () => void confine(process.pid, allowed) };
}
