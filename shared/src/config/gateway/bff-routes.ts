import { allRoutes, type RouteLists } from './all-routes.ts';
import { allUpstreams, type UpstreamLists } from './all-upstreams.ts';
import { builtInRoutes } from './built-in-routes.ts';
import { covers, hasParameterAt, type PathPattern, parsePattern } from './reach/path-pattern.ts';
import type { Reach } from './reach/reach.ts';

/** How the paths of each BFF's API begin. An upstream with such a name but other routes is a custom service. */
const apiPaths = { mobile: '/mobile/', web: '/web/', service: '/grapevine.v1.' };

/** Returns the names among `mobile`, `web` and `service` whose API has a route. */
export function routedBffs(gateway: RouteLists): readonly string[] {
  const routes = allRoutes(gateway);
  return Object.entries(apiPaths)
    .filter(([name, start]) => routes.some(({ upstream, path }) => upstream === name && path.startsWith(start)))
    .map(([name]) => name);
}

/** Returns a test for whether a route leads to a BFF, and has only the parameters of a built-in route. */
export function leadsToBffApi(gateway: UpstreamLists): (reach: Reach) => boolean {
  const bffs = bffNames(gateway);
  const paths = builtInRoutes.map(({ path }) => parsePattern(path));
  const isWithin = (path: PathPattern, builtIn: PathPattern): boolean =>
    covers(builtIn, path) &&
    path.segments.every((one, position) => one !== undefined || hasParameterAt(builtIn, position));
  return ({ upstream, path }) => bffs.has(upstream) && paths.some((builtIn) => isWithin(path, builtIn));
}

/**
 * Returns the upstreams that are treated as BFFs only by default, and whose routes do not look like the routes of a
 * BFF.
 */
export function assumedBffs(gateway: RouteLists & UpstreamLists): readonly string[] {
  if (gateway.bffs !== undefined) return [];
  const known = routedBffs(gateway);
  const assumed = bffNames(gateway);
  const routed = new Set(allRoutes(gateway).flatMap(({ upstream }) => upstream ?? []));
  return [...routed].filter((name) => assumed.has(name) && !known.includes(name));
}

/** Returns a warning if there are `assumedBffs`. */
export function bffWarnings(gateway: RouteLists & UpstreamLists): readonly string[] {
  const assumed = assumedBffs(gateway);
  if (assumed.length === 0) return [];
  return [
    `gateway.bffs is not set, so these upstreams get an identity with which they can call every BFF in the caller's name: ${assumed.join(', ')}. Set it to the upstreams that are BFFs.`,
  ];
}

function bffNames(gateway: UpstreamLists): ReadonlySet<string> {
  return new Set(allUpstreams(gateway).flatMap(({ nameInRoutes, isBff }) => (isBff ? [nameInRoutes] : [])));
}
