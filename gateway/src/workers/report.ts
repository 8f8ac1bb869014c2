import { rateId } from '@grapevine/shared/contracts/edge/rate.ts';
import type { MetricObjectWithValues, MetricValue } from '@prometheus-io/client';
import type { GatewayStatus } from '../admin/admin.ts';
import type { RateStatus } from '../limit/rate-limiter.ts';
import type { UpstreamStatus } from '../upstreams/choice/upstream-pool.ts';
import { healthStates } from '../upstreams/health/instance-health.ts';
import type { InstanceStatus } from '../upstreams/health/upstream-instance.ts';

export type MetricsAsJson = MetricObjectWithValues<MetricValue<string>>[];

const breakerOrder = ['closed', 'half-open', 'open'] as const;
const worst = <State>(order: readonly State[], a: State, b: State): State =>
  order.indexOf(b) > order.indexOf(a) ? b : a;

/**
 * Merges the entries with equal keys. The lists of two workers can differ: each worker discovers instances by itself,
 * and workers do not change their configuration at the very same moment.
 */
function mergeBy<Entry>(
  keyOf: (entry: Entry) => string,
  entries: readonly Entry[],
  merge: (a: Entry, b: Entry) => Entry,
): Entry[] {
  return [...Map.groupBy(entries, keyOf).values()].map((equal) => equal.reduce(merge));
}

function mergeUpstream(a: UpstreamStatus, b: UpstreamStatus): UpstreamStatus {
  const instances = mergeBy(({ url }) => url, [...a.instances, ...b.instances], mergeInstance);
  return { ...a, attempts: added(a.attempts, b.attempts), instances };
}

/** Adds up loads and counts, and uses the worst state. */
function mergeInstance(one: InstanceStatus, other: InstanceStatus): InstanceStatus {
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
}

/** Most callers are known to all workers, so the largest number of callers is used, not the sum. */
function mergeRate(a: RateStatus, b: RateStatus): RateStatus {
  return { ...a, tracked: Math.max(a.tracked, b.tracked), refused: a.refused + b.refused };
}

/** Merges the status of two workers. Each worker has its own cache, and the load limits apply per worker. */
export function mergeStatus(a: GatewayStatus, b: GatewayStatus): GatewayStatus {
  const { inFlight, streams, shed } = added(a.load, b.load);
  return {
    upstreams: mergeBy(({ name }) => name, [...a.upstreams, ...b.upstreams], mergeUpstream),
    rates: mergeBy((rate) => `${rate.per} ${rateId(rate)}`, [...a.rates, ...b.rates], mergeRate),
    load: { ...a.load, inFlight, streams, shed, loopDelayMs: Math.max(a.load.loopDelayMs, b.load.loopDelayMs) },
    cache: added(a.cache, b.cache),
    loadingRevocations: [...a.loadingRevocations, ...b.loadingRevocations],
    missingCertificates: missingCount(b) > missingCount(a) ? b.missingCertificates : a.missingCertificates,
  };
}

/** Workers read a new certificate at different times. */
function missingCount({ missingCertificates }: GatewayStatus): number {
  return missingCertificates?.domains.length ?? 0;
}

/** Adds two objects of the same shape, whose members are numbers or such objects. */
function added<Counts extends object>(a: Counts, b: Counts): Counts {
  const sums = Object.entries(a).map(([name, count]) => {
    const other = b[name as keyof Counts];
    return [name, typeof other === 'number' ? count + other : added(count, other)];
  });
  return Object.fromEntries(sums);
}
