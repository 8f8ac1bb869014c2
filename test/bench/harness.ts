/**
 * Compares implementations of one task. Only ratios are valid on other machines, so all contenders run at the same time
 * in turns. The result is the median of each and its spread.
 */

/** One implementation. */
export interface Contender {
  readonly name: string;
  /** What depends on this machine. It is shown after the name. */
  readonly detail?: string;
  /**
   * Runs this part of the task once, and returns one number for each of its figures. The parts together have all
   * figures of the benchmark, in order.
   */
  run(part: number): Promise<readonly number[]>;
}

/** A goal for our implementation. */
export interface Target {
  /**
   * A contender's name: `must` and `aim` are then ratios that ours has to reach. Without it, they are limits for our
   * own figure.
   */
  readonly against?: string;
  readonly must: number;
  readonly aim?: number;
}

/** A number that every run measures. */
export interface Figure {
  /** Tells the benchmark's figures apart, if it has several. */
  readonly what?: string;
  readonly unit: string;
  readonly better: 'lower' | 'higher';
  readonly targets: readonly Target[];
  /** Leaves the figure out of `test/bench/results.md`. */
  readonly isDetail?: boolean;
}

export interface Prepared {
  /** Ours first. */
  readonly contenders: readonly Contender[];
  /** Number of parts that the task consists of; 1 when absent. All contenders run a part before the next one begins. */
  readonly parts?: number;
  /** Stops everything that `prepare` started, after success and failure. */
  close?(): Promise<void>;
}

/** A number that can be set on the command line. */
export interface Setting {
  readonly text: string;
  readonly usual: number;
  readonly min: number;
  readonly max: number;
  readonly isWhole?: boolean;
}

export interface Benchmark {
  /** Name on the command line. */
  readonly name: string;
  /** Describes the measurement in the heading. */
  readonly title: string;
  readonly figures: readonly Figure[];
  /** Number of measurements of each contender. */
  readonly rounds: number;
  /** The same for a quick measurement, if three would take too long. */
  readonly quickRounds?: number;
  /** By the names of their options. */
  readonly settings?: Readonly<Record<string, Setting>>;
  /** Returns this benchmark with other values for some of its `settings`. */
  withSettings?(given: Readonly<Record<string, number>>): Benchmark;
  /** `quick`: short runs are enough. */
  prepare(quick: boolean): Promise<Prepared>;
}

export interface Measured {
  readonly name: string;
  readonly median: number;
  readonly lowest: number;
  readonly highest: number;
  /** How many times better ours is; 1 for ours. */
  readonly ratio: number;
  /** As a ratio; for ours, in the figure's unit. */
  readonly must: number | null;
  readonly aim: number | null;
  readonly met: boolean;
}

/** The results of all contenders for one figure of a benchmark. */
export interface Report {
  readonly name: string;
  readonly title: string;
  readonly unit: string;
  readonly better: 'lower' | 'higher';
  readonly rounds: number;
  readonly isDetail: boolean;
  /** Whether it is from fewer and shorter rounds. */
  readonly isQuick: boolean;
  readonly contenders: readonly Measured[];
}

/** Rounds of a quick measurement: the fewest whose median ignores one outlier. */
const quickRounds = 3;

/**
 * Runs the contenders of one benchmark in turns and reports each of its figures. `onRound` is called before each round
 * with its number, from 1, and the number of rounds.
 */
export async function measure(
  benchmark: Benchmark,
  onRound: (round: number, rounds: number) => void,
  quick = false,
): Promise<Report[]> {
  const { name, title, figures } = benchmark;
  const rounds = quick ? Math.min(benchmark.quickRounds ?? quickRounds, benchmark.rounds) : benchmark.rounds;
  const prepared = await benchmark.prepare(quick);
  try {
    const { contenders, parts = 1 } = prepared;
    const runs = contenders.map((): (readonly number[])[] => []);
    for (let round = 0; round < rounds; round++) {
      onRound(round + 1, rounds);
      const measured = await oneRound(contenders, parts, round);
      for (const [i, run] of measured.entries()) runs[i]?.push(run);
    }
    return figures.map(({ what, unit, better, targets, isDetail = false }, at): Report => {
      const own = runs.map((perRound) => perRound.map((run) => run[at] ?? Number.NaN));
      return {
        name,
        title: what === undefined ? title : `${title}: ${what}`,
        unit,
        better,
        rounds,
        isDetail,
        isQuick: quick,
        contenders: contenders.map((contender, i) =>
          compared(contender, own[i] ?? [], i === 0 ? undefined : own[0], better, targets),
        ),
      };
    });
  } finally {
    await prepared.close?.();
  }
}

/** Returns all figures of each contender. */
async function oneRound(contenders: readonly Contender[], parts: number, round: number): Promise<number[][]> {
  const figures = contenders.map((): number[] => []);
  for (let part = 0; part < parts; part++) {
    for (let turn = 0; turn < contenders.length; turn++) {
      // Each part starts with another contender than before, so that none always runs after the same rival has heated
      // up the machine.
      const i = (round + part + turn) % contenders.length;
      const run = await contenders[i]?.run(part);
      figures[i]?.push(...(run ?? []));
    }
  }
  return figures;
}

/** Compares one contender's figures with `ours`, which is undefined for ours itself. */
function compared(
  { name, detail }: Contender,
  figures: readonly number[],
  ours: readonly number[] | undefined,
  better: Figure['better'],
  targets: readonly Target[],
): Measured {
  const own = median(figures);
  // Two figures of 0 are equal too.
  const ratio =
    ours === undefined || own === median(ours) ? 1 : better === 'lower' ? own / median(ours) : median(ours) / own;
  const target = targets.find(({ against }) => against === (ours === undefined ? undefined : name));
  // A higher ratio is always better, even if a lower figure is.
  const [reached, direction] = ours === undefined ? [own, better] : [ratio, 'higher'];
  return {
    name: detail === undefined ? name : `${name} (${detail})`,
    median: own,
    lowest: Math.min(...figures),
    highest: Math.max(...figures),
    ratio,
    must: target?.must ?? null,
    aim: target?.aim ?? null,
    met: target === undefined || (direction === 'lower' ? reached <= target.must : reached >= target.must),
  };
}

/** Whether our implementation meets all its `must` targets. */
export function meetsTargets(report: Report): boolean {
  return report.contenders.every(({ met }) => met);
}

/** The report as a table for a terminal. */
export function printed(report: Report): string {
  const heading = `${report.name}: ${report.title} (median of ${report.rounds}, ${report.better} is better)`;
  const rows = report.contenders.map((contender, i) => [
    contender.name,
    `${formatted(contender.median)} ${report.unit}`,
    `${formatted(contender.lowest)}–${formatted(contender.highest)}`,
    i === 0 ? verdict(contender, '') : `ours is ${times(contender.ratio)} better ${verdict(contender, '×')}`,
  ]);
  const widths = [0, 1, 2].map((column) => Math.max(...rows.map((row) => row[column]?.length ?? 0)));
  const lines = rows.map(([name = '', figure = '', spread = '', ratio = '']) => {
    const cells = [
      name.padEnd(widths[0] ?? 0),
      figure.padStart(widths[1] ?? 0),
      spread.padStart(widths[2] ?? 0),
      ratio,
    ];
    return `  ${cells.join('  ')}`.trimEnd();
  });
  return [heading, ...lines].join('\n');
}

function verdict(measured: Measured, unit: string): string {
  const goal = goalOf(measured, unit);
  return goal === '' ? '' : `(${goal}: ${measured.met ? 'met' : 'MISSED'})`;
}

/** Returns the goal as text in `unit`; empty if there is none. */
export function goalOf({ must, aim }: Measured, unit: string): string {
  if (must === null) return '';
  return aim === null ? `must ${must}${unit}` : `must ${must}${unit}, aim ${aim}${unit}`;
}

/** Returns the median: the middle figure, or the mean of the two in the middle. */
export function median(figures: readonly number[]): number {
  const sorted = figures.toSorted((a, b) => a - b);
  const middle = sorted.length / 2;
  const [low = Number.NaN, high = Number.NaN] = [sorted[Math.ceil(middle) - 1], sorted[Math.floor(middle)]];
  return (low + high) / 2;
}

/** Formats a ratio, precisely enough to show a narrow miss. */
export function times(ratio: number): string {
  if (ratio === Number.POSITIVE_INFINITY) return '∞×';
  return `${ratio.toFixed(ratio < 10 ? 2 : 1)}×`;
}

/** Three significant digits below a thousand, whole numbers with separators above. */
export function formatted(value: number): string {
  return value.toLocaleString('en-US', value < 1_000 ? { maximumSignificantDigits: 3 } : { maximumFractionDigits: 0 });
}
