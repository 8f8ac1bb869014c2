/**
 * A *block* is a route without an upstream that responds with an error, such as a 403 for `/metrics`. A block names a
 * path as clients write it, but guards compare the paths of upstreams. This file translates the client's path into
 * paths of upstreams.
 */
import { saysAbsent } from '../all-routes.ts';
import {
  belowFixedBeginning,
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
import { type PlacedRoute, Reach } from './reach.ts';
import { upstreamPattern } from './rewrite.ts';

/**
 * Returns the paths of upstreams that a block closes. `ways` are the routes that lead to an upstream.
 *
 * Each way that could get a request for the block's path shows what that path is at its upstream. If `/shop/**` has
 * `rewrite: /`, a block for `/shop/debug` closes `/debug` of the shop.
 *
 * If no route forwards the block's path, the operator can only have meant a path of an upstream. So a 403 for `/debug`
 * beside the same route closes `/debug` of every upstream. A 404 or 410 does not close these paths, because it may be
 * for a path that has moved.
 */
export function blockedBy(block: PlacedRoute, ways: readonly Reach[]): Reach[] {
  const { route, position } = block;
  const path = parsePattern(route.path);
  const folded = fold(path);
  const isForwarded = ways.some((way) => way.route.upstream !== undefined && overlaps(way.clientPath, folded));
  const isForAllUpstreams = !isForwarded && !saysAbsent(route);
  const translate = (other: Reach): PathPattern | undefined => {
    const reached = reachedBy(other, folded.segments.length);
    if (other.route === route || !overlaps(reached, folded)) return undefined;
    if (other.route.rewrite === undefined) return path;
    // A route for `/shop/**` that is listed above a block for `/**` is open on purpose, so the block closes none of the
    // paths that this route leads to.
    const isException = other.position < position && covers(folded, other.clientPath);
    return isException ? undefined : upstreamPattern(other.route, formatPattern(commonPart(path, reached)));
  };
  const reaches = new Map<string, Reach>();
  for (const other of ways) {
    for (const blocked of [translate(other), isForAllUpstreams ? path : undefined]) {
      if (blocked === undefined) continue;
      const { upstream } = other;
      reaches.getOrInsertComputed(
        upstream + formatPattern(blocked),
        () => new Reach(block, upstream, blocked, { isBlock: true }),
      );
    }
  }
  return [...reaches.values()];
}

/**
 * Returns a reach that closes the whole upstream of `entry`, if `entry` has a parameter and lies within the block. The
 * entry is an exception to that reach, so only requests that leave the entry's path are refused. Above a block for
 * `/**`, the route `/users/{id}` serves `/users/ada`, but not `/users/ada%2Forders`.
 */
export function blockedAround(block: PlacedRoute, entry: Reach): Reach | undefined {
  const { route } = block;
  if (!hasParameter(entry) || !covers(fold(parsePattern(route.path)), withAllBelow(entry.clientPath))) return undefined;
  return new Reach(block, entry.upstream, everyPath, { isBlock: true });
}

/**
 * Returns the part of a block that the requests of `entry` reach only by cutting their path short. The route
 * `/users/{id}/avatar` does not overlap a block for `/users/boss`, but a server may end `/users/boss%3F/avatar` at the
 * `?`.
 */
export function blockedBeside(block: PlacedRoute, entry: Reach): Reach | undefined {
  if (!hasParameter(entry) || !keepsSegments(entry)) return undefined;
  const path = parsePattern(block.route.path);
  const folded = fold(path);
  const beginning = belowFixedBeginning(entry.clientPath);
  if (!overlaps(beginning, folded) || overlaps(reachedBy(entry, folded.segments.length), folded)) return undefined;
  const blocked = upstreamPattern(entry.route, formatPattern(commonPart(path, beginning)));
  return new Reach(block, entry.upstream, blocked, { isBlock: true });
}

/**
 * Returns the paths that a route's requests can mean, as clients write them, for a comparison with a block of `length`
 * segments. An encoded slash in a parameter adds segments: `/repos/{name}/files` matches `/repos/a%2Fb/files`, which
 * may mean `/repos/a/b/files`. So for a block with four segments, that route is treated as `/repos/**`.
 */
function reachedBy(reach: Reach, length: number): PathPattern {
  const { clientPath } = reach;
  if (!hasParameter(reach)) return clientPath;
  if (!keepsSegments(reach) || length <= clientPath.segments.length) return withAllBelow(clientPath);
  return belowFixedBeginning(clientPath);
}

/** Whether `rewrite` changes at most the fixed beginning, as `/people` does. `/people/{id}` replaces the whole path. */
function keepsSegments({ route }: Reach): boolean {
  return route.rewrite?.includes('{') !== true;
}

function hasParameter({ path }: Reach): boolean {
  return path.segments.includes(undefined);
}
