import { refuses } from '../all-routes.ts';
import type { GatewayRouteConfig } from '../route-schema.ts';
import {
  commonPart,
  covers,
  fold,
  formatPattern,
  overlaps,
  type PathPattern,
  parsePattern,
  withAllBelow,
} from './path-pattern.ts';
import { Reach } from './reach.ts';
import { rewriteOf } from './rewrite.ts';

/** A route with an upstream. */
interface Way {
  readonly route: GatewayRouteConfig;
  readonly position: number;
  readonly upstream: string;
  /** As clients write it, in all its spellings. */
  readonly folded: PathPattern;
}

/** Translates routes, in the order in which they are matched, into the resources that they lead to or block. */
export function allReaches(routes: readonly GatewayRouteConfig[]): readonly Reach[] {
  const ways = routes.flatMap((route, position): Way[] => {
    const { upstream, path } = route;
    return upstream === undefined ? [] : [{ route, position, upstream, folded: fold(parsePattern(path)) }];
  });
  return [
    ...ways.map(({ route, position, upstream }) => new Reach(route, position, upstream, atUpstream(route, route.path))),
    ...routes.flatMap((route, position) => (refuses(route) ? blockedBy(route, position, ways) : [])),
  ];
}

/**
 * A block has no upstream. It protects what other routes would make of its path, and if none would forward that, the
 * same path of every upstream.
 */
function blockedBy(block: GatewayRouteConfig, position: number, ways: readonly Way[]): Reach[] {
  const path = parsePattern(block.path);
  const folded = fold(path);
  const isForwarded = ways.some((way) => overlaps(way.folded, folded));
  const reaches = new Map<string, Reach>();
  const add = (upstream: string, blocked: PathPattern): void => {
    reaches.set(upstream + formatPattern(blocked), new Reach(block, position, upstream, blocked));
  };
  for (const way of ways) {
    if (!isForwarded) add(way.upstream, path);
    // An encoded slash in a parameter leads below the path of a route.
    const below = withAllBelow(way.folded);
    if (!overlaps(below, folded)) continue;
    const isException = way.position < position && covers(folded, way.folded);
    if (way.route.rewrite === undefined) add(way.upstream, path);
    else if (!isException) add(way.upstream, atUpstream(way.route, formatPattern(commonPart(path, below))));
  }
  return [...reaches.values()];
}

function atUpstream(route: GatewayRouteConfig, pattern: string): PathPattern {
  return parsePattern(rewriteOf(route)?.apply(pattern) ?? pattern);
}
