import type { Route } from '@grapevine/shared/routes/route.ts';
import {
  exposeCounter,
  exposeGauge,
  type Sample,
  samplesBy,
  scrapedMetrics,
} from '@grapevine/shared/telemetry/scraped-metrics.ts';
import { Counter, Histogram, type Registry } from '@prometheus-io/client';
import type { CacheStatus } from '../cache/response-cache.ts';
import type { LoadStatus } from '../limit/load-limits.ts';
import type { CountedIn } from '../limit/point-store.ts';
import type { RateStatus } from '../limit/rate-limiter.ts';
import type { RequestContext } from '../request/request-context.ts';
import type { UpstreamStatus } from '../upstreams/choice/upstream-pool.ts';
import type { InstanceStatus } from '../upstreams/health/upstream-instance.ts';

/** From a cache hit on loopback (0.5 ms) to the upstream timeout. */
const secondsBuckets = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30];

/** Series have the label `cell` only if they concern a cell. */
export function cellLabel(cell: string | undefined): { cell?: string } {
  return cell === undefined ? {} : { cell };
}

/** Metrics of requests, with few labels: one series per route and status class, never per path or principal. */
export class GatewayMetrics {
  /** Requests and streams that are open now. */
  inFlight = 0;
  /** The status of a composed response does not show its optional parts that failed. */
  readonly failedParts: Counter<'route' | 'part' | 'code'>;
  readonly #requests: Histogram<'route' | 'status' | 'cell'>;
  readonly #refusals: Counter<'code' | 'cell'>;
  readonly #callers: Counter<'proof'>;
  readonly #costs: Counter<'route' | 'cell'>;

  constructor(registry: Registry) {
    const registers = [registry];
    const { gauge } = scrapedMetrics(registry);
    gauge('grapevine_gateway_in_flight', 'Requests and streams that are open now.', () => this.inFlight);
    this.#requests = new Histogram({
      name: 'grapevine_gateway_request_seconds',
      help: 'Time from the head of a request to the end of its response; to its beginning for event streams and WebSockets.',
      buckets: secondsBuckets,
      labelNames: ['route', 'status', 'cell'],
      registers,
    });
    this.#refusals = new Counter({
      name: 'grapevine_gateway_refusals_total',
      help: 'Requests for which the gateway itself returned an error, by code.',
      labelNames: ['code', 'cell'],
      registers,
    });
    this.#callers = new Counter({
      name: 'grapevine_gateway_callers_total',
      help: 'Requests by type of credential; none: public routes, and callers that were not authenticated.',
      labelNames: ['proof'],
      registers,
    });
    for (const proof of ['token', 'api-key', 'session', 'none']) this.#callers.inc({ proof }, 0);
    this.#costs = new Counter({
      name: 'grapevine_gateway_cost_total',
      help: 'Cost of operations as reported by upstreams, by route.',
      labelNames: ['route', 'cell'],
      registers,
    });
    this.failedParts = new Counter({
      name: 'grapevine_gateway_failed_parts_total',
      help: 'Parts of composed routes that failed or missed the deadline, by route, part and error code.',
      labelNames: ['route', 'part', 'code'],
      registers,
    });
  }

  observe(context: RequestContext, status: number, ms: number): void {
    const { route, errorCode, identity, apiKey, hasSession, cost, cell } = context;
    const name = route?.name ?? 'none';
    const labels = { route: name, status: `${Math.floor(status / 100)}xx` };
    this.#requests.observe(cell === undefined ? labels : { ...labels, cell: cell.name }, ms / 1_000);
    if (errorCode !== undefined) this.#refusals.inc({ code: errorCode, ...cellLabel(cell?.name) });
    const proof = apiKey !== undefined ? 'api-key' : hasSession ? 'session' : 'token';
    this.#callers.inc({ proof: identity === undefined ? 'none' : proof });
    if (cost > 0) this.#costs.inc({ route: name, ...cellLabel(cell?.name) }, cost);
  }
}

const openness = { closed: 0, 'half-open': 0.5, open: 1 };

/** Exposes the breakers and the load of the instances. */
export function exposeUpstreams(registry: Registry, status: () => readonly UpstreamStatus[]): void {
  const labelNames = ['upstream', 'target', 'cell'];
  const instances = (upstreams = status()): (readonly [labels: Sample[0], instance: InstanceStatus])[] =>
    upstreams.flatMap(({ name, cell, instances }) =>
      instances.map((one) => [{ upstream: name, target: one.url, ...cellLabel(cell) }, one] as const),
    );
  const ofEach = (value: (instance: InstanceStatus) => number) => (): Sample[] =>
    instances().map(([labels, instance]) => [labels, value(instance)]);
  exposeGauge(registry, {
    name: 'grapevine_gateway_breaker_open',
    help: '1 while the breaker of an upstream instance is open, 0.5 while it is half open, 0 otherwise.',
    aggregator: 'max',
    labelNames,
    samples: ofEach(({ breaker }) => openness[breaker]),
  });
  exposeGauge(registry, {
    name: 'grapevine_gateway_upstream_in_flight',
    help: 'Requests and streams that are open at an upstream instance.',
    labelNames,
    samples: ofEach(({ inFlight }) => inFlight),
  });
  exposeGauge(registry, {
    name: 'grapevine_gateway_upstream_available',
    help: '1 while an upstream instance passes its health checks and is not ejected, else 0.',
    aggregator: 'min',
    labelNames,
    samples: ofEach(({ healthy, ejected }) => Number(healthy && !ejected)),
  });
  exposeGauge(registry, {
    name: 'grapevine_gateway_upstream_state',
    help: 'Always 1; the label is a state in which a worker sees an upstream instance: sound, suspect, starting, isolated, ejected, broken, unhealthy, distrusting or unreachable.',
    aggregator: 'max',
    labelNames: [...labelNames, 'state'],
    samples: () =>
      instances().map(([labels, { state, distrust }]) => {
        return [{ ...labels, state: state === 'unhealthy' && distrust !== undefined ? 'distrusting' : state }, 1];
      }),
  });
  exposeGauge(registry, {
    name: 'grapevine_gateway_upstream_info',
    help: 'Always 1; the labels are the version and the commit of a BFF that has passed a health check.',
    aggregator: 'max',
    labelNames: [...labelNames, 'version', 'commit'],
    samples: () =>
      instances(status().filter(({ isBff }) => isBff)).flatMap(([labels, { release }]) =>
        release === undefined ? [] : [[{ ...labels, ...release }, 1]],
      ),
  });
  exposeCounter(registry, {
    name: 'grapevine_gateway_ejections_total',
    help: 'Ejections of an upstream instance because of its failures.',
    labelNames,
    samples: ofEach(({ ejections }) => ejections),
  });
  exposeCounter(registry, {
    name: 'grapevine_gateway_attempts_total',
    help: 'Attempts after the first: retries, hedges, and retries withheld by the retry budget.',
    labelNames: ['upstream', 'kind'],
    samples: () =>
      status().flatMap(({ name: upstream, attempts }) => [
        [{ upstream, kind: 'retry' }, attempts.retries],
        [{ upstream, kind: 'hedge' }, attempts.hedges],
        [{ upstream, kind: 'withheld' }, attempts.withheld],
      ]),
  });
}

/** Exposes the routes, for the console. Hosts and headers are left out: these can name other cells or contain keys. */
export function exposeRoutes(registry: Registry, routes: () => readonly Route[]): void {
  exposeGauge(registry, {
    name: 'grapevine_gateway_route_info',
    help: 'Always 1; the labels are the name, path, methods, action and upstream of a route.',
    aggregator: 'max',
    labelNames: ['route', 'path', 'methods', 'action', 'upstream'],
    samples: () =>
      routes().map(({ name, upstream = '', config: { path, methods, redirect, respond } }) => {
        const action = upstream !== '' ? 'forward' : respond ? 'respond' : redirect ? 'redirect' : 'compose';
        return [{ route: name, path, methods: methods.join(' '), action, upstream }, 1];
      }),
  });
}

/** Exposes the rate limits. The rates of all API keys together are one limit. */
export function exposeLimits(registry: Registry, rates: () => readonly RateStatus[]): void {
  exposeGauge(registry, {
    name: 'grapevine_gateway_tracked_callers',
    help: 'Callers that a rate limit currently counts, at most gateway.rateLimit.maxKeys.',
    aggregator: 'max',
    labelNames: ['limit'],
    samples: () => rates().map(({ per, tracked }) => [{ limit: per }, tracked]),
  });
  exposeCounter(registry, {
    name: 'grapevine_gateway_rate_limited_total',
    help: 'Requests rejected by a rate limit, by limit.',
    labelNames: ['limit'],
    samples: () => rates().map(({ per, refused }) => [{ limit: per }, refused]),
  });
}

/** Exposes the numbers of open streams, and of rejected requests and connections. */
export function exposeLoad(registry: Registry, load: () => LoadStatus, refusedConnections: () => number): void {
  exposeGauge(registry, {
    name: 'grapevine_gateway_streams',
    help: 'Open WebSockets, event streams, streaming calls and long polls, which gateway.load.maxStreams limits.',
    samples: () => [[{}, load().streams]],
  });
  exposeCounter(registry, {
    name: 'grapevine_gateway_shed_total',
    help: 'Requests rejected because of overload: too many open requests, in total, in their cell or on their route, too many streams, or a late event loop.',
    labelNames: ['reason'],
    samples: () => samplesBy('reason', load().shed),
  });
  exposeCounter(registry, {
    name: 'grapevine_gateway_connections_refused_total',
    help: 'Connections closed because of the limit for all clients or for one address.',
    samples: () => [[{}, refusedConnections()]],
  });
}

/** Exposes where rates are counted. */
export function exposeCounting(registry: Registry, source: { readonly countedIn: CountedIn }): void {
  exposeGauge(registry, {
    name: 'grapevine_gateway_rates_counted_in',
    help: '1 for the place where rates are counted now: memory, redis, or insurance, which is memory while Redis is unavailable.',
    labelNames: ['place'],
    samples: () => samplesBy('place', { memory: 0, redis: 0, insurance: 0, [source.countedIn]: 1 }),
  });
}

/** Exposes the state of the cache. */
export function exposeCache(registry: Registry, status: () => CacheStatus): void {
  exposeCounter(registry, {
    name: 'grapevine_gateway_cache_requests_total',
    help: 'Requests on routes with a cache, by result.',
    labelNames: ['verdict'],
    samples: () => samplesBy('verdict', status().requests),
  });
  exposeCounter(registry, {
    name: 'grapevine_gateway_cache_removals_total',
    help: 'Responses removed from the cache: evicted because it was full, or invalidated by writes.',
    labelNames: ['why'],
    samples: () => samplesBy('why', { evicted: status().evictions, invalidated: status().invalidations }),
  });
  const { gauge } = scrapedMetrics(registry);
  gauge('grapevine_gateway_cache_entries', 'Responses in the cache.', () => status().entries);
  gauge('grapevine_gateway_cache_bytes', 'Approximate memory of the cached responses.', () => status().bytes);
}
