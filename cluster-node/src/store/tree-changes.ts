/** Changes to a stored tree other than appending leaves. */
import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import { hashAt, hashLength } from '@grapevine/shared/merkle/tree-hash.ts';
import type { NodeRun } from '../log/grown-tree.ts';
import type { PrunedRange } from '../log/segment.ts';
import { leavesOfTile, locate, tileWidth, withHash, withoutNodesBetween } from '../log/tiles.ts';
import type { Batch } from './batch.ts';
import { sizeOf } from './head-record.ts';
import { tileKey } from './keys.ts';

/** Writes these nodes into the stored tree of `origin`. */
export function writeNodes(batch: Batch, origin: string, runs: readonly NodeRun[]): void {
  const size = sizeOf(batch, origin);
  for (const { level, first, hashes } of runs) {
    for (let i = 0; i < hashes.length / hashLength; i++) {
      const position = locate(level, first + i);
      const key = tileKey(origin, position.group, position.tile);
      const hash = hashAt(hashes, i);
      batch.put('tiles', key, withHash(batch.get('tiles', key), leavesOfTile(position, size), position.offset, hash));
    }
  }
}

/**
 * Removes the nodes that a pruned range replaces. The tiles at its ends stay, with zeros in place of the removed nodes.
 */
export function pruneTiles(batch: Batch, { origin, firstSeq: from, head: { size: to } }: PrunedRange): void {
  const size = sizeOf(batch, origin);
  for (let group = 0; tileWidth ** group <= to; group++) {
    const leaves = tileWidth ** (group + 1);
    const first = Math.ceil(from / leaves);
    const end = Math.floor(to / leaves);
    if (first < end)
      batch.deleteRange('tiles', { from: tileKey(origin, group, first), to: tileKey(origin, group, end) });
    for (const edge of [from, to].filter((seq) => seq % leaves !== 0)) {
      const tile = Math.floor(edge / leaves);
      const key = tileKey(origin, group, tile);
      const before = batch.get('tiles', key);
      const after = withoutNodesBetween(before, { group, tile }, { from, to, size });
      if (!equalBytes(after, before ?? new Uint8Array(0))) batch.put('tiles', key, after);
    }
  }
}
