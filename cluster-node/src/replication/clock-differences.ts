import { hlcMs, maxForwardMs } from '@grapevine/shared/log/hlc.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { scrapedMetrics } from '@grapevine/shared/telemetry/scraped-metrics.ts';
import type { Registry } from '@prometheus-io/client';
import { LRUCache } from 'lru-cache';
import type { Logger } from 'pino';
import type { CheckedSegment } from '../store/log-store.ts';
import type { Replica } from './core/replica.ts';

/**
 * Maximum number of reported origins to remember: as many as a consistency token contains. Beyond this limit, some
 * origins are reported twice.
 */
const maxReported = 1_024;

/**
 * Reports nodes whose messages have timestamps ahead of this machine's clock by more than `maxForwardMs`, which means
 * that one of the two clocks is wrong. Returns a function that must receive every committed segment. That function logs
 * one line per origin.
 */
export function reportClockDifferences(clock: Clock, logger: Logger): (segments: readonly CheckedSegment[]) => void {
  const reported = new LRUCache<string, true>({ max: maxReported });
  return (segments) => {
    const latestMs = clock.wallMs() + maxForwardMs;
    for (const { head } of segments.map(({ segment }) => segment)) {
      if (hlcMs(head.hlc) <= latestMs || reported.has(head.origin)) continue;
      reported.set(head.origin, true);
      const aheadSeconds = Math.round((hlcMs(head.hlc) - latestMs + maxForwardMs) / 1_000);
      logger.warn(
        { origin: head.origin, aheadSeconds },
        'messages are dated in the future: a clock in the cluster is wrong',
      );
    }
  };
}

/** Exposes the difference as a metric, for running members. */
export function observeClockDifferences(registry: Registry, replica: Replica, clock: Clock): void {
  scrapedMetrics(registry).gauge(
    'grapevine_clock_ahead_seconds',
    "How far the last message of any running node is dated ahead of this machine's clock. Above 60, one of the clocks is wrong.",
    () => {
      const running = replica.members().filter(({ state }) => state === 'alive');
      const lastMs = running.map(({ origin }) => hlcMs(replica.flushed.head(origin)?.hlc ?? 0n));
      return Math.max(0, ...lastMs.map((ms) => ms - clock.wallMs())) / 1_000;
    },
  );
}
