import { equalBytes } from '../encoding/bytes.ts';
import { GrapevineError } from '../errors/grapevine-error.ts';
import { foldPeaks } from './frontier.ts';
import { type NodeId, peaks } from './geometry.ts';
import { hashAt, hashLength, type TreeHash } from './tree-hash.ts';
import type { NodeReader } from './tree-reader.ts';

/** The tree of another node. Everything that it returns is checked against its root. */
export interface DistantTree {
  readonly root: Uint8Array;
  /** The roots of the complete subtrees that make up the tree's first `size` leaves, largest first. */
  peaks(size: number): Promise<readonly Uint8Array[]>;
  /** The hashes `depth` levels below the root of a complete subtree, concatenated from left to right. */
  below(id: NodeId, depth: number): Promise<Uint8Array>;
}

/** The first leaf in which two trees differ, with the hash that each tree has there. */
export interface Difference {
  readonly index: number;
  readonly own: Uint8Array;
  readonly other: Uint8Array;
}

/** The hashes of another node's tree do not match its root. */
export class WrongTree extends Error {
  override readonly name = 'WrongTree';
}

/** Number of requests for a tree of up to a million leaves, including the request for its peaks. */
const requestCount = 8;
/** Maximum number of levels that one request covers: 256 hashes. */
export const maxDepth = 8;

/**
 * Finds the first leaf in which two trees of `size` leaves differ, by following the hashes that differ from the root
 * down. This takes 8 requests and 1,760 bytes of hashes for a million leaves. Throws `WrongTree` if the other tree
 * contradicts itself, and `RangeError` if the trees are equal. If either tree has pruned that leaf, returns the first
 * leaf of the smallest subtree around that leaf that both trees still have, with the hashes of that subtree.
 */
export async function locateDifference(
  tree: NodeReader,
  other: DistantTree,
  hash: TreeHash,
  size: number,
): Promise<Difference> {
  const places = peaks(size);
  const theirs = await other.peaks(size);
  const isTree = theirs.length === places.length && theirs.every((peak) => peak.length === hashLength);
  if (!isTree || !equalBytes(foldPeaks(hash, theirs), other.root)) {
    throw new WrongTree(`Its peaks at ${size} do not match its root.`);
  }
  const first = places.findIndex((id, i) => !equalBytes(tree.node(id.level, id.index), theirs[i] ?? other.root));
  const id = places[first];
  const expected = theirs[first];
  if (id === undefined || expected === undefined)
    throw new RangeError(`Expected two different trees of ${size} leaves.`);
  let found: DifferentNode = { ...id, other: expected };
  for (let left = requestCount - 1, deepest = maxDepth; found.level > 0 && deepest > 0; left--) {
    const depth = Math.min(found.level, deepest, Math.max(2, Math.ceil(found.level / Math.max(1, left))));
    try {
      found = firstBelow(
        tree,
        hash,
        found,
        depth,
        await other.below({ level: found.level, index: found.index }, depth),
      );
    } catch (error) {
      if (!(error instanceof GrapevineError) || error.code !== 'PRUNED') throw error;
      // A pruned tree has both children of a node or neither, so single steps get as far as possible.
      deepest = depth === 1 ? 0 : 1;
    }
  }
  return { index: found.index * 2 ** found.level, own: tree.node(found.level, found.index), other: found.other };
}

/** A node for which the other tree has another hash. */
interface DifferentNode extends NodeId {
  readonly other: Uint8Array;
}

/** The first node that differs `depth` levels below `parent`. `below` are the other tree's hashes on that level. */
function firstBelow(
  tree: NodeReader,
  hash: TreeHash,
  parent: DifferentNode,
  depth: number,
  below: Uint8Array,
): DifferentNode {
  if (below.length !== 2 ** depth * hashLength || !equalBytes(foldLevels(hash, below), parent.other)) {
    throw new WrongTree(`Its hashes below node ${parent.level}/${parent.index} do not match that node.`);
  }
  const level = parent.level - depth;
  const first = parent.index * 2 ** depth;
  let place = 0;
  // Skip the last node: the parents differ, so the last node must differ if no other node does.
  while (place < 2 ** depth - 1 && equalBytes(tree.node(level, first + place), hashAt(below, place))) place++;
  return { level, index: first + place, other: hashAt(below, place) };
}

/** The hash over 2^n neighbouring nodes of one level. */
export function foldLevels(hash: TreeHash, nodes: Uint8Array): Uint8Array {
  let level = nodes;
  while (level.length > hashLength) level = hash.parents(level);
  return level;
}
