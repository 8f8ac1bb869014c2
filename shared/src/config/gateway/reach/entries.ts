import { refuses } from '../all-routes.ts';
import type { GatewayRouteConfig } from '../route-schema.ts';
import { blockedAround, blockedBy } from './blocks.ts';
import { type Entry, rivalsOf } from './guards.ts';
import { Reach } from './reach.ts';
import { upstreamPattern } from './rewrite.ts';

/** Translates routes, in the order in which they are matched, into an entry for each one that has an upstream. */
export function entriesOf(routes: readonly GatewayRouteConfig[]): readonly Entry[] {
  const forwarding = routes.flatMap((route, position) =>
    route.upstream === undefined ? [] : new Reach(route, position, route.upstream, upstreamPattern(route, route.path)),
  );
  const blocks = routes.flatMap((route, position) => (refuses(route) ? { route, position } : []));
  const blocked = blocks.flatMap((block) => blockedBy(block, forwarding));
  const byUpstream = Map.groupBy([...forwarding, ...blocked], ({ upstream }) => upstream);
  return forwarding.map((reach) => {
    const around = blocks.flatMap((block) => blockedAround(block, reach) ?? []);
    const all = [...(byUpstream.get(reach.upstream) ?? []), ...around];
    return { reach, all, rivals: rivalsOf(reach, all) };
  });
}
