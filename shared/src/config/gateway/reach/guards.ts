/**
 * Decides which routes' rules a request must pass, besides the rules of its *entry*: the route that forwards it.
 *
 * Every route that covers a resource of the request *guards* the request, wherever that route is in the list. If
 * `/shop/**` has `rewrite: /`, then `/admin/**` guards `/shop/admin/users`.
 *
 * A route that lies wholly within a broader route is an *exception* to it: a public `/admin/login` is open on purpose.
 * So `/admin/**` guards neither the requests of that route (`rivalsOf`) nor `/shop/admin/login` (`guardsOf`).
 *
 * A guard covers all spellings of its path, but an exception covers only the exact spelling. So `/shop/admin/LOGIN` is
 * guarded.
 */
import { covers, fold, overlaps, type PathPattern, withAllBelow } from './path-pattern.ts';
import type { Reach } from './reach.ts';

export interface Entry {
  readonly reach: Reach;
  /**
   * Whether the entry leads to the API of a BFF, where a parameter such as the topic `a/b` is a name and never a path.
   */
  readonly isBffApi: boolean;
  /**
   * All reaches on the entry's upstream, including the entry's own reach. A request that leaves the entry's path can
   * meet any of these reaches.
   */
  readonly all: readonly Reach[];
  /** The reaches among `all` that can guard a request within the entry's path; see `rivalsOf`. */
  readonly rivals: readonly Reach[];
}

/** A path of the upstream, with the reaches that may guard it. */
export interface CoveredPath {
  readonly path: PathPattern;
  readonly covering: readonly Reach[];
}

/**
 * Returns the reaches that cover a part of the entry, but not the whole entry. For `/users/me/**`, `/users/{id}` is
 * such a rival. `/users/**` is no rival, because the entry is an exception to it.
 */
export function rivalsOf(entry: Reach, all: readonly Reach[]): readonly Reach[] {
  return all.filter((other) => entry.meets(other) && !entry.liesWithin(other));
}

/**
 * Finds the reaches that may guard a path, whatever the method, host and headers are, so the result can be cached.
 * The entry is an exception only for its own paths: on `/users/{id}`, `/users/ada%2Forders` also meets `/users/**`.
 */
export function coverOf(path: PathPattern, { reach, all, rivals }: Entry): CoveredPath {
  return coverAmong(covers(reach.path, path) ? rivals : all, path);
}

/**
 * Like `coverOf`, for a request that also touches everything below its path, as the COPY of a directory does. The
 * WebDAV route `/dav/{file}` opens the directory `/dav/a`, but not `/dav/a/b`. So a protected `/**` still guards a COPY
 * of `/dav/a`.
 */
export function coverBelow(path: PathPattern, { reach, all }: Entry): CoveredPath {
  const opensOnlyNames = reach.isWebDav && !reach.path.isPrefix;
  const mayGuard = (other: Reach): boolean => !reach.liesWithin(other) || (opensOnlyNames && other.path.isPrefix);
  return coverAmong(covers(reach.path, path) ? all.filter(mayGuard) : all, withAllBelow(path));
}

/**
 * Returns the guards of a path for one method: the reaches that cover the path, unless another covering reach is an
 * exception to these reaches. For `/admin/login`, that drops `/admin/**` if `/admin/login` has a route. The caller must
 * already have removed the reaches for other hosts and headers from `covering`.
 */
export function guardsOf({ path, covering }: CoveredPath, method: string, entry: Reach): readonly Reach[] {
  const opening = covering.filter((reach) => reach.opens(path, method) && reach.opensSitesOf(entry));
  return covering.filter(
    (reach) => reach.protectedMethods.has(method) && !opening.some((other) => other.isExceptionTo(reach)),
  );
}

/** Finds the candidates that overlap a path in any spelling, as `/admin/**` does `/ADMIN/users`. */
export function coverAmong(candidates: readonly Reach[], path: PathPattern): CoveredPath {
  if (candidates.length === 0) return { path, covering: candidates };
  // A path can have thousands of segments, so only its beginning is folded. One segment more than any candidate has
  // shows that the path is longer. A second extra segment is needed because `fold` drops an empty last segment.
  const depth = candidates.reduce((most, { folded }) => Math.max(most, folded.segments.length), 0) + 2;
  const folded = fold({ ...path, segments: path.segments.slice(0, depth) });
  return { path, covering: candidates.filter((other) => overlaps(other.folded, folded)) };
}
