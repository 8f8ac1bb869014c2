/**
 * Positions of nodes in an RFC 6962 tree, without their hashes. Node `(level, index)` covers the leaves from
 * `index·2^level` up to but excluding `(index+1)·2^level`. A node is complete if the tree has all these leaves; at the
 * right edge, a node may cover fewer leaves. Sizes go up to 2^48, which is too large for JavaScript's 32-bit operators,
 * so this code uses division and remainder instead.
 */

export interface NodeId {
  readonly level: number;
  readonly index: number;
}

/** 2^48, because sequence numbers have six bytes on disk and on the wire. */
export const maxTreeSize = 2 ** 48;

/**
 * The complete subtrees that make up a tree of `size` leaves, from the largest (leftmost) to the smallest: one per bit
 * set in `size`.
 */
export function peaks(size: number): NodeId[] {
  requireSize(size);
  const found: NodeId[] = [];
  for (let level = 0, rest = size; rest > 0; level++, rest = half(rest)) {
    if (rest % 2 === 1) found.push({ level, index: rest - 1 });
  }
  return found.reverse();
}

/**
 * The largest complete subtrees that together have the leaves from `from` up to but excluding `to`, from left to right.
 * For example, the leaves 3 to 9 are leaf 3, the subtree of 4 to 7, and the subtree of 8 and 9.
 */
export function subtreesBetween(from: number, to: number): NodeId[] {
  requireSize(to);
  const found: NodeId[] = [];
  for (let start = from; start < to;) {
    let level = 0;
    while (start % 2 ** (level + 1) === 0 && start + 2 ** (level + 1) <= to) level++;
    found.push({ level, index: start / 2 ** level });
    start += 2 ** level;
  }
  return found;
}

/** Whether a tree of `size` leaves has every leaf under `node`. */
export function isComplete({ level, index }: NodeId, size: number): boolean {
  return (index + 1) * 2 ** level <= size;
}

/**
 * The nodes whose hashes prove that leaf `index` is in a tree of `size` leaves, in the order of RFC 6962, section
 * 2.1.1. Some of these nodes may be incomplete.
 */
export function inclusionPath(index: number, size: number): NodeId[] {
  requireSize(size);
  if (!Number.isSafeInteger(index) || index < 0 || index >= size) {
    throw new RangeError(`Expected a leaf from 0 to ${size - 1}, found ${index}.`);
  }
  return siblingsUpwards({ level: 0, index }, size);
}

/**
 * The nodes whose hashes prove that the complete subtree `id` is in a tree of `size` leaves, from its sibling upwards.
 */
export function subtreePath(id: NodeId, size: number): NodeId[] {
  requireSize(size);
  if (!isComplete(id, size)) throw new RangeError(`Expected a complete subtree of ${size} leaves.`);
  return siblingsUpwards(id, size);
}

/**
 * The nodes whose hashes prove that the tree of `to` leaves begins with the tree of `from` leaves, in the order of RFC
 * 6962, section 2.1.2. Empty if `from` is 0 or equal to `to`, because no proof is needed.
 */
export function consistencyPath(from: number, to: number): NodeId[] {
  requireSize(to);
  requireSize(from);
  if (from > to) throw new RangeError(`Expected an older size of at most ${to}, found ${from}.`);
  if (from === 0 || from === to) return [];
  const lastPeak = peaks(from).at(-1) ?? { level: 0, index: 0 };
  const upwards = siblingsUpwards(lastPeak, to);
  // The verifier already has the old root. If that root is not itself a node of the new tree, the verifier also needs
  // the last peak.
  return lastPeak.index === 0 ? upwards : [lastPeak, ...upwards];
}

/** The siblings of the nodes on the path from `node` to the root, in a tree of `size` leaves. */
function siblingsUpwards({ level, index }: NodeId, size: number): NodeId[] {
  const path: NodeId[] = [];
  for (; 2 ** level < size; level++, index = half(index)) {
    const sibling = index % 2 === 0 ? index + 1 : index - 1;
    if (sibling * 2 ** level < size) path.push({ level, index: sibling });
  }
  return path;
}

export function half(n: number): number {
  return Math.floor(n / 2);
}

function requireSize(size: number): void {
  if (!Number.isSafeInteger(size) || size < 0 || size > maxTreeSize) {
    throw new RangeError(`Expected a tree size from 0 to 2^48, found ${size}.`);
  }
}
