import { foldPeaks } from './frontier.ts';
import { consistencyPath, inclusionPath, isComplete, type NodeId, peaks, subtreePath } from './geometry.ts';
import type { TreeHash } from './tree-hash.ts';

/** Reads stored hashes of complete nodes, including leaves (level 0). */
export interface NodeReader {
  /** Throws if the node is missing. Only called for nodes that are complete at the size in question. */
  node(level: number, index: number): Uint8Array;
}

/** The root of the first `size` leaves, for any size that the tree has reached. Reads at most 48 nodes. */
export function rootAt(reader: NodeReader, hash: TreeHash, size: number): Uint8Array {
  return foldPeaks(
    hash,
    peaks(size).map(({ level, index }) => reader.node(level, index)),
  );
}

/** The audit path of RFC 6962, section 2.1.1. Throws `RangeError` unless `index` is less than `size`. */
export function inclusionProof(reader: NodeReader, hash: TreeHash, index: number, size: number): Uint8Array[] {
  return inclusionPath(index, size).map((id) => subtree(reader, hash, id, size));
}

/**
 * Proves that the complete subtree `id` is in the tree of `size` leaves. Throws `RangeError` if the subtree is
 * incomplete there.
 */
export function subtreeProof(reader: NodeReader, hash: TreeHash, id: NodeId, size: number): Uint8Array[] {
  return subtreePath(id, size).map((sibling) => subtree(reader, hash, sibling, size));
}

/** The consistency proof of RFC 6962, section 2.1.2. Throws `RangeError` if `from` is greater than `to`. */
export function consistencyProof(reader: NodeReader, hash: TreeHash, from: number, to: number): Uint8Array[] {
  return consistencyPath(from, to).map((id) => subtree(reader, hash, id, to));
}

/**
 * The hash of the subtree `id` in a tree of `size` leaves, where the subtree may be incomplete. Throws `RangeError` if
 * the subtree has no leaves there.
 */
export function subtree(reader: NodeReader, hash: TreeHash, id: NodeId, size: number): Uint8Array {
  const start = id.index * 2 ** id.level;
  if (start >= size) throw new RangeError(`Expected a subtree that starts below leaf ${size}, found leaf ${start}.`);
  if (isComplete(id, size)) return reader.node(id.level, id.index);
  // An incomplete subtree is at the right edge. It consists of the tree's peaks from the subtree's first leaf on.
  const inside = peaks(size).filter(({ level, index }) => index * 2 ** level >= start);
  return foldPeaks(
    hash,
    inside.map(({ level, index }) => reader.node(level, index)),
  );
}
