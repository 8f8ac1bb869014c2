import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import { joinPrunedRanges, treeAfterPrunedRange } from '../log/pruned-range.ts';
import { isPrunedRange } from '../log/segment.ts';
import { TileWriter } from '../log/tiles.ts';
import { unlessMalformed } from '../log/unless-malformed.ts';
import { withRecords } from '../store/archived-segment.ts';
import type { Batch } from '../store/batch.ts';
import { noteErasure } from '../store/erasure-notes/erased-blocks.ts';
import { noteMissed } from '../store/erasure-notes/missed-entries.ts';
import { encodeHeadRecord, readHead, sizeOf } from '../store/head-record.ts';
import type { Indexes } from '../store/indexes/indexes.ts';
import { originKey, tileKey } from '../store/keys.ts';
import type { CheckedSegment } from '../store/log-store.ts';
import { replaceSegments } from '../store/replace-segments.ts';
import { prunedRangeAt } from '../store/stored-log.ts';
import { writeNodes } from '../store/tree-changes.ts';
import { noteUnseen } from './erasure/horizons.ts';
import { projectSegment } from './projection.ts';
import { settlePrunedRange } from './stored-pruned-ranges.ts';

/**
 * Appends a segment to its log, and updates the tree and the views. Throws `UNAVAILABLE` if no ordinal is left for a
 * new origin.
 */
export function appendSegment(batch: Batch, indexes: Indexes, checked: CheckedSegment): void {
  const { segment, nodes } = checked;
  const { origin, firstSeq, head } = segment;
  // A pruned range needs space for two ids in the index. The tree can keep the leaf at each end of the range, and the
  // next start adds these two leaves to the index like any other id.
  indexes.reserve(batch, isPrunedRange(segment) ? 2 : segment.records.length);
  const last = readHead(batch, origin);
  // A peer sends a segment without its bodies if the archive has lost them.
  const isBodiless = segment.records.some(({ kind }) => kind === 'archived');
  const after = isBodiless ? withRecords(segment, segment.records) : segment;
  replaceSegments(batch, { kind: 'append', size: last?.head.size ?? 0, after });
  const ordinal = last?.ordinal ?? indexes.ordinals.assign(batch, origin);
  batch.put('heads', originKey(origin), encodeHeadRecord({ ordinal, head }));
  if (isPrunedRange(segment) || checked.entries.includes(undefined)) {
    noteMissed(batch, segment);
    noteErasure(batch, origin, firstSeq);
  }
  if (isPrunedRange(segment)) {
    writeNodes(batch, origin, nodes);
    settlePrunedRange(batch, segment);
    noteUnseen(batch, segment);
    return;
  }
  appendNodes(batch, checked);
  projectSegment(batch, indexes, checked, ordinal);
}

function appendNodes(batch: Batch, { segment: { origin }, nodes }: CheckedSegment): void {
  const grown = unlessMalformed(() => {
    const tiles = new TileWriter((group, tile) => batch.get('tiles', tileKey(origin, group, tile)));
    for (const { level, first, hashes } of nodes) tiles.add(level, first, hashes);
    return [...tiles.take()];
  });
  // A lost tile must not block commits. Its earlier nodes stay missing until the scrub computes them again.
  if (grown === undefined) writeNodes(batch, origin, nodes);
  else for (const { group, tile, bytes } of grown) batch.put('tiles', tileKey(origin, group, tile), bytes);
}

/**
 * Returns `segments` as they have to be appended: a pruned range that starts inside the last pruned range of its log is
 * joined with that range. Returns an error if any other segment does not start at the end of its log (invariant D3).
 */
export function fitToLogs(
  batch: Batch,
  hash: TreeHash,
  segments: readonly CheckedSegment[],
): CheckedSegment[] | RangeError {
  const sizes = new Map<string, number>();
  const fitted: CheckedSegment[] = [];
  for (const checked of segments) {
    const { origin, firstSeq, head } = checked.segment;
    const size = sizes.get(origin) ?? sizeOf(batch, origin);
    const fit = firstSeq === size ? checked : joinedWithLast(batch, hash, checked, size);
    if (fit === undefined)
      return new RangeError(`Expected a segment of ${origin} that starts at ${size}, found ${firstSeq}.`);
    fitted.push(fit);
    sizes.set(origin, head.size);
  }
  return fitted;
}

function joinedWithLast(
  batch: Batch,
  hash: TreeHash,
  checked: CheckedSegment,
  size: number,
): CheckedSegment | undefined {
  const { segment } = checked;
  const last = prunedRangeAt(batch, segment.origin, segment.firstSeq);
  if (!isPrunedRange(segment) || last?.head.size !== size || segment.head.size <= size) return undefined;
  const joined = joinPrunedRanges(hash, last, segment);
  return joined && { ...checked, segment: joined, nodes: treeAfterPrunedRange(hash, joined).nodes };
}
