/**
 * The rule that says whose rules a request must pass, besides those of its *entry*: the route that forwards it.
 *
 * Every route that covers a resource of the request *guards* it, wherever it is in the list. There are two exceptions,
 * both for a route that lies within a broader one, and so opens its resources on purpose: the entry itself
 * (`rivalsOf`), and any other route (`guardsOf`). A guard covers all spellings of its path, an exception only the exact
 * one.
 */
import { covers, fold, overlaps, type PathPattern } from './path-pattern.ts';
import type { Reach } from './reach.ts';

export interface Entry {
  readonly reach: Reach;
  /** All reaches on its upstream. */
  readonly neighbours: readonly Reach[];
  /** The result of `rivalsOf`. */
  readonly rivals: readonly Reach[];
}

/** A path of the upstream, with the reaches that may guard it. */
export interface ClaimedPath {
  readonly path: PathPattern;
  readonly claims: readonly Reach[];
}

/** Returns the reaches that cover a part of the entry's, but not all of it. */
export function rivalsOf(entry: Reach, neighbours: readonly Reach[]): readonly Reach[] {
  return neighbours.filter((other) => entry.meets(other) && !entry.liesWithin(other));
}

/** Returns the reaches that may guard a path. This part of the rule holds for every request with that path. */
export function claimsOn(path: PathPattern, { reach, neighbours, rivals }: Entry): readonly Reach[] {
  const candidates = covers(reach.path, path) ? rivals : neighbours;
  if (candidates.length === 0) return candidates;
  const folded = fold(path);
  return candidates.filter((other) => overlaps(other.folded, folded));
}

/** Returns the guards of a path for one method. All its claims must apply to the request's site and headers. */
export function guardsOf({ path, claims }: ClaimedPath, method: string): readonly Reach[] {
  const opening = claims.filter((reach) => reach.opens(path, method));
  return claims.filter(
    (reach) => reach.protectedMethods.has(method) && !opening.some((other) => other.isExceptionTo(reach)),
  );
}
