import { isConfidential, type RouteLists, refuses } from '../all-routes.ts';
import type { UpstreamLists } from '../all-upstreams.ts';
import { leadsToBffApi } from '../bff-routes.ts';
import type { GatewayRouteConfig } from '../route-schema.ts';
import { blockedAround, blockedBeside, blockedBy } from './blocks.ts';
import { type Entry, rivalsOf } from './guards.ts';
import { type PlacedRoute, Reach } from './reach.ts';
import { upstreamPattern } from './rewrite.ts';

/**
 * Returns an entry for each route that has an upstream, with the reaches that may guard its requests. These reaches
 * come from the routes to the same upstream, from protected routes that have lost their upstream, and from blocks.
 * `routes` are in the order in which they are matched.
 */
export function entriesOf(
  routes: readonly GatewayRouteConfig[],
  gateway: RouteLists & UpstreamLists,
): readonly Entry[] {
  const placed = routes.map((route, position) => ({ route, position }));
  const forwarding = placed.flatMap((one) =>
    one.route.upstream === undefined ? [] : reachOf(one, one.route.upstream),
  );
  const upstreams = [...new Set(forwarding.map(({ upstream }) => upstream))];
  const assumed = placed
    .filter(({ route }) => mayReplaceUpstream(route))
    .flatMap((one) => upstreams.map((upstream) => reachOf(one, upstream)));
  const blocks = placed.filter(({ route }) => route.upstream === undefined && refuses(route));
  const ways = [...forwarding, ...assumed];
  const blocked = blocks.flatMap((block) => blockedBy(block, ways));
  const guarding = [...forwarding, ...assumed.filter(({ route }) => isConfidential(route)), ...blocked];
  const byUpstream = Map.groupBy(guarding, ({ upstream }) => upstream);
  const leadsToApi = leadsToBffApi(gateway);
  const isExtra = ({ route }: Reach): boolean => gateway.extraRoutes.includes(route);
  return forwarding.map((reach) => {
    const isBffApi = leadsToApi(reach);
    const nearby = blocks.flatMap((block) => blockedAround(block, reach) ?? blockedBeside(block, reach) ?? []);
    const candidates = [...(byUpstream.get(reach.upstream) ?? []), ...nearby];
    // No extra route closes a built-in API by accident: a block for `/{tenant}/graphql` leaves `/web/graphql` open.
    const isBuiltInApi = isBffApi && !isExtra(reach);
    const all = isBuiltInApi ? candidates.filter((other) => !isExtra(other) || pointsToUpstream(other)) : candidates;
    return { reach, isBffApi, all, rivals: rivalsOf(reach, all) };
  });
}

function reachOf(placed: PlacedRoute, upstream: string): Reach {
  return new Reach(placed, upstream, upstreamPattern(placed.route, placed.route.path));
}

/**
 * Whether a fixed response may have replaced the route's upstream, as in `{scopes: admin, respond: {status: 503}}`.
 * That is likely if the route is protected, or responds with a 5xx. The route no longer says which upstream it had, so
 * all upstreams are assumed.
 */
function mayReplaceUpstream(route: GatewayRouteConfig): boolean {
  const { upstream, respond } = route;
  return upstream === undefined && respond !== undefined && (isConfidential(route) || respond.status >= 500);
}

/**
 * Whether the reach's route says that the route is meant for this upstream, as `upstream: web` or `rewrite:
 * /web/graphql` do.
 */
function pointsToUpstream({ isBlock, route }: Reach): boolean {
  return !isBlock && (route.upstream !== undefined || route.rewrite !== undefined);
}
