import { Frontier } from '../merkle/frontier.ts';
import { hashLength, type TreeHash } from '../merkle/tree-hash.ts';
import type { Head } from './head.ts';
import { nodeLeaf } from './node-root.ts';

/**
 * A node's root: the RFC 6962 root over one leaf per origin (origin 16 bytes, size u48, root 32 bytes), sorted by
 * origin. Two nodes with equal roots have byte-identical content. Origins without entries are left out.
 */
export function nodeRoot(hash: TreeHash, heads: Iterable<Pick<Head, 'origin' | 'size' | 'root'>>): Uint8Array {
  const present = [...heads].filter((head) => head.size > 0).sort((a, b) => (a.origin < b.origin ? -1 : 1));
  return rootOfLeaves(
    hash,
    present.map((head) => nodeLeaf(hash, head)),
  );
}

/**
 * Computes a node's root from the leaf hashes of its origins, sorted by origin. Use it to reuse the hashes of logs that
 * have not changed.
 */
export function rootOfLeaves(hash: TreeHash, leaves: readonly Uint8Array[]): Uint8Array {
  const hashes = new Uint8Array(leaves.length * hashLength);
  leaves.forEach((leaf, i) => {
    hashes.set(leaf, i * hashLength);
  });
  const frontier = new Frontier(hash);
  frontier.append(hashes);
  return frontier.root();
}
