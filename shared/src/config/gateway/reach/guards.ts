/**
 * The rule that says whose rules a request must pass, besides those of its *entry*: the route that forwards it.
 *
 * Every route that covers a resource of the request *guards* it, wherever it is in the list. There are two exceptions,
 * both for a route that lies within a broader one, and so opens its resources on purpose: the entry itself
 * (`rivalsOf`), and any other route (`guardsOf`). A guard covers all spellings of its path, an exception only the exact
 * one.
 */
import { covers, fold, overlaps, type PathPattern, withAllBelow } from './path-pattern.ts';
import type { Reach } from './reach.ts';

export interface Entry {
  readonly reach: Reach;
  /** Whether it leads to a BFF, and has only the parameters of a built-in route. */
  readonly isBffApi: boolean;
  /** All reaches on its upstream. */
  readonly all: readonly Reach[];
  /** The result of `rivalsOf`. */
  readonly rivals: readonly Reach[];
}

/** A path of the upstream, with the reaches that may guard it. */
export interface CoveredPath {
  readonly path: PathPattern;
  readonly covering: readonly Reach[];
}

/** Returns the reaches that cover a part of the entry's, but not all of it. */
export function rivalsOf(entry: Reach, all: readonly Reach[]): readonly Reach[] {
  return all.filter((other) => entry.meets(other) && !entry.liesWithin(other));
}

/** Finds the reaches that may guard a path. This part of the rule holds for every request with that path. */
export function coverOf(path: PathPattern, { reach, all, rivals }: Entry): CoveredPath {
  return coverAmong(covers(reach.path, path) ? rivals : all, path);
}

/**
 * The same for a request that also touches everything below its path. An entry for WebDAV serves folders. If it opens
 * only their names, a broader route that reaches below these still guards what they contain.
 */
export function coverBelow(path: PathPattern, { reach, all }: Entry): CoveredPath {
  const opensOnlyNames = reach.isWebDav && !reach.path.isPrefix;
  const mayGuard = (other: Reach): boolean => !reach.liesWithin(other) || (opensOnlyNames && other.path.isPrefix);
  return coverAmong(covers(reach.path, path) ? all.filter(mayGuard) : all, withAllBelow(path));
}

/** Returns the guards of a path for one method. All that cover it must apply to the request's host and headers. */
export function guardsOf({ path, covering }: CoveredPath, method: string): readonly Reach[] {
  const opening = covering.filter((reach) => reach.opens(path, method));
  return covering.filter(
    (reach) => reach.protectedMethods.has(method) && !opening.some((other) => other.isExceptionTo(reach)),
  );
}

export function coverAmong(candidates: readonly Reach[], path: PathPattern): CoveredPath {
  if (candidates.length === 0) return { path, covering: candidates };
  // A path can have thousands of segments. Two more than any candidate has still show that it is longer.
  const depth = candidates.reduce((most, { folded }) => Math.max(most, folded.segments.length), 0) + 2;
  const folded = fold({ ...path, segments: path.segments.slice(0, depth) });
  return { path, covering: candidates.filter((other) => overlaps(other.folded, folded)) };
}
