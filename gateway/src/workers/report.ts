import type { MetricObjectWithValues, MetricValue } from 'prom-client';
import type { CacheStatus } from '../cache/response-cache.ts';
import type { LoadStatus } from '../limit/load-limits.ts';
import type { RateStatus } from '../limit/rate-limiter.ts';
import type { ClusterName } from '../request/cell.ts';
import type { UpstreamStatus } from '../upstreams/choice/upstream-pool.ts';
import { healthStates } from '../upstreams/health/instance-health.ts';

export type MetricsAsJson = MetricObjectWithValues<MetricValue<string>>[];

/** The status of one worker. */
export interface WorkerReport {
  readonly metrics: MetricsAsJson;
  readonly upstreams: readonly UpstreamStatus[];
  readonly rates: readonly RateStatus[];
  readonly load: LoadStatus;
  readonly cache: CacheStatus;
  readonly loadingRevocations: readonly ClusterName[];
}

const breakerOrder = ['closed', 'half-open', 'open'] as const;
const worst = <State>(order: readonly State[], a: State, b: State): State =>
  order.indexOf(b) > order.indexOf(a) ? b : a;

/** Merges the upstreams of all workers: adds loads and counts, and uses the worst state. */
export function mergeUpstreams(reports: readonly (readonly UpstreamStatus[])[]): readonly UpstreamStatus[] {
  return reports.reduce((merged, report) => merged.map((one, index) => mergeUpstream(one, report[index])));
}

function mergeUpstream(a: UpstreamStatus, b: UpstreamStatus | undefined): UpstreamStatus {
  if (b === undefined) return a;
  return {
    ...a,
    attempts: {
      retries: a.attempts.retries + b.attempts.retries,
      hedges: a.attempts.hedges + b.attempts.hedges,
      withheld: a.attempts.withheld + b.attempts.withheld,
    },
    instances: a.instances.map((one, index) => {
      const other = b.instances[index] ?? one;
      return {
        url: one.url,
        state: worst(healthStates, one.state, other.state),
        breaker: worst(breakerOrder, one.breaker, other.breaker),
        healthy: one.healthy && other.healthy,
        distrust: one.distrust ?? other.distrust,
        release: one.release ?? other.release,
        ejected: one.ejected || other.ejected,
        ejections: one.ejections + other.ejections,
        inFlight: one.inFlight + other.inFlight,
        latencyMs: Math.max(one.latencyMs, other.latencyMs),
        window: {
          requests: one.window.requests + other.window.requests,
          failures: one.window.failures + other.window.failures,
          refused: one.window.refused + other.window.refused,
        },
      };
    }),
  };
}

/**
 * Merges the rates of all workers, including those that only some have used. Most callers are known to all workers, so
 * the largest number of callers is used, not the sum.
 */
export function mergeRates(reports: readonly (readonly RateStatus[])[]): readonly RateStatus[] {
  const merged = new Map<string, RateStatus>();
  for (const rate of reports.flat()) {
    const id = `${rate.per} ${rate.perSecond} ${rate.burst}`;
    const { tracked = 0, refused = 0 } = merged.get(id) ?? {};
    merged.set(id, { ...rate, tracked: Math.max(tracked, rate.tracked), refused: refused + rate.refused });
  }
  return [...merged.values()];
}

/** Merges the caches of all workers, each of which stores its own responses. */
export function mergeCaches(reports: readonly CacheStatus[]): CacheStatus {
  return reports.reduce((a, b) => ({
    entries: a.entries + b.entries,
    bytes: a.bytes + b.bytes,
    evictions: a.evictions + b.evictions,
    invalidations: a.invalidations + b.invalidations,
    requests: {
      hit: a.requests.hit + b.requests.hit,
      stale: a.requests.stale + b.requests.stale,
      revalidated: a.requests.revalidated + b.requests.revalidated,
      collapsed: a.requests.collapsed + b.requests.collapsed,
      miss: a.requests.miss + b.requests.miss,
      bypass: a.requests.bypass + b.requests.bypass,
    },
  }));
}

/** Merges the load of all workers, with the longest delay. The limits apply to each worker. */
export function mergeLoad(reports: readonly LoadStatus[]): LoadStatus {
  return reports.reduce((a, b) => ({
    maxInFlight: a.maxInFlight,
    maxStreams: a.maxStreams,
    maxLoopDelayMs: a.maxLoopDelayMs,
    inFlight: a.inFlight + b.inFlight,
    streams: a.streams + b.streams,
    loopDelayMs: Math.max(a.loopDelayMs, b.loopDelayMs),
    shed: {
      'in-flight': a.shed['in-flight'] + b.shed['in-flight'],
      streams: a.shed.streams + b.shed.streams,
      cell: a.shed.cell + b.shed.cell,
      route: a.shed.route + b.shed.route,
      'loop-delay': a.shed['loop-delay'] + b.shed['loop-delay'],
    },
  }));
}
