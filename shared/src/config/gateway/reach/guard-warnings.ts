import { isDeepStrictEqual } from 'node:util';
import { isSameHost } from '../../../http/host-name.ts';
import { acceptedMethods, isConfidential, type RouteLists, routesInUse } from '../all-routes.ts';
import type { UpstreamLists } from '../all-upstreams.ts';
import { allMethods } from '../methods.ts';
import type { RuleOption } from '../option-kinds.ts';
import { coversConditions } from '../route-problems.ts';
import type { GatewayRouteConfig } from '../route-schema.ts';
import { entriesOf } from './entries.ts';
import { coverBelow, type Entry } from './guards.ts';
import { commonPart, covers, formatPattern, type PathPattern, parsePattern } from './path-pattern.ts';
import type { Reach } from './reach.ts';
import { rewriteOf } from './rewrite.ts';

/** A large table compares each path thousands of times, so each path is parsed once. */
interface ParsedRoute {
  readonly route: GatewayRouteConfig;
  readonly path: PathPattern;
}

/**
 * `/shop/**` with `rewrite: /` can have every other route of its service as a guard. A warning names only a few guards.
 */
const maxNamedGuards = 3;

/** For each rule, whether the guard adds to what the route demands anyway. Equal `scopes`, for example, add nothing. */
const tightens: Record<RuleOption, (guard: GatewayRouteConfig, route: GatewayRouteConfig) => boolean> = {
  scopes: (guard, route) =>
    guard.scopes === 'authenticated'
      ? route.scopes === 'public'
      : guard.scopes !== 'public' && !isDeepStrictEqual(guard.scopes, route.scopes),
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
  responseHeaders: (guard, route) =>
    guard.responseHeaders.remove.some((name) => !route.responseHeaders.remove.includes(name)),
};

/** Returns the options by which a guard adds to the rules of a route, such as `scopes` and `rate`. */
export function addedRules(guard: GatewayRouteConfig, route: GatewayRouteConfig): readonly string[] {
  return Object.entries(tightens).flatMap(([option, adds]) => (adds(guard, route) ? [option] : []));
}

/**
 * Returns warnings that say where ordinary requests on a route must also pass the rules of other routes, as `/users/me`
 * on `/users/me/**` must pass the rules of `/users/{id}`. Guards that only other spellings meet, such as `/ADMIN`,
 * cause no warning.
 */
export function guardWarnings(gateway: RouteLists & UpstreamLists): readonly string[] {
  const routes = routesInUse(gateway);
  const parsed = routes.map((route) => ({ route, path: parsePattern(route.path) }));
  return entriesOf(routes, gateway)
    .flatMap((entry) => [warnOfGuards(entry, parsed), warnOfDeepDelete(entry)])
    .filter((warning) => warning !== undefined);
}

function warnOfGuards({ reach, rivals }: Entry, routes: readonly ParsedRoute[]): string | undefined {
  const { route, position } = reach;
  const earlier = routes.slice(0, position);
  const named = firstFew(
    rivals
      .values()
      .filter((rival) => isStricter(rival, route))
      .map((rival) => describeGuard(reach, rival, earlier))
      .filter((description) => description !== undefined),
  );
  if (named === '') return undefined;
  return `The route ${route.name} leads to what other routes protect, so their rules apply too: ${named}. To give such a path other rules, add a route for it above ${route.name}.`;
}

/**
 * A transparent route forwards WebDAV, although its operator may never have thought of that. `DELETE /projects/7` then
 * has to pass the rules of `/projects/{id}/export` too.
 */
function warnOfDeepDelete(entry: Entry): string | undefined {
  const { route, path } = entry.reach;
  if (!hasTransparentMethods(route)) return undefined;
  // A guard for `/admin/**` is left out: it affects only `DELETE /`, which no API offers.
  const below = path.isPrefix
    ? entry.rivals.filter(({ folded }) => folded.segments.length > Math.max(1, path.segments.length))
    : coverBelow(path, entry).covering;
  const guards = below.filter((other) => other.protectedMethods.has('DELETE') && isStricter(other, route));
  const named = firstFew(guards.map((guard) => guard.route.name));
  if (named === '') return undefined;
  return `The route ${route.name} is transparent, so it forwards WebDAV, which deletes whole directories. A DELETE above the paths of these routes must therefore pass their rules too: ${named}. To say whether the service has WebDAV, give ${route.name} the methods that it needs.`;
}

function hasTransparentMethods({ transparent, methods }: GatewayRouteConfig): boolean {
  return transparent && isDeepStrictEqual(methods, allMethods);
}

function isStricter(guard: Reach, route: GatewayRouteConfig): boolean {
  return guard.refuses || addedRules(guard.route, route).length > 0;
}

function hasAllHostsOf(guard: GatewayRouteConfig, route: GatewayRouteConfig): boolean {
  return coversConditions({ ...guard, headers: {} }, route);
}

function firstFew(guards: Iterable<string>): string {
  const first = new Set<string>();
  for (const guard of guards) if (first.add(guard).size > maxNamedGuards) break;
  return [...first].slice(0, maxNamedGuards).join('; ') + (first.size > maxNamedGuards ? '; and more' : '');
}

/**
 * Returns a text such as `admin guards POST /shop/admin/**`. Returns undefined if no such request comes to `entry`,
 * because `entry` has other hosts, or because the `earlier` routes get all such requests.
 */
function describeGuard(entry: Reach, rival: Reach, earlier: readonly ParsedRoute[]): string | undefined {
  const atUpstream = formatPattern(commonPart(entry.path, rival.path));
  const path = rewriteOf(entry.route)?.sourceOf(atUpstream) ?? atUpstream;
  // If either route sets `Host`, the client's host does not choose the site, so the rival's `hosts` limit nothing.
  const isBoundToHosts = rival.isBlock || (!rival.guardsAllSitesOf(entry) && ![entry, rival].some(setsHost));
  const hosts = commonHosts(entry.route.hosts, isBoundToHosts ? rival.route.hosts : undefined);
  if (hosts?.length === 0) return undefined;
  const affected = { ...entry.route, hosts, headers: { ...entry.route.headers, ...rival.route.headers } };
  // A block for `/manager/**` does not match PROPFIND, so a transparent `/**` below it gets that request. The block
  // still guards the request, which surprises nobody and needs no warning.
  const isExpected = rival.refuses || hasTransparentMethods(entry.route);
  const pattern = parsePattern(path);
  const taken = earlier
    .filter((one) => covers(one.path, pattern) && coversConditions(one.route, affected))
    .flatMap(({ route }) => [
      ...(route === rival.route && isExpected ? rival.protectedMethods : acceptedMethods(route)),
    ]);
  const methods = [...entry.methods].filter((method) => rival.protectedMethods.has(method) && !taken.includes(method));
  if (methods.length === 0) return undefined;
  const named = methods.length === entry.methods.size ? '' : `${methods.join(', ')} `;
  return `${rival.route.name} guards ${named}${path}`;
}

function setsHost({ route }: Reach): boolean {
  return route.requestHeaders.set['host'] !== undefined;
}

type Hosts = GatewayRouteConfig['hosts'];

/** Returns the hosts that both lists have: `a.test` for `*.test` and `a.test`. Undefined stands for all hosts. */
function commonHosts(first: Hosts, second: Hosts): Hosts {
  if (first === undefined || second === undefined) return first ?? second;
  const within = (hosts: readonly string[], patterns: readonly string[]): string[] =>
    hosts.filter((host) => patterns.some((pattern) => isSameHost(pattern, host)));
  return [...within(first, second), ...within(second, first)];
}
