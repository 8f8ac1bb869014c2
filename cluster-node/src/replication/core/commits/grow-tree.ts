import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import { Frontier } from '@grapevine/shared/merkle/frontier.ts';
import { peaks } from '@grapevine/shared/merkle/geometry.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import type { NodeReader } from '@grapevine/shared/merkle/tree-reader.ts';
import type { GrownTree, NodeRun } from '../../../log/grown-tree.ts';
import { treeAfterPrunedRange, treeBeforePrunedRange } from '../../../log/pruned-range.ts';
import { isPrunedRange } from '../../../log/segment.ts';
import type { CheckedSegment } from '../../../store/log-store.ts';

/** Appends leaf hashes, concatenated, to a copy of a tree. */
export function withLeaves(before: Frontier, leafHashes: Uint8Array): GrownTree {
  const frontier = before.clone();
  const nodes: NodeRun[] = [];
  frontier.append(leafHashes, (level, first, hashes) => nodes.push({ level, first, hashes }));
  return { frontier, nodes };
}

/**
 * Appends a segment or a pruned range to a copy of a tree. Undefined if the result does not have the root of its head.
 */
export function withSegment(
  hash: TreeHash,
  before: Frontier,
  { segment, leafHashes }: Pick<CheckedSegment, 'segment' | 'leafHashes'>,
): GrownTree | undefined {
  if (isPrunedRange(segment) && !equalBytes(treeBeforePrunedRange(hash, segment).root(), before.root()))
    return undefined;
  const grown = isPrunedRange(segment) ? treeAfterPrunedRange(hash, segment) : withLeaves(before, leafHashes);
  return equalBytes(grown.frontier.root(), segment.head.root) ? grown : undefined;
}

/** The tree over the first `size` entries of a log that has at least that many. Its nodes are not verified. */
export function frontierAt(hash: TreeHash, tree: NodeReader, size: number): Frontier {
  const hashes = peaks(size).map(({ level, index }) => tree.node(level, index));
  return Frontier.fromPeaks(hash, size, hashes);
}
