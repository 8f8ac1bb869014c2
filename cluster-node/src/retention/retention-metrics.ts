import { exposeCounter, type Sample, scrapedMetrics } from '@grapevine/shared/telemetry/scraped-metrics.ts';
import type { Registry } from '@prometheus-io/client';
import type { Retention, RetentionCount } from './retention.ts';

export function observeRetention(registry: Registry, retention: Retention): void {
  const byRule = (name: string, help: string, value: (count: RetentionCount) => number): void => {
    const samples = (): Sample[] => retention.counts.map((count) => [{ topics: count.topics }, value(count)]);
    exposeCounter(registry, { name, help, labelNames: ['topics'], samples });
  };
  byRule(
    'grapevine_retention_erased_messages_total',
    'Messages whose bodies were erased, by rule.',
    ({ entries }) => entries,
  );
  byRule('grapevine_retention_erased_bytes_total', 'Bytes that were erased, by rule.', ({ bytes }) => bytes);
  const help = 'Segments that retention skipped because they are corrupted.';
  scrapedMetrics(registry).counter('grapevine_retention_skipped_segments_total', help, () => retention.skipped);
}
