import { isDeepStrictEqual } from 'node:util';
import { acceptedMethods, allRoutes, isConfidential, isLeftOut, type RouteLists, refuses } from '../all-routes.ts';
import { type UpstreamLists, upstreamNames } from '../all-upstreams.ts';
import { allMethods } from '../methods.ts';
import type { RuleOption } from '../option-kinds.ts';
import { coversConditions, coversPath } from '../route-problems.ts';
import type { GatewayRouteConfig } from '../route-schema.ts';
import { entriesOf } from './entries.ts';
import { coverBelow, type Entry } from './guards.ts';
import { commonPart, formatPattern } from './path-pattern.ts';
import type { Reach } from './reach.ts';
import { rewriteOf } from './rewrite.ts';

/** A second prefix for a whole service has a guard for each of its routes. A few of them explain the matter. */
const maxNamedGuards = 3;

/** For each rule, whether a guard can make it stricter than the route that forwards has it. */
const tightens: Record<RuleOption, (guard: GatewayRouteConfig, route: GatewayRouteConfig) => boolean> = {
  scopes: (guard, route) => guard.scopes !== 'public' && !isDeepStrictEqual(guard.scopes, route.scopes),
  forwardAuth: (guard, route) =>
    guard.forwardAuth !== undefined &&
    !(isDeepStrictEqual(guard.forwardAuth, route.forwardAuth) && hasAllHostsOf(guard, route)),
  apiKeyHeader: () => false,
  pages: (guard, route) => route.pages && !guard.pages && (guard.scopes !== 'public' || guard.optionalToken),
  ipAccess: (guard, route) => guard.ipAccess !== undefined && !isDeepStrictEqual(guard.ipAccess, route.ipAccess),
  cors: (guard, route) =>
    (isConfidential(guard) || guard.cors !== undefined) && !isDeepStrictEqual(guard.cors, route.cors),
  rate: (guard) => guard.rate !== undefined,
  maxInFlight: (guard, route) => (guard.maxInFlight ?? Infinity) < (route.maxInFlight ?? Infinity),
  maxBodyBytes: (guard, route) => (guard.maxBodyBytes ?? Infinity) < (route.maxBodyBytes ?? Infinity),
  cache: (guard, route) => route.cache && !guard.cache && isConfidential(guard),
  requestHeaders: ({ requestHeaders: rules }, route) =>
    Object.keys(rules.set).length + rules.remove.length > 0 && !isDeepStrictEqual(rules, route.requestHeaders),
  answerHeaders: (guard, route) =>
    guard.answerHeaders.remove.some((name) => !route.answerHeaders.remove.includes(name)),
};

/** Says where the plain requests on a route must also pass the rules of other routes. */
export function guardWarnings(gateway: RouteLists & UpstreamLists): readonly string[] {
  const upstreams = upstreamNames(gateway);
  const routes = allRoutes(gateway).filter((route) => !isLeftOut(route, upstreams));
  return entriesOf(routes, gateway)
    .flatMap((entry) => [warnOfGuards(entry, routes), warnOfDeepDelete(entry)])
    .filter((warning) => warning !== undefined);
}

function warnOfGuards({ reach, rivals }: Entry, routes: readonly GatewayRouteConfig[]): string | undefined {
  const { route, position } = reach;
  const earlier = routes.slice(0, position);
  const named = firstFew(
    rivals
      .values()
      .filter((rival) => isStricter(rival.route, route))
      .map((rival) => describeGuard(reach, rival, earlier))
      .filter((description) => description !== undefined),
  );
  if (named === '') return undefined;
  return `The route ${route.name} leads to what other routes protect, so their rules apply too: ${named}. To give such a path other rules, add a route for it above ${route.name}.`;
}

/** A transparent route forwards the methods of WebDAV although its operator has named none of them. */
function warnOfDeepDelete(entry: Entry): string | undefined {
  const { route, path } = entry.reach;
  if (!route.transparent || !isDeepStrictEqual(route.methods, allMethods)) return undefined;
  // Only `/` lies above a path with one segment, and APIs do not delete that.
  const below = path.isPrefix
    ? entry.rivals.filter(({ folded }) => folded.segments.length > Math.max(1, path.segments.length))
    : coverBelow(path, entry).covering;
  const guards = below.filter((other) => other.protectedMethods.has('DELETE') && isStricter(other.route, route));
  const named = firstFew(guards.map((guard) => guard.route.name));
  if (named === '') return undefined;
  return `The route ${route.name} is transparent, so it forwards WebDAV, which deletes whole folders. A DELETE above the paths of these routes must therefore pass their rules too: ${named}. To say whether the service has WebDAV, give ${route.name} the methods that it needs.`;
}

function isStricter(guard: GatewayRouteConfig, route: GatewayRouteConfig): boolean {
  return refuses(guard) || Object.values(tightens).some((rule) => rule(guard, route));
}

function hasAllHostsOf(guard: GatewayRouteConfig, route: GatewayRouteConfig): boolean {
  return coversConditions({ ...guard, headers: {} }, route);
}

function firstFew(guards: Iterable<string>): string {
  const first = new Set<string>();
  for (const guard of guards) if (first.add(guard).size > maxNamedGuards) break;
  return [...first].slice(0, maxNamedGuards).join('; ') + (first.size > maxNamedGuards ? '; and more' : '');
}

/** Returns undefined if the `earlier` routes get all requests that `rival` would guard. */
function describeGuard(entry: Reach, rival: Reach, earlier: readonly GatewayRouteConfig[]): string | undefined {
  const atUpstream = formatPattern(commonPart(entry.path, rival.path));
  const path = rewriteOf(entry.route)?.sourceOf(atUpstream) ?? atUpstream;
  const isBoundToHosts = rival.isBlock || !rival.guardsAllSitesOf(entry);
  const affected = {
    ...entry.route,
    hosts: (isBoundToHosts ? rival.route.hosts : undefined) ?? entry.route.hosts,
    headers: { ...entry.route.headers, ...rival.route.headers },
  };
  const taken = earlier
    .filter((route) => coversConditions(route, affected) && coversPath(route.path, path))
    .flatMap((route) => [...acceptedMethods(route)]);
  const methods = [...entry.methods].filter((method) => rival.protectedMethods.has(method) && !taken.includes(method));
  if (methods.length === 0) return undefined;
  const named = methods.length === entry.methods.size ? '' : `${methods.join(', ')} `;
  return `${rival.route.name} guards ${named}${path}`;
}
