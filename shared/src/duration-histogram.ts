import type { Metric, Registry } from 'prom-client';

export interface HistogramOptions {
  readonly name: string;
  readonly help: string;
  /** Upper bounds in seconds, ascending. */
  readonly buckets: readonly number[];
}

type Labels = Readonly<Record<string, string | number>>;

/** One series, as prom-client prints it. */
interface Value {
  readonly labels: Labels;
  readonly value: number;
  readonly metricName: string;
}

/** The series whose labels begin with the same values. Joining the values to one key would take longer than following them. */
interface Branch {
  series: DurationSeries | undefined;
  readonly next: Map<string, Branch>;
}

function newBranch(): Branch {
  return { series: undefined, next: new Map() };
}

/**
 * A histogram of durations that prom-client can print and aggregate over processes. prom-client's own class sorts,
 * joins and hashes the labels for every observation.
 */
export class DurationHistogram {
  readonly name: string;
  readonly help: string;
  readonly type = 'histogram';
  readonly aggregator = 'sum';
  readonly #buckets: readonly number[];
  readonly #series: DurationSeries[] = [];
  readonly #byLabels = newBranch();

  constructor(registry: Registry, { name, help, buckets }: HistogramOptions) {
    this.name = name;
    this.help = help;
    this.#buckets = buckets;
    // This class has all members that the library uses, but the library's type is one of its own classes.
    registry.registerMetric(this as unknown as Metric);
  }

  /** Returns the series with these labels. All calls must name the labels in the same order. */
  series(labels: Labels): DurationSeries {
    let branch = this.#byLabels;
    for (const name in labels) branch = branch.next.getOrInsertComputed(String(labels[name]), newBranch);
    if (branch.series === undefined) {
      branch.series = new DurationSeries(labels, this.#buckets);
      this.#series.push(branch.series);
    }
    return branch.series;
  }

  /** Records a duration. Callers with few combinations of labels can keep their `series`, which is faster. */
  observe(labels: Labels, seconds: number): void {
    this.series(labels).observe(seconds);
  }

  async get(): Promise<object> {
    const { name, help, type, aggregator } = this;
    return {
      name,
      help,
      type,
      aggregator,
      values: this.#series.flatMap((series) => series.values(name)),
    };
  }

  reset(): void {
    for (const series of this.#series) series.reset();
  }
}

export class DurationSeries {
  readonly #labels: Labels;
  readonly #buckets: readonly number[];
  readonly #counts: number[];
  #sum = 0;

  constructor(labels: Labels, buckets: readonly number[]) {
    this.#labels = labels;
    this.#buckets = buckets;
    this.#counts = new Array<number>(buckets.length + 1).fill(0);
  }

  observe(seconds: number): void {
    const buckets = this.#buckets;
    let index = 0;
    // A linear search: there are few buckets, and most durations are in one of the first.
    while (index < buckets.length && seconds > (buckets[index] ?? 0)) index++;
    this.#counts[index] = (this.#counts[index] ?? 0) + 1;
    this.#sum += seconds;
  }

  /** Cumulative, as the exposition format requires. */
  values(name: string): Value[] {
    let count = 0;
    const values: Value[] = this.#counts.map((own, index) => {
      count += own;
      const le = this.#buckets[index] ?? '+Inf';
      return { labels: { ...this.#labels, le }, value: count, metricName: `${name}_bucket` };
    });
    values.push({ labels: this.#labels, value: this.#sum, metricName: `${name}_sum` });
    values.push({ labels: this.#labels, value: count, metricName: `${name}_count` });
    return values;
  }

  reset(): void {
    this.#counts.fill(0);
    this.#sum = 0;
  }
}
