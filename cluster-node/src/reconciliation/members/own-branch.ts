/**
 * After a fork, a member can have a hash-only entry at the position where this node has a message of the other branch.
 * That hash-only entry says nothing about the message. Gossip can take some rounds to find a fork, and never finds a
 * fork that a pruned range hides. So each poll needs a proof: if two copies of a log have the same Merkle root at some
 * size, they are equal up to there.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Holdings } from '@grapevine/shared/contracts/cluster/pruning-api.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import { rootAt } from '@grapevine/shared/merkle/tree-reader.ts';
import { type DataCorruption, unlessCorrupted } from '../../store/corruption.ts';
import { sizeOf } from '../../store/head-record.ts';
import type { LogStore } from '../../store/log-store.ts';
import { prunedRangeAt, treeOf } from '../../store/stored-log.ts';

export interface BranchParts {
  readonly store: Pick<LogStore, 'flushed'>;
  readonly hash: TreeHash;
  readonly onCorruption: (corruption: DataCorruption) => void;
}

/** Asks the member for its root at `size`, and then for its holdings again. Returns undefined if a request fails. */
export type AskAgain = (size: number) => Promise<{ root: string | undefined; holdings: Holdings } | undefined>;

const nothingProven = 0;

/** Returns the entry before which a member's holdings are proven to be of this node's branch; 0 without a proof. */
export async function provenEnd(
  parts: BranchParts,
  origin: string,
  holdings: Holdings,
  askAgain: AskAgain,
): Promise<number> {
  // Each root that comes with the holdings covers all of them.
  if (holdings.roots.some(({ size, root }) => isOwnRoot(parts, origin, size, root))) return holdings.endSeq;

  // This node may lag, or have a pruned range at those sizes. So it asks for a root that it can compute too.
  const endSeq = comparableEnd(holdings, sizeOf(parts.store.flushed, origin));
  if (endSeq === 0) return nothingProven;
  const size = nextSizeWithRoot(parts, origin, endSeq);
  const second = await askAgain(size);
  if (second === undefined || !isOwnRoot(parts, origin, size, second.root)) return nothingProven;

  // The member may have adopted this node's branch only after its first response.
  return hasSameVotes(holdings, second.holdings, endSeq) ? endSeq : nothingProven;
}

/** Returns false also if this node cannot compute its root at that size. */
function isOwnRoot(parts: BranchParts, origin: string, size: number, root: string | undefined): boolean {
  const { store, hash, onCorruption } = parts;
  if (size > sizeOf(store.flushed, origin)) return false;
  if (size !== nextSizeWithRoot(parts, origin, size)) return false;
  const ownRoot = unlessCorrupted(() => rootAt(treeOf(store.flushed, origin), hash, size), onCorruption);
  return ownRoot !== undefined && ownRoot.toHex() === root;
}

/** Returns the end of the range that this node's log covers too, and for which the member has a root. */
function comparableEnd(holdings: Holdings, ownSize: number): number {
  if (holdings.endSeq <= ownSize) return holdings.endSeq;
  const prunedRangeAroundOwnEnd = holdings.final.find(({ firstSeq, endSeq }) => firstSeq < ownSize && ownSize < endSeq);
  return prunedRangeAroundOwnEnd?.firstSeq ?? ownSize;
}

/**
 * A log has no roots inside a pruned range. If `size` lies in a pruned range of this node, returns the end of that
 * range, and otherwise `size`.
 */
function nextSizeWithRoot({ store }: BranchParts, origin: string, size: number): number {
  return prunedRangeAt(store.flushed, origin, size - 1)?.head.size ?? size;
}

/** Whether two responses say the same about the entries before `endSeq`. */
function hasSameVotes(first: Holdings, second: Holdings, endSeq: number): boolean {
  const heldIn = ({ held }: Holdings): number[] => held.filter((seq) => seq < endSeq);
  return (
    second.endSeq >= endSeq &&
    isDeepStrictEqual(heldIn(first), heldIn(second)) &&
    isDeepStrictEqual(first.unchecked, second.unchecked) &&
    isDeepStrictEqual(first.doubted, second.doubted)
  );
}
