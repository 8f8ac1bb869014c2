import type { MetricObjectWithValues, MetricValue } from 'prom-client';
import type { GatewayStatus } from '../admin/admin.ts';
import type { LoadStatus } from '../limit/load-limits.ts';
import type { RateStatus } from '../limit/rate-limiter.ts';
import type { UpstreamStatus } from '../upstreams/choice/upstream-pool.ts';
import { healthStates } from '../upstreams/health/instance-health.ts';

export type MetricsAsJson = MetricObjectWithValues<MetricValue<string>>[];

/** The status of one worker. */
export interface WorkerReport extends GatewayStatus {
  readonly metrics: MetricsAsJson;
}

const breakerOrder = ['closed', 'half-open', 'open'] as const;
const worst = <State>(order: readonly State[], a: State, b: State): State =>
  order.indexOf(b) > order.indexOf(a) ? b : a;

/** Merges the upstreams of all workers: adds loads and counts, and uses the worst state. */
function mergeUpstreams(reports: readonly (readonly UpstreamStatus[])[]): readonly UpstreamStatus[] {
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
function mergeRates(reports: readonly (readonly RateStatus[])[]): readonly RateStatus[] {
  const merged = new Map<string, RateStatus>();
  for (const rate of reports.flat()) {
    const id = `${rate.per} ${rate.perSecond} ${rate.burst}`;
    const { tracked = 0, refused = 0 } = merged.get(id) ?? {};
    merged.set(id, { ...rate, tracked: Math.max(tracked, rate.tracked), refused: refused + rate.refused });
  }
  return [...merged.values()];
}

/** Merges the status of at least one worker. Each has its own cache. */
export function mergeStatus(reports: readonly GatewayStatus[]): GatewayStatus {
  return {
    upstreams: mergeUpstreams(reports.map(({ upstreams }) => upstreams)),
    rates: mergeRates(reports.map(({ rates }) => rates)),
    load: reports.map(({ load }) => load).reduce(mergeLoad),
    cache: reports.map(({ cache }) => cache).reduce(added),
    loadingRevocations: reports.flatMap(({ loadingRevocations }) => loadingRevocations),
  };
}

/** Uses the longest delay. The limits apply to each worker. */
function mergeLoad(a: LoadStatus, b: LoadStatus): LoadStatus {
  const { inFlight, streams, shed } = added(a, b);
  return { ...a, inFlight, streams, shed, loopDelayMs: Math.max(a.loopDelayMs, b.loopDelayMs) };
}

/** Adds two objects of the same shape, whose members are numbers or such objects. */
function added<Counts extends object>(a: Counts, b: Counts): Counts {
  const sums = Object.entries(a).map(([name, count]) => {
    const other = b[name as keyof Counts];
    return [name, typeof other === 'number' ? count + other : added(count, other)];
  });
  return Object.fromEntries(sums);
}
