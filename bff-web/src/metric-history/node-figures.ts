import {
  type Buckets,
  bucketGrowth,
  growth,
  joinBuckets,
  type ProcessScrape,
  pairsOf,
  quantile,
  type ScrapePair,
} from './exposition.ts';
import type { Figures, NodeUsage } from './figures.ts';

type NodeFigures = Omit<Figures, 'atMs' | 'verdict' | 'nodes' | 'gateway'>;

const silence: NodeFigures = {
  publishedPerSecond: null,
  convergenceMs: null,
  convergenceHighMs: null,
  gossipBytesPerSecond: null,
  duplicateShare: null,
  pullsPerSecond: null,
  deliveredJobsPerSecond: null,
  failedJobsPerSecond: null,
  unsettledJobs: null,
};

/**
 * Returns the nodes' statistics between two scrapes that are `seconds` apart. Ignores nodes that responded to only one
 * of them.
 */
export function nodeFigures(
  before: readonly ProcessScrape[],
  now: readonly ProcessScrape[],
  seconds: number,
): NodeFigures {
  const pairs = pairsOf(before, now);
  if (pairs.length === 0) return silence;
  const grown = (name: string, label?: string, value?: string): number =>
    pairs.reduce(
      (total, { earlier, later }) => total + growth(earlier.sum(name, label, value), later.sum(name, label, value)),
      0,
    );
  // Every node receives all messages, so the highest number of all nodes is the number of published messages.
  const published = (when: keyof ScrapePair): number =>
    Math.max(...pairs.map((pair) => pair[when].sum('grapevine_messages')));
  const received = grown('grapevine_segments_received_total');
  const arrivals = pairs
    .map(({ earlier, later }) => bucketGrowth(earlier.buckets(arrivalSeconds), later.buckets(arrivalSeconds)))
    .reduce(joinBuckets, new Map() as Buckets);
  return {
    publishedPerSecond: Math.max(0, published('later') - published('earlier')) / seconds,
    convergenceMs: inMs(quantile(arrivals, 0.5)),
    convergenceHighMs: inMs(quantile(arrivals, 0.99)),
    gossipBytesPerSecond: grown('grapevine_udp_sent_bytes_total') / seconds,
    duplicateShare: received === 0 ? null : Math.min(1, grown('grapevine_segments_known_total') / received),
    pullsPerSecond: grown('grapevine_datagrams_received_total', 'type', 'pull-response') / seconds,
    deliveredJobsPerSecond: grown('grapevine_queue_deliveries_total') / seconds,
    failedJobsPerSecond: grown('grapevine_queue_failures_total') / seconds,
    unsettledJobs: now.reduce((total, { exposed }) => total + exposed.sum('grapevine_queue_unsettled_messages'), 0),
  };
}

export function usageOf({ process, exposed }: ProcessScrape): NodeUsage {
  const gauge = (name: string): number | null => exposed.series(name)[0]?.value ?? null;
  return {
    name: process,
    memoryBytes: gauge('process_resident_memory_bytes'),
    databaseBytes: gauge('grapevine_database_used_bytes'),
    diskFreeBytes: gauge('grapevine_disk_free_bytes'),
    diskBytes: gauge('grapevine_disk_bytes'),
  };
}

const arrivalSeconds = 'grapevine_arrival_seconds';

const inMs = (seconds: number | null): number | null => (seconds === null ? null : seconds * 1_000);
