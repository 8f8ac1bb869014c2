import type { MetricObjectWithValues, MetricValue } from 'prom-client';
import type { GatewayStatus } from '../admin/admin.ts';
import type { RateStatus } from '../limit/rate-limiter.ts';
import type { UpstreamStatus } from '../upstreams/choice/upstream-pool.ts';
import { healthStates } from '../upstreams/health/instance-health.ts';

export type MetricsAsJson = MetricObjectWithValues<MetricValue<string>>[];

const breakerOrder = ['closed', 'half-open', 'open'] as const;
const worst = <State>(order: readonly State[], a: State, b: State): State =>
  order.indexOf(b) > order.indexOf(a) ? b : a;

/** Adds loads and counts, and uses the worst state. */
function mergeUpstream(a: UpstreamStatus, b: UpstreamStatus | undefined): UpstreamStatus {
  if (b === undefined) return a;
  return {
    ...a,
    attempts: added(a.attempts, b.attempts),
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
        window: added(one.window, other.window),
      };
    }),
  };
}

/**
 * Merges the rates of all workers, including those that only some have used. Most callers are known to all workers, so
 * the largest number of callers is used, not the sum.
 */
function mergeRates(rates: readonly RateStatus[]): readonly RateStatus[] {
  const merged = new Map<string, RateStatus>();
  for (const rate of rates) {
    const id = `${rate.per} ${rate.perSecond} ${rate.burst}`;
    const { tracked = 0, refused = 0 } = merged.get(id) ?? {};
    merged.set(id, { ...rate, tracked: Math.max(tracked, rate.tracked), refused: refused + rate.refused });
  }
  return [...merged.values()];
}

/** Merges the status of two workers. Each has its own cache, and the limits of the load apply to each. */
export function mergeStatus(a: GatewayStatus, b: GatewayStatus): GatewayStatus {
  const { inFlight, streams, shed } = added(a.load, b.load);
  return {
    upstreams: a.upstreams.map((one, index) => mergeUpstream(one, b.upstreams[index])),
    rates: mergeRates([...a.rates, ...b.rates]),
    load: { ...a.load, inFlight, streams, shed, loopDelayMs: Math.max(a.load.loopDelayMs, b.load.loopDelayMs) },
    cache: added(a.cache, b.cache),
    loadingRevocations: [...a.loadingRevocations, ...b.loadingRevocations],
  };
}

/** Adds two objects of the same shape, whose members are numbers or such objects. */
function added<Counts extends object>(a: Counts, b: Counts): Counts {
  const sums = Object.entries(a).map(([name, count]) => {
    const other = b[name as keyof Counts];
    return [name, typeof other === 'number' ? count + other : added(count, other)];
  });
  return Object.fromEntries(sums);
}
