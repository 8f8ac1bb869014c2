import { type MetricValue, Registry } from '@prometheus-io/client';
import type { MetricsAsJson } from './report.ts';

type Labels = MetricValue<string>['labels'];

/**
 * Merges the workers' values of each series by its metric's `aggregator`. If a metric has more than six labels, version
 * 0.16.1 of the Prometheus client returns its first series twice. So the client gets all labels packed into one label.
 */
export async function mergeMetrics(reports: readonly MetricsAsJson[]): Promise<MetricsAsJson> {
  const packed = reports.map((report) => relabelled(report, (labels) => ({ all: JSON.stringify(labels) })));
  const merged = await Registry.aggregate(packed).getMetricsAsJSON();
  return relabelled(merged, ({ all }) => JSON.parse(String(all)) as Labels);
}

function relabelled(report: MetricsAsJson, change: (labels: Labels) => Labels): MetricsAsJson {
  return report.map((metric) => ({
    ...metric,
    values: metric.values.map((series) => ({ ...series, labels: change(series.labels) })),
  }));
}
