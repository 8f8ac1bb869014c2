import type { MetricsAsJson } from './report.ts';

/** One series, as the Prometheus client prints it. */
interface Series {
  readonly labels: object;
  /** For a histogram, the part that this series is: a bucket, the sum or the count. */
  readonly metricName?: string;
  readonly value: number;
}

interface Total extends Series {
  readonly metric: string;
  value: number;
}

/** Whether a metric only increases, so that Prometheus computes its growth. */
export function isCumulative({ type }: MetricsAsJson[number]): boolean {
  return ['counter', 'histogram'].includes(String(type));
}

/**
 * Adds up the counters of all workers, so that the totals never decrease: Prometheus would treat that as a restart and
 * count everything twice. Each report adds the increase since the worker's last report. Counts of workers that have
 * ended stay.
 */
export class CounterTotals<Worker> {
  /** By name. */
  readonly #metrics = new Map<string, MetricsAsJson[number]>();
  readonly #totals = new Map<string, Total>();
  /** The last report of each worker, by series. */
  readonly #reported = new Map<Worker, ReadonlyMap<string, number>>();

  /** Adds the counters of a worker's report. */
  add(worker: Worker, metrics: MetricsAsJson): void {
    const before = this.#reported.get(worker) ?? new Map<string, number>();
    const reported = new Map<string, number>();
    for (const metric of metrics.filter(isCumulative)) {
      this.#metrics.set(metric.name, metric);
      for (const series of metric.values as readonly Series[]) {
        const { value, labels, metricName = metric.name } = series;
        const key = `${metricName} ${JSON.stringify(labels)}`;
        const total = this.#totals.get(key) ?? { ...series, metric: metric.name, value: 0 };
        const last = before.get(key) ?? 0;
        // A counter that restarted, for example for an upstream instance that returned, adds its whole value.
        total.value += value < last ? value : value - last;
        this.#totals.set(key, total);
        reported.set(key, value);
      }
    }
    this.#reported.set(worker, reported);
    for (const key of before.keys()) this.#forgetUnlessReported(key);
  }

  /** The worker has ended. */
  end(worker: Worker): void {
    this.#reported.delete(worker);
  }

  /** Returns the totals in the format of a worker's report. */
  report(): MetricsAsJson {
    const series = Map.groupBy(this.#totals.values(), ({ metric }) => metric);
    return [...this.#metrics.values()].map((metric) => {
      const values = (series.get(metric.name) ?? []).map(({ metric: _metric, ...one }) => one);
      return { ...metric, values } as MetricsAsJson[number];
    });
  }

  /**
   * Workers remove series of upstream instances that no longer exist. Keeping these series would use more and more
   * memory.
   */
  #forgetUnlessReported(key: string): void {
    if (![...this.#reported.values()].some((reported) => reported.has(key))) this.#totals.delete(key);
  }
}
