import type { IncomingHttpHeaders } from 'node:http';
import { LRUCache } from 'lru-cache';
import { allRoutes, isOwnRoute, routesInUse } from '../config/gateway/all-routes.ts';
import type { GatewayRouteConfig } from '../config/gateway/route-schema.ts';
import type { Config, GatewayConfig } from '../config/schema.ts';
import { hostNameOf } from '../http/host-name.ts';
import { plainHeaderName } from '../http/plain-header-name.ts';
import { pathOf } from '../http/target-path.ts';
import { type CoveredReading, type Judge, judgesOf } from './judge.ts';
import { overrideOf, verdictOnBoth } from './method-override.ts';
import { ambiguousPath, checkTarget, pathSegments, rawSegments } from './request-target.ts';
import { Route } from './route.ts';
import { ownVerdict, type Verdict } from './verdict.ts';

/** The parts of a request that choose its route. */
export interface RoutedRequest {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
}

/** The verdict on a request, with its route; or the routes that match everything but its method. */
export type Match = Verdict | { readonly otherMethods: readonly Route[] };

/** The part of matching that depends only on the path. */
interface KnownPath {
  /** Routes that match the path, in order. */
  readonly routes: readonly Route[];
  /**
   * For a path that some routes refuse, such as one with an encoded slash: the routes that accept it, and the error.
   */
  readonly unusual: { readonly routes: ReadonlySet<Route>; readonly error: unknown } | undefined;
  /**
   * The readings that the upstream may give the path, for the route that has handled the last request for this path.
   */
  read: { readonly route: Route; readonly readings: readonly CoveredReading[] } | undefined;
}

/**
 * Number of cached paths. Clients repeat the same paths, and parsing a path costs as much as three other steps of a
 * request.
 */
const maxKnownPaths = 1_000;
/** Longer targets are not cached, which limits the memory. */
const knownTargetLength = 512;

/** The parts of the gateway's configuration on which its routes depend. */
export type RouteTableConfig = Pick<
  GatewayConfig,
  'standalone' | 'routes' | 'extraRoutes' | 'upstreams' | 'cells' | 'bffs'
>;

/** Whether the routes with `developmentOnly` are in use. */
export function isDevelopment({ bffWeb }: Config): boolean {
  return bffWeb.mode === 'development';
}

/** The routes, in the order in which they are matched. */
export class RouteTable {
  readonly routes: readonly Route[];
  /** The headers in which any route describes the caller or takes API keys. */
  readonly callerHeaders: ReadonlySet<string>;
  /** The judges of the routes that have an upstream. */
  readonly judges: ReadonlyMap<Route, Judge>;
  readonly #hasHosts: boolean;
  readonly #known = new LRUCache<string, KnownPath>({ max: maxKnownPaths });

  constructor(config: RouteTableConfig, options: { readonly development: boolean }) {
    const routes = allRoutes(config);
    const callerHeaders = routes.flatMap(callerHeadersOf).map(plainHeaderName);
    this.callerHeaders = new Set(callerHeaders);
    this.routes = routesInUse(config)
      .filter(({ developmentOnly }) => options.development || !developmentOnly)
      .map((route) => new Route(route, { isExtra: isOwnRoute(config, route), callerHeaders }));
    this.#hasHosts = routes.some(({ hosts }) => hosts !== undefined);
    this.judges = judgesOf(this.routes, config);
  }

  /**
   * Finds the first route that matches the path, host, headers and method of a request, and all rules that apply. If a
   * block guards the request, that block is the verdict's route. Throws `BAD_REQUEST` for an ambiguous target, and the
   * errors of `Judge.verdictOn`. A method override adds the rules of its method, or is refused with `BAD_REQUEST`.
   */
  find(request: RoutedRequest): Match {
    const match = this.findWithoutOverride(request);
    const { url, headers, method } = request;
    const override = overrideOf(method, headers, 'route' in match ? match.route : undefined);
    if (override === undefined || !('route' in match)) return match;
    // A redirect or a fixed response runs no operation.
    if (match.route.upstream === undefined) return match;
    const meant = { url, headers, method: override.method };
    return verdictOnBoth(override, url, match, {
      byTable: () => {
        const direct = this.findWithoutOverride(meant);
        return 'route' in direct ? direct : undefined;
      },
      onRouteOfPost: () => this.#verdictOn(meant, match.route, this.#pathOf(url)),
    });
  }

  /** The same as `find`, but by the request's own method alone. Never forward a request on this verdict. */
  findWithoutOverride(request: RoutedRequest): Match {
    const { url, headers, method } = request;
    const known = this.#pathOf(url);
    const { routes, unusual } = known;
    const host = this.#hostOf(headers);
    const otherMethods: Route[] = [];
    for (const route of routes) {
      if (!route.matchesHost(host) || !route.matchesHeaders(headers)) continue;
      if (route.methods.has(method)) {
        if (unusual?.routes.has(route) === false) throw unusual.error;
        return this.#verdictOn(request, route, known);
      }
      otherMethods.push(route);
    }
    if (unusual !== undefined && !otherMethods.some((route) => unusual.routes.has(route))) throw unusual.error;
    return { otherMethods };
  }

  /** Returns the methods of all routes that match everything but the request's method. */
  methodsFor({ url, headers }: RoutedRequest): ReadonlySet<string> {
    const host = this.#hostOf(headers);
    const routes = this.#pathOf(url).routes.filter((route) => route.matchesHost(host) && route.matchesHeaders(headers));
    return new Set(routes.flatMap((route) => [...route.methods]));
  }

  /**
   * Returns a target that a client with these headers can request to reach `target` of `upstream`; undefined if there
   * is no such target.
   */
  sourceOf(upstream: Route['upstream'], target: string, headers: IncomingHttpHeaders): string | undefined {
    const host = this.#hostOf(headers);
    const routes = this.routes.filter((route) => route.upstream === upstream && route.matchesHost(host));
    if (routes.some((route) => route.rewrite === undefined && route.matchesTarget(target))) return target;
    for (const route of routes) {
      const source = route.rewrite?.sourceOf(target);
      if (source !== undefined && route.matchesTarget(source)) return source;
    }
    return undefined;
  }

  #hostOf({ host }: IncomingHttpHeaders): string | undefined {
    return this.#hasHosts ? hostNameOf(host) : undefined;
  }

  #verdictOn(request: RoutedRequest, route: Route, known: KnownPath): Verdict {
    const judge = this.judges.get(route);
    if (judge === undefined) return ownVerdict(route, request.method);
    if (known.read?.route !== route) known.read = { route, readings: judge.read(pathOf(request.url)) };
    return judge.verdictOn(request, known.read.readings);
  }

  #pathOf(target: string): KnownPath {
    const path = pathOf(target);
    const known = this.#known.get(path);
    if (known !== undefined) {
      // The path is cached, but the query has not been checked.
      if (path !== target) checkTarget(target);
      return known;
    }
    const fresh = this.#matchPath(target);
    if (target.length <= knownTargetLength) this.#known.set(path, fresh);
    return fresh;
  }

  #matchPath(target: string): KnownPath {
    let segments: readonly string[];
    let error: unknown;
    try {
      segments = pathSegments(target);
    } catch (refusal) {
      if (!this.routes.some(({ config }) => config.rawPaths)) throw refusal;
      [segments, error] = [rawSegments(target), refusal];
    }
    const routes = this.routes.filter((route) => route.matchesPath(segments));
    const hasSlashes = segments.some((segment) => segment.includes('/'));
    if (error === undefined && !hasSlashes) return { routes, unusual: undefined, read: undefined };
    const accepts = (route: Route): boolean =>
      route.config.rawPaths ? rawSegments(target).length > 0 : error === undefined && route.allowsSlashes(segments);
    const unusual = { routes: new Set(routes.filter(accepts)), error: error ?? misplacedSlash() };
    return { routes, unusual, read: undefined };
  }
}

function callerHeadersOf({ claimHeaders, apiKeyHeader, forwardAuth }: GatewayRouteConfig): readonly string[] {
  return Object.keys(claimHeaders).concat(apiKeyHeader ?? [], forwardAuth?.copyHeaders ?? []);
}

function misplacedSlash(): Error {
  return ambiguousPath('an encoded slash outside a name');
}
