import { type Aggregator, Counter, Gauge, type LabelValues, type Registry } from '@prometheus-io/client';

/** The value of one series. */
export type Sample = readonly [labels: LabelValues<string>, value: number];

/** A metric whose values are read at each scrape. */
export interface ScrapedMetric {
  readonly name: string;
  readonly help: string;
  readonly labelNames?: readonly string[];
  /** How the values of several processes are combined. Default: their sum. */
  readonly aggregator?: Aggregator;
  /** Samples with equal labels are added up. A series without a sample disappears. */
  samples(): Iterable<Sample>;
}

export function exposeGauge(registry: Registry, { samples, ...metric }: ScrapedMetric): void {
  new Gauge({ ...metric, registers: [registry], collect: collectorOf(samples) });
}

export function exposeCounter(registry: Registry, { samples, ...metric }: ScrapedMetric): void {
  new Counter({ ...metric, registers: [registry], collect: collectorOf(samples) });
}

type AddMetric = (name: string, help: string, value: () => number) => void;

/** Short forms of `exposeGauge` and `exposeCounter` for metrics without labels. */
export function scrapedMetrics(registry: Registry): { readonly gauge: AddMetric; readonly counter: AddMetric } {
  return {
    gauge: (name, help, value) => exposeGauge(registry, { name, help, samples: () => [[{}, value()]] }),
    counter: (name, help, value) => exposeCounter(registry, { name, help, samples: () => [[{}, value()]] }),
  };
}

/** Returns a sample for each of `values`, with its key as `label`. */
export function samplesBy(label: string, values: Readonly<Partial<Record<string, number | boolean>>>): Sample[] {
  return Object.entries(values).map(([key, value]) => [{ [label]: key }, Number(value)]);
}

function collectorOf(
  samples: ScrapedMetric['samples'],
): (this: Pick<Counter<string>, 'reset' | 'remove' | 'inc'>) => void {
  return function () {
    this.reset();
    // A reset sets a metric without labels to 0, but without a sample its value is unknown.
    this.remove({});
    for (const [labels, value] of samples()) this.inc(labels, value);
  };
}
