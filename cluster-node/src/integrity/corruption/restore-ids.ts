import { hashAt, hashLength } from '@grapevine/shared/merkle/tree-hash.ts';
import type { NodeRun } from '../../log/grown-tree.ts';
import type { Batch } from '../../store/batch.ts';
import { unlessCorrupted } from '../../store/corruption.ts';
import { readHead } from '../../store/head-record.ts';
import type { Indexes } from '../../store/indexes/indexes.ts';
import { repairSegmentViews } from '../../views/segment-views.ts';

/**
 * Makes sure that the index of ids has the leaves among repaired tree nodes, and returns the ids of these leaves. A
 * start leaves an id out if its tile and its segment are both corrupted, and release 0.7.0 did so for the tile alone.
 * Erasures then miss the message.
 */
export function restoreIds(batch: Batch, indexes: Indexes, origin: string, nodes: readonly NodeRun[]): string[] {
  const ordinal = readHead(batch, origin)?.ordinal;
  if (ordinal === undefined) return [];
  const leaves = nodes
    .filter(({ level }) => level === 0)
    .flatMap(({ first, hashes }) =>
      Array.from({ length: hashes.length / hashLength }, (_, i) => ({ seq: first + i, hash: hashAt(hashes, i) })),
    );
  const missing = leaves.filter(({ seq, hash }) => {
    const found = unlessCorrupted(() => indexes.ids.find(batch, hash));
    // The repair of the tree does not wait for an index that cannot be read. The scrub later looks up all its entries.
    return found?.some((position) => position.ordinal === ordinal && position.seq === seq) === false;
  });
  const findings = missing.map(
    ({ seq, hash }) => ({ kind: 'index', index: 'ids', hash, position: { ordinal, seq } }) as const,
  );
  repairSegmentViews(batch, indexes, origin, findings);
  return leaves.map(({ hash }) => hash.toHex());
}
