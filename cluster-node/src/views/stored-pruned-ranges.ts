/** Makes pruned ranges from this node's own tree, and stores them instead of segments. */

import type { SignedHead } from '@grapevine/shared/log/head.ts';
import { prunedRangeOf } from '../log/pruned-range.ts';
import { isPrunedRange, type PrunedRange, type Segment } from '../log/segment.ts';
import type { Batch } from '../store/batch.ts';
import { corrupted } from '../store/corruption.ts';
import { countDeadRecords } from '../store/erasure-notes/dead-records.ts';
import { forgetRequested } from '../store/erasure-notes/erased-on-request.ts';
import { forgetBlocksIn } from '../store/erasure-notes/loose-blocks.ts';
import type { KeyValueReader } from '../store/key-value.ts';
import { replaceSegments } from '../store/replace-segments.ts';
import { mayHavePrunedRanges, prunedRangesMark } from '../store/schema.ts';
import { type LogChecks, treeOf } from '../store/stored-log.ts';
import { pruneTiles } from '../store/tree-changes.ts';

/**
 * The pruned range from `firstSeq` to `head`. Throws `DataCorruption` unless the stored tree leads to a head with a
 * valid signature.
 */
export function provenPrunedRange(
  reader: KeyValueReader,
  checks: LogChecks,
  firstSeq: number,
  head: SignedHead,
): PrunedRange {
  const { origin, size } = head;
  const prunedRange = prunedRangeOf(checks.hash, treeOf(reader, origin), firstSeq, head);
  if (prunedRange !== undefined && checks.verifier.verify(head)) return prunedRange;
  throw corrupted(`The stored tree of ${origin} does not lead to a signed head at ${size}.`, { origin, seq: size - 1 });
}

/**
 * Removes the tree nodes and notes that a newly stored pruned range makes needless. The tree must have the range's
 * hashes, and the views must list none of the range's entries.
 */
export function settlePrunedRange(batch: Batch, prunedRange: PrunedRange): void {
  const { origin, firstSeq, head } = prunedRange;
  pruneTiles(batch, prunedRange);
  forgetBlocksIn(batch, prunedRange);
  forgetRequested(batch, { origin, firstSeq, endSeq: head.size });
  if (!mayHavePrunedRanges(batch)) batch.add(prunedRangesMark);
}

/**
 * Replaces neighbouring segments and pruned ranges, whose entries are all erased, by one pruned range. Returns the
 * number of entries that this has pruned. Throws `DataCorruption` without any change.
 */
export function pruneSegments(batch: Batch, checks: LogChecks, segments: readonly Segment[]): number {
  const first = segments[0];
  const last = segments.at(-1);
  if (first === undefined || last === undefined || (first === last && isPrunedRange(first))) return 0;
  const prunedRange = provenPrunedRange(batch, checks, first.firstSeq, last.head);
  replaceSegments(batch, { kind: 'prune', before: segments, after: prunedRange });
  settlePrunedRange(batch, prunedRange);
  const entries = segments.reduce((sum, { records }) => sum + records.length, 0);
  countDeadRecords(batch, entries);
  return entries;
}
