import { allRoutes } from '@grapevine/shared/config/all-routes.ts';
import { upstreamNames } from '@grapevine/shared/config/all-upstreams.ts';
import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { LRUCache } from 'lru-cache';
import type { EdgeRequest } from '../request-context.ts';
import { ambiguousPath, checkTarget, pathOf, pathSegments } from './request-target.ts';
import { Route } from './route.ts';

/** The route of a request, or the routes that match everything but its method. */
export type Match = { readonly route: Route } | { readonly otherMethods: readonly Route[] };

/** The part of matching that depends only on the path. */
interface KnownPath {
  /** Routes that match the path, in order. */
  readonly routes: readonly Route[];
  /** Those of `routes` that accept the path's encoded slashes; undefined when it has none. */
  readonly slashRoutes: ReadonlySet<Route> | undefined;
}

/** Number of cached paths. Clients repeat the same ones, and parsing one costs as much as three other steps. */
const maxKnownPaths = 1_000;
/** Longer targets are not cached, which limits the memory. */
const knownTargetLength = 512;

/** The parts of the gateway's configuration on which its routes depend. */
export type RouteTableConfig = Pick<GatewayConfig, 'routes' | 'extraRoutes' | 'upstreams' | 'cells' | 'bffs'>;

/** The routes, in the order in which they are matched. */
export class RouteTable {
  readonly routes: readonly Route[];
  readonly #known = new LRUCache<string, KnownPath>({ max: maxKnownPaths });

  constructor(config: RouteTableConfig, options: { readonly development: boolean }) {
    const routes = allRoutes(config);
    const claimHeaderNames = routes.flatMap(({ claimHeaders }) => Object.keys(claimHeaders));
    const upstreams = upstreamNames(config);
    this.routes = routes
      .filter(({ developmentOnly }) => options.development || !developmentOnly)
      .filter(({ optional, upstream = '' }) => !optional || upstreams.includes(upstream))
      .map((route) => new Route(route, { isExtra: config.extraRoutes.includes(route), claimHeaderNames }));
  }

  /**
   * Returns the first route that matches the path, host, headers and method of a request. Throws `BAD_REQUEST` for an
   * ambiguous target.
   */
  find({ url, headers, method }: EdgeRequest): Match {
    const { routes, slashRoutes } = this.#pathOf(url);
    const otherMethods: Route[] = [];
    for (const route of routes) {
      if (!route.matchesHostAndHeaders(headers.host, headers)) continue;
      if (route.allows(method)) {
        if (slashRoutes?.has(route) === false) throw misplacedSlash();
        return { route };
      }
      otherMethods.push(route);
    }
    if (slashRoutes !== undefined && !otherMethods.some((route) => slashRoutes.has(route))) throw misplacedSlash();
    return { otherMethods };
  }

  /** Returns the methods of all routes that match everything but the request's method. */
  methodsFor({ url, headers }: EdgeRequest): ReadonlySet<string> {
    const routes = this.#pathOf(url).routes.filter((route) => route.matchesHostAndHeaders(headers.host, headers));
    return new Set(routes.flatMap((route) => [...route.methods]));
  }

  #pathOf(target: string): KnownPath {
    const path = pathOf(target);
    const known = this.#known.get(path);
    if (known !== undefined) {
      // The path is cached, but the query has not been checked.
      if (path !== target) checkTarget(target);
      return known;
    }
    const segments = pathSegments(target);
    const routes = this.routes.filter((route) => route.matchesPath(segments));
    const hasSlashes = segments.some((segment) => segment.includes('/'));
    const slashRoutes = hasSlashes ? new Set(routes.filter((route) => route.allowsSlashes(segments))) : undefined;
    const fresh = { routes, slashRoutes };
    if (target.length <= knownTargetLength) this.#known.set(path, fresh);
    return fresh;
  }
}

function misplacedSlash(): Error {
  return ambiguousPath('an encoded slash outside a name');
}
