/** A range of protocol versions, inclusive: 1 to 255. A node supports every version in its range. */
export interface VersionRange {
  readonly lowest: number;
  readonly highest: number;
}

/**
 * The versions that a node offers to its peers. Raise `highest` for a change that older nodes could misread. Raise
 * `lowest` once no running node sends that version: a node of release 0.7.0 greets a node that it does not know in
 * version 3.
 */
export const spokenVersions: VersionRange = { lowest: 3, highest: 4 };

/** From this protocol version on, nudges contain `recognizedSlots`, by which a voter endorses an owner's entries. */
export const endorsingVersion = 4;

/** From this version on, each message ends with the time that its sender attests. */
export const attestingVersion = 4;

/**
 * For how many turns (rounds of gossip) `versionFor` keeps the same version for a node whose versions are unknown. The
 * lowest version is tried first, and such a node usually responds to it within one turn. Trying higher versions sooner
 * would make that node log a warning if it does not support them.
 */
export const turnsPerVersion = 10;

export function speaks({ lowest, highest }: VersionRange, version: number): boolean {
  return lowest <= version && version <= highest;
}

/** Whether the two ranges have a version in common. */
export function areCompatible(a: VersionRange, b: VersionRange): boolean {
  return Math.min(a.highest, b.highest) >= Math.max(a.lowest, b.lowest);
}

/**
 * The version to use for messages to another node: the highest common version. Returns undefined if there is none; send
 * nothing then. If the other node's range is not known yet, returns each of this node's versions for some turns, from
 * the lowest, so that the other node understands one of them.
 */
export function versionFor(own: VersionRange, theirs: VersionRange | undefined, turn: number): number | undefined {
  if (theirs === undefined) {
    return own.lowest + (Math.floor(turn / turnsPerVersion) % (own.highest - own.lowest + 1));
  }
  return areCompatible(own, theirs) ? Math.min(own.highest, theirs.highest) : undefined;
}
