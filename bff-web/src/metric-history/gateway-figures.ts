import { builtInRoutes } from '@grapevine/shared/config/gateway/built-in-routes.ts';
import {
  type Buckets,
  bucketGrowth,
  type Exposition,
  growth,
  joinBuckets,
  type ProcessScrape,
  pairsOf,
  quantile,
  type ScrapePair,
} from './exposition.ts';
import type { Breaker, GatewayFigures, RequestRate } from './figures.ts';

/** Limit for series in one sample: enough for all default routes with three classes of status, and some more. */
const maxRequestRates = 64;
/** Limit for the instances of all upstreams together. */
const maxBreakers = 64;

const requestSeconds = 'grapevine_gateway_request_seconds';
/** Routes with streams or long polls, whose durations say nothing about latency. */
const patientRoutes: ReadonlySet<string> = new Set([
  'web-events',
  ...builtInRoutes.flatMap(({ name, longPoll }) => (longPoll === true ? [name] : [])),
]);
const cacheRequests = 'grapevine_gateway_cache_requests_total';
/** Results of the cache for which no upstream had to send a body. */
const hits: ReadonlySet<string> = new Set(['hit', 'stale', 'revalidated', 'collapsed']);

/**
 * Returns the statistics of all gateways together between two scrapes that are `seconds` apart. Ignores gateways that
 * responded to only one of them. Returns `null` if no gateway responded to both.
 */
export function gatewayFigures(
  before: readonly ProcessScrape[],
  now: readonly ProcessScrape[],
  seconds: number,
): GatewayFigures | null {
  const pairs = pairsOf(before, now);
  if (pairs.length === 0) return null;
  const grown = (name: string, label?: string, value?: string): number =>
    pairs.reduce(
      (sum, { earlier, later }) => sum + growth(earlier.sum(name, label, value), later.sum(name, label, value)),
      0,
    );
  const times = pairs
    .map(({ earlier, later }) => bucketGrowth(timesIn(earlier), timesIn(later)))
    .reduce(joinBuckets, new Map() as Buckets);
  const inMs = (q: number): number | null => {
    const found = quantile(times, q);
    return found === null ? null : found * 1_000;
  };
  const looked = grown(cacheRequests);
  const served = [...hits].reduce((sum, verdict) => sum + grown(cacheRequests, 'verdict', verdict), 0);
  return {
    requests: requestRates(pairs, seconds),
    p50Ms: inMs(0.5),
    p90Ms: inMs(0.9),
    p99Ms: inMs(0.99),
    breakers: breakersOf(pairs),
    connections: pairs.reduce((sum, { later }) => sum + later.sum('grapevine_gateway_upstream_in_flight'), 0),
    limitedPerSecond: grown('grapevine_gateway_rate_limited_total') / seconds,
    shedPerSecond: grown('grapevine_gateway_shed_total') / seconds,
    cacheHitShare: looked === 0 ? null : served / looked,
  };
}

function timesIn(exposition: Exposition): Buckets {
  return exposition.buckets(requestSeconds, ({ route = '' }) => !patientRoutes.has(route));
}

function requestRates(pairs: readonly ScrapePair[], seconds: number): RequestRate[] {
  const name = `${requestSeconds}_count`;
  const rates = new Map<string, RequestRate>();
  for (const { earlier, later } of pairs) {
    for (const { labels, value } of later.series(name)) {
      const { route = 'none', status = '' } = labels;
      const last = earlier
        .series(name)
        .find((one) => ['route', 'status', 'cell'].every((label) => one.labels[label] === labels[label]));
      const key = `${route} ${status}`;
      const perSecond = (rates.get(key)?.perSecond ?? 0) + growth(last?.value ?? 0, value) / seconds;
      rates.set(key, { route, status, perSecond });
    }
  }
  return [...rates.values()].filter(({ perSecond }) => perSecond > 0).slice(0, maxRequestRates);
}

/** If gateways disagree about an instance, the worst state is reported. */
function breakersOf(pairs: readonly ScrapePair[]): Breaker[] {
  const openness = new Map<string, Breaker & { readonly value: number }>();
  for (const { labels, value } of pairs.flatMap(({ later }) => later.series('grapevine_gateway_breaker_open'))) {
    const { upstream = '', target = '' } = labels;
    const key = `${upstream} ${target}`;
    if (value <= (openness.get(key)?.value ?? -1)) continue;
    openness.set(key, { upstream, target, state: value === 1 ? 'open' : value > 0 ? 'half-open' : 'closed', value });
  }
  return [...openness.values()]
    .slice(0, maxBreakers)
    .map(({ upstream, target, state }) => ({ upstream, target, state }));
}
