import { hasBrokenObject } from '../../archive/broken-objects.ts';
import { isAllErased, isPrunedRange, type Segment } from '../../log/segment.ts';
import type { CommonHistory } from '../../retention/grace-period.ts';
import type { Slice } from '../../retention/slice.ts';
import { blockEntries } from '../../store/archive-blocks.ts';
import { unlessCorrupted } from '../../store/corruption.ts';
import { forgetNotes, hasNotes, usesArchive } from '../../store/erasure-notes/archived-remains.ts';
import type { ErasedBlock } from '../../store/erasure-notes/erased-blocks.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import { seqKey, seqOfKey } from '../../store/keys.ts';
import { decodeStoredSegment, type LogChecks, prunedRangeAt, segmentAt } from '../../store/stored-log.ts';
import { pruneSegments } from '../../views/stored-pruned-ranges.ts';

export interface PruneParts {
  readonly common: CommonHistory;
  readonly checks: LogChecks;
  /**
   * Whether the configuration names no archive. A node that once had an archive still records its erasures, in case the
   * archive comes back, but only until the erased entries are due for pruning.
   */
  readonly isArchiveOff?: boolean;
}

/** What became of a block. */
export interface PrunedBlock {
  readonly entries: number;
  /**
   * Where pruning continues: a sequence number if the slice was full, `later` if the rest has to wait for other nodes
   * or the archive, or `done` if the block is finished.
   */
  readonly next: number | 'later' | 'done';
}

/**
 * Replaces each completely erased segment of a block by a pruned range, and joins neighbouring pruned ranges. Skips
 * corrupted segments; their repair queues the block again.
 */
export function pruneBlock(slice: Slice, parts: PruneParts, block: ErasedBlock): PrunedBlock {
  const { checks, common, isArchiveOff = false } = parts;
  const { batch } = slice;
  const { origin, start } = block;
  // The archive may still have erased messages of this block, and the node needs the segments to find them there.
  if (isArchiveOff) forgetNotes(batch, { origin, seq: start });
  else if (hasNotes(batch, { origin, seq: start })) return { entries: 0, next: 'later' };
  const { erased, next } = erasedSegments(slice, common, block);
  // An object that is marked as broken may still contain erased messages too.
  const isBroken = !isArchiveOff && slice.unlessCorrupted(() => hasBrokenObject(batch, erased)) !== false;
  if (isBroken) return { entries: 0, next: 'later' };
  let entries = 0;
  for (const neighbours of groupNeighbours(erased)) {
    const prunable = usesArchive(batch) ? keepingObjectName(batch, block, neighbours) : neighbours;
    const pruned = slice.unlessCorrupted(() => pruneSegments(batch, checks, withPrunedRangesAround(batch, prunable)));
    // The tree is corrupted. Its repair does not queue the block again, so the block has to stay in the queue.
    if (pruned === undefined) return { entries, next: 'later' };
    entries += pruned;
  }
  return { entries, next };
}

/** Checking the signature of a new pruned range and changing its tiles takes as long as reading this many bytes. */
const prunedRangeCost = 8 * 1024;

function erasedSegments(
  slice: Slice,
  common: CommonHistory,
  { origin, start, next }: ErasedBlock,
): { readonly erased: readonly Segment[]; readonly next: PrunedBlock['next'] } {
  const erased: Segment[] = [];
  const range = { from: seqKey(origin, next), to: seqKey(origin, start + blockEntries) };
  for (const [key, bytes] of slice.batch.range('segments', range)) {
    const firstSeq = seqOfKey(key);
    if (slice.isFull) return { erased, next: firstSeq };
    slice.spend(bytes.length);
    const segment = slice.unlessCorrupted(() => decodeStoredSegment(origin, firstSeq, bytes));
    if (segment === undefined || !isAllErased(segment)) continue;
    if (!common.includes({ origin, seq: segment.head.size - 1 })) return { erased, next: 'later' };
    if (erased.at(-1)?.head.size !== firstSeq) slice.spend(prunedRangeCost);
    erased.push(segment);
  }
  return { erased, next: 'done' };
}

function groupNeighbours(segments: readonly Segment[]): Segment[][] {
  const groups: Segment[][] = [];
  for (const segment of segments) {
    const group = groups.at(-1);
    if (group?.at(-1)?.head.size === segment.firstSeq) group.push(segment);
    else groups.push([segment]);
  }
  return groups;
}

function withPrunedRangesAround(reader: KeyValueReader, neighbours: readonly Segment[]): Segment[] {
  const first = neighbours[0];
  const last = neighbours.at(-1);
  if (first === undefined || last === undefined) return [];
  const before = first.firstSeq === 0 ? undefined : prunedRangeAt(reader, first.origin, first.firstSeq - 1);
  return [before, ...neighbours, prunedRangeAt(reader, last.origin, last.head.size)].filter((one) => one !== undefined);
}

/**
 * Returns the segments among `neighbours` that may be pruned on a node with an archive. A block's object in the archive
 * is named after the block's last segment, so that segment stays until all other segments of the block are pruned too.
 */
function keepingObjectName(
  reader: KeyValueReader,
  { origin, start }: ErasedBlock,
  neighbours: readonly Segment[],
): readonly Segment[] {
  const last = neighbours.at(-1);
  if (last === undefined || isPrunedRange(last) || last.head.size < start + blockEntries) return neighbours;
  const from = withPrunedRangesAround(reader, neighbours)[0]?.firstSeq ?? start;
  const previous = from <= start ? undefined : unlessCorrupted(() => segmentAt(reader, origin, from - 1));
  const isWholeBlock = from <= start || (previous !== undefined && previous.firstSeq < start);
  return isWholeBlock ? neighbours : neighbours.slice(0, -1);
}
