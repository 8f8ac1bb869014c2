import { type RouteLists, refuses } from '../all-routes.ts';
import type { UpstreamLists } from '../all-upstreams.ts';
import { leadsToBffApi } from '../bff-routes.ts';
import type { GatewayRouteConfig } from '../route-schema.ts';
import { blockedAround, blockedBeside, blockedBy } from './blocks.ts';
import { type Entry, rivalsOf } from './guards.ts';
import { Reach } from './reach.ts';
import { upstreamPattern } from './rewrite.ts';

/** Translates routes, in the order in which they are matched, into an entry for each one that has an upstream. */
export function entriesOf(
  routes: readonly GatewayRouteConfig[],
  gateway: RouteLists & UpstreamLists,
): readonly Entry[] {
  const forwarding = routes.flatMap((route, position) =>
    route.upstream === undefined ? [] : new Reach(route, position, route.upstream, upstreamPattern(route, route.path)),
  );
  const blocks = routes.flatMap((route, position) => (refuses(route) ? { route, position } : []));
  const blocked = blocks.flatMap((block) => blockedBy(block, forwarding));
  const byUpstream = Map.groupBy([...forwarding, ...blocked], ({ upstream }) => upstream);
  const leadsToApi = leadsToBffApi(gateway);
  const isExtra = ({ route }: Reach): boolean => gateway.extraRoutes.includes(route);
  return forwarding.map((reach) => {
    const isBffApi = leadsToApi(reach);
    const nearby = blocks.flatMap((block) => blockedAround(block, reach) ?? blockedBeside(block, reach) ?? []);
    // Extra routes hide no API, and their blocks close none.
    const counts = (other: Reach): boolean => !(isBffApi && !isExtra(reach) && isExtra(other) && refuses(other.route));
    const all = [...(byUpstream.get(reach.upstream) ?? []), ...nearby].filter(counts);
    return { reach, isBffApi, all, rivals: rivalsOf(reach, all) };
  });
}
