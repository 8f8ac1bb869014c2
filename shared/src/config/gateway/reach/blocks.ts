/** A block has no upstream, and names a path as clients write it. This finds the resources that it closes. */
import type { GatewayRouteConfig } from '../route-schema.ts';
import {
  commonPart,
  covers,
  everyPath,
  fold,
  formatPattern,
  overlaps,
  type PathPattern,
  parsePattern,
  withAllBelow,
} from './path-pattern.ts';
import { Reach } from './reach.ts';
import { upstreamPattern } from './rewrite.ts';

interface Block {
  readonly route: GatewayRouteConfig;
  /** Its place in the list of routes. */
  readonly position: number;
}

/**
 * Returns what the `forwarding` routes would make of the block's path. If none would forward it, 404 and 410 only say
 * so, whereas 401 and 403 must be meant for the same path of the upstreams.
 */
export function blockedBy({ route, position }: Block, forwarding: readonly Reach[]): Reach[] {
  const path = parsePattern(route.path);
  const folded = fold(path);
  const isForwarded = forwarding.some(({ clientPath }) => overlaps(clientPath, folded));
  const isForAllUpstreams = !isForwarded && (route.respond?.status === 401 || route.respond?.status === 403);
  const translate = (other: Reach): PathPattern | undefined => {
    const reached = reachedBy(other, folded.segments.length);
    if (!overlaps(reached, folded)) return undefined;
    if (other.route.rewrite === undefined) return path;
    const isException = other.position < position && covers(folded, other.clientPath);
    return isException ? undefined : upstreamPattern(other.route, formatPattern(commonPart(path, reached)));
  };
  const reaches = new Map<string, Reach>();
  for (const other of forwarding) {
    for (const blocked of [translate(other), isForAllUpstreams ? path : undefined]) {
      if (blocked === undefined) continue;
      const { upstream } = other;
      reaches.getOrInsertComputed(
        upstream + formatPattern(blocked),
        () => new Reach(route, position, upstream, blocked),
      );
    }
  }
  return [...reaches.values()];
}

/** If a route is an exception to the block, its own requests must not leave its path by an encoded slash. */
export function blockedAround({ route, position }: Block, entry: Reach): Reach | undefined {
  if (!hasParameter(entry) || !covers(fold(parsePattern(route.path)), withAllBelow(entry.clientPath))) return undefined;
  return new Reach(route, position, entry.upstream, everyPath);
}

/**
 * An encoded `?` in a parameter drops the rest of a path, so `/users/boss%3F/avatar` may mean `/users/boss`. Returns
 * what the block closes among the paths that the requests of `entry` reach only in that way.
 */
export function blockedBeside({ route, position }: Block, entry: Reach): Reach | undefined {
  if (!hasParameter(entry) || !keepsSegments(entry)) return undefined;
  const path = parsePattern(route.path);
  const folded = fold(path);
  const beginning = belowFixedBeginning(entry);
  if (!overlaps(beginning, folded) || overlaps(reachedBy(entry, folded.segments.length), folded)) return undefined;
  const blocked = upstreamPattern(entry.route, formatPattern(commonPart(path, beginning)));
  return new Reach(route, position, entry.upstream, blocked);
}

/** Returns the paths with `length` segments or more that a route's requests can mean, as clients write them. */
function reachedBy(reach: Reach, length: number): PathPattern {
  const { clientPath } = reach;
  if (!hasParameter(reach)) return clientPath;
  // Encoded slashes in a parameter lead below the route's path, and move the segments after it.
  if (!keepsSegments(reach) || length <= clientPath.segments.length) return withAllBelow(clientPath);
  return belowFixedBeginning(reach);
}

/** Whether the upstream gets the segments from the first parameter on as they are. `rewrite: /a/{id}` replaces them. */
function keepsSegments({ route }: Reach): boolean {
  return route.rewrite?.includes('{') !== true;
}

/** Returns `/users/**` for a route with the path `/users/{id}/avatar`. */
function belowFixedBeginning({ clientPath }: Reach): PathPattern {
  return { segments: clientPath.segments.slice(0, clientPath.segments.indexOf(undefined)), isPrefix: true };
}

function hasParameter({ path }: Reach): boolean {
  return path.segments.includes(undefined);
}
