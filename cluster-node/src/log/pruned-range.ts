/**
 * The hashes in a *pruned range*, which replaces any number of erased entries. They lead to the root of a head that the
 * origin has signed, so a pruned range needs no new signature, and can be verified without the rest of its log.
 */

import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import type { SignedHead } from '@grapevine/shared/log/head.ts';
import { Frontier } from '@grapevine/shared/merkle/frontier.ts';
import { peaks, subtreesBetween } from '@grapevine/shared/merkle/geometry.ts';
import { hashAt, type TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import type { NodeReader } from '@grapevine/shared/merkle/tree-reader.ts';
import type { GrownTree, NodeRun } from './grown-tree.ts';
import { encodePrunedRange, type PrunedRange, prunedRangeNodes } from './segment.ts';

/**
 * The pruned range from `firstSeq` to `head`, with hashes from `tree`. Undefined if the hashes do not lead to the root
 * of `head`.
 */
export function prunedRangeOf(
  hash: TreeHash,
  tree: NodeReader,
  firstSeq: number,
  head: SignedHead,
): PrunedRange | undefined {
  const hashes = prunedRangeNodes(firstSeq, head.size).map(({ level, index }) => tree.node(level, index));
  const prunedRange = encodePrunedRange(firstSeq, head, hashes);
  return leadsToHead(hash, prunedRange) ? prunedRange : undefined;
}

/** Whether the hashes of a pruned range lead to the root of its head. Does not check the signature. */
export function leadsToHead(hash: TreeHash, prunedRange: PrunedRange): boolean {
  return equalBytes(treeAfterPrunedRange(hash, prunedRange).frontier.root(), prunedRange.head.root);
}

/** The tree over the entries before a pruned range, according to the pruned range. */
export function treeBeforePrunedRange(hash: TreeHash, { firstSeq, prunedHashes }: PrunedRange): Frontier {
  const hashes = peaks(firstSeq).map((_, i) => hashAt(prunedHashes, i));
  return Frontier.fromPeaks(hash, firstSeq, hashes);
}

export function treeAfterPrunedRange(hash: TreeHash, prunedRange: PrunedRange): GrownTree {
  const frontier = treeBeforePrunedRange(hash, prunedRange);
  const before = frontier.peaks().length;
  const nodes: NodeRun[] = [];
  for (const [i, subtree] of subtreesBetween(prunedRange.firstSeq, prunedRange.head.size).entries()) {
    frontier.appendSubtrees(subtree.level, hashAt(prunedRange.prunedHashes, before + i), (level, first, hashes) => {
      nodes.push({ level, first, hashes });
    });
  }
  return { frontier, nodes };
}

/**
 * Returns one pruned range from the start of `earlier` to the end of `later`, which starts inside `earlier` and ends
 * after `earlier`. Undefined if the two are of different branches of the log.
 */
export function joinPrunedRanges(hash: TreeHash, earlier: PrunedRange, later: PrunedRange): PrunedRange | undefined {
  const known = new Map<string, Uint8Array>();
  for (const [i, { level, index }] of prunedRangeNodes(earlier.firstSeq, earlier.head.size).entries()) {
    known.set(`${level}/${index}`, hashAt(earlier.prunedHashes, i));
  }
  for (const { level, first, hashes } of treeAfterPrunedRange(hash, later).nodes)
    known.set(`${level}/${first}`, hashes);
  const node = (level: number, index: number): Uint8Array => {
    const found = known.get(`${level}/${index}`);
    if (found === undefined)
      throw new RangeError('Expected a pruned range that starts inside the other and ends after it.');
    return found;
  };
  return prunedRangeOf(hash, { node }, earlier.firstSeq, later.head);
}
