/** A block has no upstream, and names a path as clients write it. This finds the resources that it closes. */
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
import { type PlacedRoute, Reach } from './reach.ts';
import { upstreamPattern } from './rewrite.ts';

/** These statuses say only that the gateway has no such path. */
const absentStatuses: ReadonlySet<number | undefined> = new Set([404, 410]);

/**
 * Returns what the routes among `ways` would make of the block's path: through `/shop/**` with `rewrite: /`, a block
 * for `/shop/debug` closes `/debug`. If no route forwards the path, the block must be meant for the same path of every
 * upstream, unless it has one of the `absentStatuses`.
 */
export function blockedBy(block: PlacedRoute, ways: readonly Reach[]): Reach[] {
  const { route, position } = block;
  const path = parsePattern(route.path);
  const folded = fold(path);
  const isForwarded = ways.some((way) => way.route.upstream !== undefined && overlaps(way.clientPath, folded));
  const isForAllUpstreams = !isForwarded && !absentStatuses.has(route.respond?.status);
  const translate = (other: Reach): PathPattern | undefined => {
    const reached = reachedBy(other, folded.segments.length);
    if (other.route === route || !overlaps(reached, folded)) return undefined;
    if (other.route.rewrite === undefined) return path;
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
 * If a route is an exception to the block, its own requests must not leave its path. Above a block for `/**`, the route
 * `/users/{id}` serves `/users/ada`, but not `/users/ada%2Forders`.
 */
export function blockedAround(block: PlacedRoute, entry: Reach): Reach | undefined {
  const { route } = block;
  if (!hasParameter(entry) || !covers(fold(parsePattern(route.path)), withAllBelow(entry.clientPath))) return undefined;
  return new Reach(block, entry.upstream, everyPath, { isBlock: true });
}

/**
 * An encoded `?` in a parameter drops the rest of a path, so `/users/boss%3F/avatar` may mean `/users/boss`. Returns
 * what the block closes among the paths that the requests of `entry` reach only in that way.
 */
export function blockedBeside(block: PlacedRoute, entry: Reach): Reach | undefined {
  if (!hasParameter(entry) || !keepsSegments(entry)) return undefined;
  const path = parsePattern(block.route.path);
  const folded = fold(path);
  const beginning = belowFixedBeginning(entry);
  if (!overlaps(beginning, folded) || overlaps(reachedBy(entry, folded.segments.length), folded)) return undefined;
  const blocked = upstreamPattern(entry.route, formatPattern(commonPart(path, beginning)));
  return new Reach(block, entry.upstream, blocked, { isBlock: true });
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
