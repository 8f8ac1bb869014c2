import { isDeepStrictEqual } from 'node:util';
import type { Holdings } from '@grapevine/shared/contracts/cluster/pruning-api.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import { rootAt } from '@grapevine/shared/merkle/tree-reader.ts';
import { type DataDamage, unlessDamaged } from '../../store/damage.ts';
import { sizeOf } from '../../store/head-record.ts';
import type { LogStore } from '../../store/log-store.ts';
import { gapAt, treeOf } from '../../store/stored-log.ts';

export interface BranchParts {
  readonly store: Pick<LogStore, 'flushed'>;
  readonly hash: TreeHash;
  readonly onDamage: (damage: DataDamage) => void;
}

export type AskAgain = (size: number) => Promise<[rootAtSize: string | undefined, afterwards: Holdings] | undefined>;

/**
 * Returns the entry before which Merkle roots prove that a member's holdings are of this node's branch; 0 without a
 * proof. Gossip is not enough: it can take some rounds to find a fork, and never finds one that a gap hides.
 */
export async function provenEnd(
  { store, hash, onDamage }: BranchParts,
  origin: string,
  holdings: Holdings,
  askAgain: AskAgain,
): Promise<number> {
  const outsideGap = (size: number): number => gapAt(store.flushed, origin, size - 1)?.head.size ?? size;
  const isOwnRoot = (size: number, root: string | undefined): boolean =>
    size <= sizeOf(store.flushed, origin) &&
    size === outsideGap(size) &&
    unlessDamaged(() => rootAt(treeOf(store.flushed, origin), hash, size).toHex() === root, onDamage) === true;
  if (holdings.roots.some(({ size, root }) => isOwnRoot(size, root))) return holdings.endSeq;
  // A node that lags cannot check the roots that it gets. Gaps have none inside.
  const ownSize = sizeOf(store.flushed, origin);
  const theirGap = holdings.final.find(({ firstSeq, endSeq }) => firstSeq < ownSize && ownSize < endSeq);
  const end = ownSize < holdings.endSeq ? (theirGap?.firstSeq ?? ownSize) : holdings.endSeq;
  const size = end === 0 ? 0 : outsideGap(end);
  const [root, again] = size > 0 ? ((await askAgain(size)) ?? []) : [];
  // A member that votes otherwise after telling its root may have changed its branch between the responses.
  const votes = (one: Holdings) => [one.endSeq >= end, one.held.filter((seq) => seq < end), one.unchecked, one.doubted];
  return again && isOwnRoot(size, root) && isDeepStrictEqual(votes(again), votes(holdings)) ? end : 0;
}
