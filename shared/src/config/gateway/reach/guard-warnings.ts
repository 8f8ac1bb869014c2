import { isDeepStrictEqual } from 'node:util';
import { acceptedMethods, allRoutes, isLeftOut, type RouteLists, refuses } from '../all-routes.ts';
import { type UpstreamLists, upstreamNames } from '../all-upstreams.ts';
import { ruleOptions } from '../option-kinds.ts';
import { coversConditions } from '../route-problems.ts';
import { type GatewayRouteConfig, routeList } from '../route-schema.ts';
import { allReaches } from './all-reaches.ts';
import { rivalsOf } from './guards.ts';
import { commonPart, covers, formatPattern, parsePattern } from './path-pattern.ts';
import type { Reach } from './reach.ts';
import { rewriteOf } from './rewrite.ts';

/** A second prefix for a whole service has a guard for each of its routes. A few of them explain the matter. */
const maxNamedGuards = 3;

const [withoutRules] = routeList.parse([{ name: 'open', path: '/**', upstream: 'any', scopes: 'public' }]);

/** Says where the plain requests on a route must also pass the rules of other routes. */
export function guardWarnings(gateway: RouteLists & UpstreamLists): readonly string[] {
  const upstreams = upstreamNames(gateway);
  const routes = allRoutes(gateway).filter((route) => !isLeftOut(route, upstreams));
  const reaches = allReaches(routes);
  return reaches.flatMap((entry) => {
    if (refuses(entry.route)) return [];
    const neighbours = reaches.filter(({ upstream }) => upstream === entry.upstream);
    const earlier = routes.slice(0, routes.indexOf(entry.route));
    const guarded = rivalsOf(entry, neighbours)
      .filter((rival) => addsRules(rival.route, entry.route))
      .flatMap((rival) => describeGuard(entry, rival, earlier) ?? []);
    if (guarded.length === 0) return [];
    const more = guarded.length > maxNamedGuards ? `; and ${guarded.length - maxNamedGuards} more` : '';
    return `The route ${entry.route.name} leads to what other routes protect, so their rules apply too: ${guarded.slice(0, maxNamedGuards).join('; ')}${more}. To give such a path other rules, add a route for it above ${entry.route.name}.`;
  });
}

function addsRules(guard: GatewayRouteConfig, entry: GatewayRouteConfig): boolean {
  if (refuses(guard)) return true;
  return ruleOptions.some((option) =>
    [withoutRules, entry].every((other) => !isDeepStrictEqual(guard[option], other?.[option])),
  );
}

/** Returns undefined if the `earlier` routes get all requests that `rival` would guard. */
function describeGuard(entry: Reach, rival: Reach, earlier: readonly GatewayRouteConfig[]): string | undefined {
  const atUpstream = formatPattern(commonPart(entry.path, rival.path));
  const path = rewriteOf(entry.route)?.reverse(atUpstream) ?? atUpstream;
  const pattern = parsePattern(path);
  // A guard that keeps `Host`, or blocks, applies only to its own hosts.
  const isBoundToHosts = rival.route.keepHeaders.includes('host') || refuses(rival.route);
  const affected = {
    ...entry.route,
    hosts: (isBoundToHosts ? rival.route.hosts : undefined) ?? entry.route.hosts,
    headers: { ...entry.route.headers, ...rival.route.headers },
  };
  const taken = earlier
    .filter((route) => covers(parsePattern(route.path), pattern) && coversConditions(route, affected))
    .flatMap((route) => [...acceptedMethods(route)]);
  const methods = [...entry.methods].filter((method) => rival.protectedMethods.has(method) && !taken.includes(method));
  if (methods.length === 0) return undefined;
  const named = methods.length === entry.methods.size ? '' : `${methods.join(', ')} `;
  return `${rival.route.name} guards ${named}${path}`;
}
