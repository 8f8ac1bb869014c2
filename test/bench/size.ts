import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { type Benchmark, type Figure, formatted, type Setting, times } from './harness.ts';
import { costOf, type StepCost } from './size/step-cost.ts';
import { runSteps, type StepName, stepNames } from './size/steps.ts';

const stored: Setting = {
  text: 'messages in the larger store; the smaller has a tenth',
  usual: 500_000,
  min: 1_000,
  max: 50_000_000,
  isWhole: true,
};

/** Smaller costs, such as those of `cp`, are mostly noise. Growth counts from these. */
const least: StepCost = { cpuSeconds: 0.5, megabytes: 10 };

const growth = (what: string, must: number): Figure => ({
  what: `${what}, with ten times the messages`,
  unit: '×',
  better: 'lower',
  targets: [{ must }],
  isDetail: true,
});

const figures: readonly Figure[] = [
  { what: '`fsck`', unit: 'messages per CPU second', better: 'higher', targets: [{ must: 20_000 }] },
  ...stepNames.flatMap((name) => [growth(`CPU time of ${name}`, 13), growth(`memory of ${name}`, 2)]),
];

/** Whether all work grows no faster than the store. It also prints the table of `docs/how-to/large-stores.md`. */
export const size = sized(stored.usual);

function sized(messages: number): Benchmark {
  return {
    name: 'size',
    title: `one node with ${formatted(messages)} messages with keys`,
    figures,
    // A round takes minutes, and CPU time varies little.
    rounds: 1,
    settings: { stored },
    withSettings: (given) => sized(given['stored'] ?? messages),
    prepare: async (quick) => ({
      contenders: [{ name: 'grapevine', run: () => compareSizes(quick ? Math.ceil(messages / 10) : messages) }],
    }),
  };
}

async function compareSizes(messages: number): Promise<number[]> {
  const tenth = Math.ceil(messages / 10);
  const [small, large] = [await costsAt(tenth), await costsAt(messages)];
  const rows = stepNames.map((name) => {
    const [before, after] = [small(name), large(name)];
    const growthOf = (cost: keyof StepCost): number =>
      Math.max(after[cost], least[cost]) / Math.max(before[cost], least[cost]);
    const ratios = [growthOf('cpuSeconds'), growthOf('megabytes')];
    return { ratios, cells: [name, describe(before), describe(after), ratios.map(times).join(', ')] };
  });
  const header = ['work', `${formatted(tenth)} messages`, `${formatted(messages)} messages`, 'growth'];
  const lines = [header, header.map(() => '---'), ...rows.map(({ cells }) => cells)];
  console.log(lines.map((cells) => `| ${cells.join(' | ')} |\n`).join(''));
  return [messages / large('`fsck`').cpuSeconds, ...rows.flatMap(({ ratios }) => ratios)];
}

/** Prints each cost at once, so that a run of hours shows its progress, and a failure loses no result. */
async function costsAt(messages: number): Promise<(name: StepName) => StepCost> {
  await using directory = await temporaryFolder();
  const costs = new Map<StepName, StepCost>();
  await runSteps(directory.path, messages, async (name, step) => {
    const cost = await costOf(step);
    costs.set(name, cost);
    console.error(`size: ${formatted(messages)} messages, ${name}: ${describe(cost)}`);
  });
  return (name) => costs.get(name) ?? { cpuSeconds: Number.NaN, megabytes: Number.NaN };
}

function describe({ cpuSeconds, megabytes }: StepCost): string {
  return `${formatted(cpuSeconds)} s, ${formatted(megabytes)} MB`;
}
