import { Counter, Gauge, Histogram, type Registry } from 'prom-client';
import type { StaleSources } from './auth/open-credentials.ts';
import type { CacheStatus } from './cache/response-cache.ts';
import type { CountedIn } from './limits/point-store.ts';
import type { RateStatus } from './limits/rate-limiter.ts';
import type { LoadStatus } from './load/load-limits.ts';
import type { RequestContext } from './request-context.ts';
import type { UpstreamStatus } from './upstreams/upstream-pool.ts';

/** From a cache hit on loopback (0.5 ms) to the upstream timeout. */
const secondsBuckets = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30];

/** Metrics of requests, with few labels: one series per route and status class, never per path or principal. */
export class GatewayMetrics {
  /** Requests and streams that are open now. */
  inFlight = 0;
  readonly #requests: Histogram<'route' | 'status'>;
  readonly #refusals: Counter<'code'>;
  readonly #callers = { token: 0, 'api-key': 0, none: 0 };
  /** By route. */
  readonly #costs = new Map<string, number>();

  constructor(registry: Registry) {
    const registers = [registry];
    const inFlight = (): number => this.inFlight;
    new Gauge({
      name: 'grapevine_gateway_in_flight',
      help: 'Requests and streams that are open now.',
      registers,
      collect() {
        this.set(inFlight());
      },
    });
    this.#requests = new Histogram({
      name: 'grapevine_gateway_request_seconds',
      help: 'Time from the head of a request to the end of its response; to its beginning for event streams and WebSockets.',
      buckets: secondsBuckets,
      labelNames: ['route', 'status'],
      registers,
    });
    this.#refusals = new Counter({
      name: 'grapevine_gateway_refusals_total',
      help: 'Requests for which the gateway itself returned an error, by code.',
      labelNames: ['code'],
      registers,
    });
    const [callers, costs] = [this.#callers, this.#costs];
    new Counter({
      name: 'grapevine_gateway_callers_total',
      help: 'Requests by type of credential; none: public routes, and callers that were not authenticated.',
      labelNames: ['proof'],
      registers,
      collect() {
        this.reset();
        for (const [proof, count] of Object.entries(callers)) this.inc({ proof }, count);
      },
    });
    new Counter({
      name: 'grapevine_gateway_cost_total',
      help: 'Cost of operations as reported by upstreams, by route.',
      labelNames: ['route'],
      registers,
      collect() {
        this.reset();
        for (const [route, cost] of costs) this.inc({ route }, cost);
      },
    });
  }

  observe({ route, errorCode, identity, apiKey, cost }: RequestContext, status: number, ms: number): void {
    const name = route?.name ?? 'none';
    this.#requests.observe({ route: name, status: `${Math.floor(status / 100)}xx` }, ms / 1_000);
    if (errorCode !== undefined) this.#refusals.inc({ code: errorCode });
    this.#callers[apiKey !== undefined ? 'api-key' : identity !== undefined ? 'token' : 'none']++;
    if (cost > 0) this.#costs.set(name, (this.#costs.get(name) ?? 0) + cost);
  }
}

/** Breakers and load of the instances, read when metrics are collected. */
export function exposeUpstreams(registry: Registry, status: () => readonly UpstreamStatus[]): void {
  const labelNames = ['upstream', 'target'] as const;
  new Gauge({
    name: 'grapevine_gateway_breaker_open',
    help: '1 while the breaker of an upstream instance is open, 0.5 while it is half open, 0 otherwise.',
    aggregator: 'max',
    labelNames,
    registers: [registry],
    collect() {
      // Removes instances that no longer exist.
      this.reset();
      for (const { name, instances } of status()) {
        for (const { url, breaker } of instances) this.set({ upstream: name, target: url }, openness[breaker]);
      }
    },
  });
  new Gauge({
    name: 'grapevine_gateway_upstream_in_flight',
    help: 'Requests and streams that are open at an upstream instance.',
    labelNames,
    registers: [registry],
    collect() {
      // Removes instances that no longer exist.
      this.reset();
      for (const { name, instances } of status()) {
        for (const { url, inFlight } of instances) this.set({ upstream: name, target: url }, inFlight);
      }
    },
  });
  new Gauge({
    name: 'grapevine_gateway_upstream_available',
    help: '1 while an upstream instance passes its health checks and is not ejected, else 0.',
    aggregator: 'min',
    labelNames,
    registers: [registry],
    collect() {
      // Removes instances that no longer exist.
      this.reset();
      for (const { name, instances } of status()) {
        for (const { url, healthy, ejected } of instances) {
          this.set({ upstream: name, target: url }, healthy && !ejected ? 1 : 0);
        }
      }
    },
  });
  new Gauge({
    name: 'grapevine_gateway_upstream_info',
    help: 'Always 1; the labels are the version and the commit of an upstream instance that has passed a health check.',
    aggregator: 'max',
    labelNames: [...labelNames, 'version', 'commit'],
    registers: [registry],
    collect() {
      // Removes instances that no longer exist.
      this.reset();
      for (const { name, instances } of status()) {
        for (const { url, release } of instances) {
          if (release !== undefined) this.set({ upstream: name, target: url, ...release }, 1);
        }
      }
    },
  });
  new Counter({
    name: 'grapevine_gateway_ejections_total',
    help: 'Ejections of an upstream instance because of its failures.',
    labelNames,
    registers: [registry],
    collect() {
      this.reset();
      for (const { name, instances } of status()) {
        for (const { url, ejections } of instances) this.inc({ upstream: name, target: url }, ejections);
      }
    },
  });
  new Counter({
    name: 'grapevine_gateway_attempts_total',
    help: 'Attempts after the first: retries, hedges, and retries withheld by the retry budget.',
    labelNames: ['upstream', 'kind'] as const,
    registers: [registry],
    collect() {
      this.reset();
      for (const { name, attempts } of status()) {
        this.inc({ upstream: name, kind: 'retry' }, attempts.retries);
        this.inc({ upstream: name, kind: 'hedge' }, attempts.hedges);
        this.inc({ upstream: name, kind: 'withheld' }, attempts.withheld);
      }
    },
  });
}

/** Rate limits, read when metrics are collected. */
export function exposeLimits(registry: Registry, rates: () => readonly RateStatus[]): void {
  new Gauge({
    name: 'grapevine_gateway_tracked_callers',
    help: 'Callers that a rate limit currently counts, at most gateway.rateLimit.maxKeys.',
    aggregator: 'max',
    labelNames: ['limit'],
    registers: [registry],
    collect() {
      this.reset();
      // The rates of all API keys together are one limit.
      for (const { per, tracked } of rates()) this.inc({ limit: per }, tracked);
    },
  });
  new Counter({
    name: 'grapevine_gateway_rate_limited_total',
    help: 'Requests rejected by a rate limit, by limit.',
    labelNames: ['limit'],
    registers: [registry],
    collect() {
      this.reset();
      for (const { per, refused } of rates()) this.inc({ limit: per }, refused);
    },
  });
}

/** Rejected requests and connections, read when metrics are collected. */
export function exposeLoad(registry: Registry, load: () => LoadStatus, refusedConnections: () => number): void {
  new Counter({
    name: 'grapevine_gateway_shed_total',
    help: 'Requests rejected because of overload: too many open requests, in total or on their route, or a late event loop.',
    labelNames: ['reason'],
    registers: [registry],
    collect() {
      this.reset();
      for (const [reason, count] of Object.entries(load().shed)) this.inc({ reason }, count);
    },
  });
  new Counter({
    name: 'grapevine_gateway_connections_refused_total',
    help: 'Connections closed because of the limit for all clients or for one address.',
    registers: [registry],
    collect() {
      this.reset();
      this.inc(refusedConnections());
    },
  });
}

/** Where rates are counted, read when metrics are collected. */
export function exposeCounting(registry: Registry, source: { readonly countedIn: CountedIn }): void {
  new Gauge({
    name: 'grapevine_gateway_rates_counted_in',
    help: '1 for the place where rates are counted now: memory, redis, or insurance, which is memory while Redis is unavailable.',
    labelNames: ['place'],
    registers: [registry],
    collect() {
      for (const place of ['memory', 'redis', 'insurance'] as const) {
        this.set({ place }, source.countedIn === place ? 1 : 0);
      }
    },
  });
}

/** Sources of keys and revocations, read when metrics are collected. */
export function exposeCredentials(registry: Registry, staleSources: () => StaleSources): void {
  new Gauge({
    name: 'grapevine_gateway_credentials_stale',
    help: '1 while a source of keys or revocations is unreadable or invalid, so that its previous content still applies; else 0.',
    aggregator: 'max',
    labelNames: ['source'],
    registers: [registry],
    collect() {
      // Removes sources that are no longer configured.
      this.reset();
      for (const [source, isStale] of Object.entries(staleSources())) this.set({ source }, isStale ? 1 : 0);
    },
  });
}

/** State of the cache, read when metrics are collected. */
export function exposeCache(registry: Registry, status: () => CacheStatus): void {
  const registers = [registry];
  new Counter({
    name: 'grapevine_gateway_cache_requests_total',
    help: 'Requests on routes with a cache, by result.',
    labelNames: ['verdict'],
    registers,
    collect() {
      this.reset();
      for (const [verdict, count] of Object.entries(status().requests)) this.inc({ verdict }, count);
    },
  });
  new Counter({
    name: 'grapevine_gateway_cache_removals_total',
    help: 'Responses removed from the cache: evicted because it was full, or invalidated by writes.',
    labelNames: ['why'],
    registers,
    collect() {
      this.reset();
      const { evictions, invalidations } = status();
      this.inc({ why: 'evicted' }, evictions);
      this.inc({ why: 'invalidated' }, invalidations);
    },
  });
  new Gauge({
    name: 'grapevine_gateway_cache_entries',
    help: 'Responses in the cache.',
    registers,
    collect() {
      this.set(status().entries);
    },
  });
  new Gauge({
    name: 'grapevine_gateway_cache_bytes',
    help: 'Approximate memory of the cached responses.',
    registers,
    collect() {
      this.set(status().bytes);
    },
  });
}

const openness = { closed: 0, 'half-open': 0.5, open: 1 };
