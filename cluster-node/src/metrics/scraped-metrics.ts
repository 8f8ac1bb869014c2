import { exposeCounter, exposeGauge } from '@grapevine/shared/telemetry/scraped-metrics.ts';
import type { Registry } from 'prom-client';

type AddMetric = (name: string, help: string, value: () => number) => void;

/** Short forms of `exposeGauge` and `exposeCounter` for metrics without labels. */
export function scrapedMetrics(registry: Registry): { readonly gauge: AddMetric; readonly counter: AddMetric } {
  return {
    gauge: (name, help, value) => exposeGauge(registry, { name, help, samples: () => [[{}, value()]] }),
    counter: (name, help, value) => exposeCounter(registry, { name, help, samples: () => [[{}, value()]] }),
  };
}
