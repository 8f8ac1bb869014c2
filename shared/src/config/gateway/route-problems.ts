import { isDeepStrictEqual } from 'node:util';
import { isSameHost } from '../../http/host-name.ts';
import { acceptedMethods, allRoutes, isLeftOut, isOwnRoute, type RouteLists } from './all-routes.ts';
import { type UpstreamLists, upstreamNames, upstreamsOf } from './all-upstreams.ts';
import { placeholder } from './compose-schema.ts';
import { covers, parsePattern } from './reach/path-pattern.ts';
import type { GatewayRouteConfig } from './route-schema.ts';

/** A problem with its path in the gateway's configuration. */
export interface OptionProblem {
  readonly path: PropertyKey[];
  readonly message: string;
}

/** Returns the conflicts among routes, and between routes and upstreams. */
export function* routeProblems(
  config: RouteLists & UpstreamLists,
  upstreams: readonly string[],
): Generator<OptionProblem> {
  const names = new Map<string, keyof RouteLists>();
  for (const list of ['routes', 'extraRoutes'] as const) {
    for (const [index, route] of config[list].entries()) {
      const { name, upstream, optional } = route;
      for (const { path, message } of [...compositionProblems(route, config), ...forwardAuthProblems(route, config)])
        yield { path: [list, index, ...path], message };
      const takenIn = names.get(name);
      if (takenIn !== undefined) {
        const message =
          takenIn === list
            ? `two routes are called ${name}`
            : `a built-in route is called ${name}; choose another name`;
        yield { path: [list, index, 'name'], message };
      }
      names.set(name, list);
      if (upstream !== undefined && !optional && !upstreams.includes(upstream)) {
        const known = upstreams.join(', ');
        yield {
          path: [list, index, 'upstream'],
          message: `there is no upstream ${upstream}; expected one of ${known}`,
        };
      }
    }
  }
  yield* hiddenRoutes(config, upstreams);
}

/**
 * Options that say how requests are forwarded. A composed route has no use for them: each part is forwarded with the
 * options of the part's route.
 */
function forwardingOptions(route: GatewayRouteConfig): readonly string[] {
  const { cache, webSockets, longPoll, longPollWord, rewrite, timeoutMs, hedgeAfterMs } = route;
  const { set, remove } = route.requestHeaders;
  const isSet = {
    ...{ cache, webSockets, longPoll, longPollWord, rewrite, timeoutMs, hedgeAfterMs },
    requestHeaders: Object.keys(set).length + remove.length,
    keepHeaders: route.keepHeaders.length,
    claimHeaders: Object.keys(route.claimHeaders).length,
  };
  return Object.entries(isSet).flatMap(([option, value]) => (value ? [option] : []));
}

/** Returns the problems of a composed route, with their paths within that route. */
function* compositionProblems(route: GatewayRouteConfig, config: RouteLists): Generator<OptionProblem> {
  if (route.compose === undefined) return;
  for (const option of forwardingOptions(route)) {
    yield { path: [option], message: 'has no effect on a composed route; set it on the routes of the parts' };
  }
  for (const [name, part] of Object.entries(route.compose)) {
    const path = ['compose', name, 'path'];
    for (const [written] of part.path.matchAll(placeholder)) {
      if (written.startsWith('{query.') || route.path.includes(written)) continue;
      yield { path, message: `${route.path} has no ${written}; a parameter of the query is written {query.name}` };
    }
    const [partPath = ''] = part.path.split('?');
    const matching = allRoutes(config).filter((one) => one.methods.includes('GET') && coversPath(one.path, partPath));
    const target = matching.find((one) => one.upstream !== undefined || coversConditions(one, route)) ?? matching[0];
    if (target?.upstream !== undefined) continue;
    const found = target === undefined ? 'no route has this path' : `the route ${target.name} has no upstream`;
    yield { path, message: `${found}; expected the path of a route that forwards GET` };
  }
}

/** A caller without a token chooses its cell, so the service that admits the caller must not belong to a cell. */
function* forwardAuthProblems(route: GatewayRouteConfig, config: UpstreamLists): Generator<OptionProblem> {
  if (route.forwardAuth === undefined || isLeftOut(route, upstreamNames(config))) return;
  const { upstream } = route.forwardAuth;
  const shared = [...upstreamsOf(config, undefined).keys()];
  if (shared.includes(upstream)) return;
  const message = `there is no upstream ${upstream} under gateway.upstreams; expected one of ${shared.join(', ')}`;
  yield { path: ['forwardAuth', 'upstream'], message };
}

/** Reports custom routes that no request can reach. Their scopes would seem to protect a path, but would not. */
function* hiddenRoutes(config: RouteLists, upstreams: readonly string[]): Generator<OptionProblem> {
  const all = allRoutes(config);
  for (const route of all.filter((one) => isOwnRoute(config, one))) {
    const list = config.extraRoutes.includes(route) ? 'extraRoutes' : 'routes';
    const hiding = all.slice(0, all.indexOf(route)).find((one) => !isLeftOut(one, upstreams) && hides(one, route));
    if (hiding === undefined) continue;
    const advice = isOwnRoute(config, hiding) ? `move ${route.name} above it` : 'choose another path';
    const message = `the route ${hiding.name} (${hiding.path}) comes first and gets all these requests; ${advice}`;
    yield { path: [list, config[list].indexOf(route), 'path'], message };
  }
}

/** Whether `first` matches every request that `second` matches. */
function hides(first: GatewayRouteConfig, second: GatewayRouteConfig): boolean {
  return (
    coversPath(first.path, second.path) &&
    coversConditions(first, second) &&
    acceptedMethods(second).isSubsetOf(acceptedMethods(first))
  );
}

/** Whether `first` applies to all hosts and headers to which `second` applies, in every mode. */
export function coversConditions(
  { hosts, headers, developmentOnly }: GatewayRouteConfig,
  second: GatewayRouteConfig,
): boolean {
  const hasHosts =
    hosts === undefined || second.hosts?.every((host) => hosts.some((pattern) => isSameHost(pattern, host))) === true;
  const hasHeaders = Object.entries(headers).every(([name, one]) => isDeepStrictEqual(one, second.headers[name]));
  return !developmentOnly && hasHosts && hasHeaders;
}

/** Whether the pattern `first` matches every path that `second` stands for. */
export function coversPath(first: string, second: string): boolean {
  return covers(parsePattern(first), parsePattern(second));
}
