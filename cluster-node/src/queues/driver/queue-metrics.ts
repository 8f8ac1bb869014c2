import { scrapedMetrics } from '@grapevine/shared/telemetry/scraped-metrics.ts';
import type { Registry } from '@prometheus-io/client';
import type { BacklogFigures, Backlogs } from './backlog/backlog-figures.ts';
import type { DepthLimits } from './backlog/depth-limits.ts';
import type { QueueDriver } from './queue-driver.ts';

export function observeQueues(
  registry: Registry,
  driver: Pick<QueueDriver, 'counts' | 'hasQuorum'>,
  backlogs: Pick<BacklogFigures, 'read'>,
  depthLimits: Pick<DepthLimits, 'refused'>,
): void {
  const { counts } = driver;
  const { counter, gauge } = scrapedMetrics(registry);
  const backlog = (name: string, help: string, value: (all: Backlogs) => number): void =>
    gauge(name, help, () => value(backlogs.read()));
  counter('grapevine_queue_deliveries_total', 'Messages that workers got from this node.', () => counts.delivered);
  counter(
    'grapevine_queue_failures_total',
    'Attempts that failed: workers said so, or did not settle the message in time.',
    () => counts.failed,
  );
  counter('grapevine_queue_dead_letters_total', 'Messages that failed for good.', () => counts.deadLetters);
  counter(
    'grapevine_queue_late_settlements_total',
    'Settlements by workers that no longer had the message.',
    () => counts.late,
  );
  counter(
    'grapevine_queue_refused_messages_total',
    'Messages that this node refused with QUEUE_FULL, because a group had reached its maxDepth. Retries count too.',
    () => depthLimits.refused,
  );
  gauge(
    'grapevine_queue_quorum',
    '1 if this node reaches a majority of the voters, so that it can deliver the messages of groups; otherwise 0.',
    () => (driver.hasQuorum ? 1 : 0),
  );
  backlog('grapevine_queue_groups', 'Groups whose messages this node delivers.', ({ groups }) => groups);
  backlog(
    'grapevine_queue_unsettled_messages',
    'Messages that these groups have not settled. Counting ends at 200,000.',
    ({ unsettled }) => unsettled,
  );
  backlog('grapevine_queue_in_flight_messages', 'Messages that workers have.', ({ inFlight }) => inFlight);
  backlog(
    'grapevine_queue_open_dead_letters',
    'Dead letters of these groups that were not redriven or discarded.',
    ({ deadLetters }) => deadLetters,
  );
  backlog(
    'grapevine_queue_oldest_ready_seconds',
    'How long a message of these groups has been waiting for a worker, at most. Paused groups and those at their rate limit do not count, and old messages of one that is new, replayed or has changed its node only from their turn on.',
    ({ oldestReadyMs }) => oldestReadyMs / 1_000,
  );
}
