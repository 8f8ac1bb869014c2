import { isDeepStrictEqual } from 'node:util';
import { type UpstreamLists, upstreamNames } from './all-upstreams.ts';
import { builtInRoutes, startRouteName } from './built-in-routes.ts';
import { type GatewayRouteConfig, routeList } from './route-schema.ts';

/** The two lists of routes in the gateway's configuration. */
export interface RouteLists {
  readonly standalone?: boolean;
  readonly routes: readonly GatewayRouteConfig[];
  readonly extraRoutes: readonly GatewayRouteConfig[];
}

/**
 * Returns the routes in the order in which they are matched. Extra routes come last, so that a catch-all hides no API.
 * Only the redirect from `/` to the console comes after the extra routes.
 */
export function allRoutes({ routes, extraRoutes }: RouteLists): readonly GatewayRouteConfig[] {
  if (extraRoutes.length === 0) return routes;
  const givesWay = ({ name, redirect }: GatewayRouteConfig): boolean =>
    name === startRouteName && redirect !== undefined;
  return [...routes.filter((route) => !givesWay(route)), ...extraRoutes, ...routes.filter(givesWay)];
}

/** Whether a route is optional, and its upstream is not among `upstreams`. */
export function isLeftOut({ optional, upstream }: GatewayRouteConfig, upstreams: readonly string[]): boolean {
  return optional && upstream !== undefined && !upstreams.includes(upstream);
}

/** Returns `allRoutes` without the routes that are left out. */
export function routesInUse(gateway: RouteLists & UpstreamLists): readonly GatewayRouteConfig[] {
  const upstreams = upstreamNames(gateway);
  return allRoutes(gateway).filter((route) => !isLeftOut(route, upstreams));
}

/** Whether a route leads to the operator's own services. */
export function isOwnRoute({ standalone, extraRoutes }: RouteLists, route: GatewayRouteConfig): boolean {
  return standalone === true || extraRoutes.includes(route);
}

/** Returns the configured methods, and HEAD if there is GET (RFC 9110 section 9.3.2). */
export function acceptedMethods({ methods }: GatewayRouteConfig): ReadonlySet<string> {
  return new Set(methods.flatMap((method) => (method === 'GET' ? ['GET', 'HEAD'] : [method])));
}

/** Whether not every caller may read what a route serves. Only then do caches and pages of other sites matter. */
export function isConfidential({ scopes, ipAccess, forwardAuth }: GatewayRouteConfig): boolean {
  return scopes !== 'public' || ipAccess !== undefined || forwardAuth !== undefined;
}

/**
 * Whether a route responds with an error, such as 403 or 503. The requests that this route guards get that response
 * too.
 */
export function refuses({ respond }: GatewayRouteConfig): boolean {
  return respond !== undefined && respond.status >= 400;
}

/** Whether a route responds with 404 or 410, which say only that the gateway has no such path. */
export function saysAbsent({ respond }: GatewayRouteConfig): boolean {
  return respond?.status === 404 || respond?.status === 410;
}

export function replacesBuiltInRoutes({ routes }: RouteLists): boolean {
  return !isDeepStrictEqual(routes, routeList.parse(builtInRoutes));
}
