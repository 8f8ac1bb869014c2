import { exposeCounter, exposeGauge, samplesBy } from '@grapevine/shared/telemetry/scraped-metrics.ts';
import type { Registry } from '@prometheus-io/client';
import type { Feeds } from './feeds.ts';

export function exposeFeeds(registry: Registry, feeds: Feeds): void {
  exposeGauge(registry, {
    name: 'grapevine_feed_subscribers',
    help: 'Subscriptions and long polls: live ones get events from the feed, those behind read from nodes, paused ones wait for their clients.',
    labelNames: ['state'],
    samples: () => samplesBy('state', feeds.counts()),
  });
  exposeCounter(registry, {
    name: 'grapevine_feed_reads_total',
    help: 'Reads from nodes for subscribers that were behind the feed.',
    samples: () => [[{}, feeds.reads]],
  });
}
