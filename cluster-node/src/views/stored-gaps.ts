/** Makes gaps from this node's own tree, and puts them in the place of segments. */

import type { SignedHead } from '@grapevine/shared/log/head.ts';
import { gapOf } from '../log/gap.ts';
import { type Gap, isGap, type Segment } from '../log/segment.ts';
import type { Batch } from '../store/batch.ts';
import { corrupted } from '../store/corruption.ts';
import { countDeadRecords } from '../store/erasure-notes/dead-records.ts';
import { forgetRequested } from '../store/erasure-notes/erased-on-request.ts';
import { forgetBlocksIn } from '../store/erasure-notes/loose-blocks.ts';
import type { KeyValueReader } from '../store/key-value.ts';
import { replaceSegments } from '../store/replace-segments.ts';
import { gapsMark, mayHaveGaps } from '../store/schema.ts';
import { type LogChecks, treeOf } from '../store/stored-log.ts';
import { pruneTiles } from '../store/tree-changes.ts';

/**
 * The gap from `firstSeq` to `head`. Throws `DataCorruption` unless the stored tree leads to a head with a valid
 * signature.
 */
export function provenGap(reader: KeyValueReader, checks: LogChecks, firstSeq: number, head: SignedHead): Gap {
  const { origin, size } = head;
  const gap = gapOf(checks.hash, treeOf(reader, origin), firstSeq, head);
  if (gap !== undefined && checks.verifier.verify(head)) return gap;
  throw corrupted(`The stored tree of ${origin} does not lead to a signed head at ${size}.`, { origin, seq: size - 1 });
}

/**
 * Removes the tree nodes and notes that a newly stored gap makes needless. The tree must have its hashes, and the views
 * none of its entries.
 */
export function settleGap(batch: Batch, gap: Gap): void {
  const { origin, firstSeq, head } = gap;
  pruneTiles(batch, gap);
  forgetBlocksIn(batch, gap);
  forgetRequested(batch, { origin, firstSeq, endSeq: head.size });
  if (!mayHaveGaps(batch)) batch.add(gapsMark);
}

/**
 * Replaces neighbouring segments and gaps, whose entries are all erased, by one gap. Returns the number of entries
 * that this has pruned. Throws `DataCorruption` without any change.
 */
export function pruneSegments(batch: Batch, checks: LogChecks, segments: readonly Segment[]): number {
  const first = segments[0];
  const last = segments.at(-1);
  if (first === undefined || last === undefined || (first === last && isGap(first))) return 0;
  const gap = provenGap(batch, checks, first.firstSeq, last.head);
  replaceSegments(batch, { kind: 'prune', before: segments, after: gap });
  settleGap(batch, gap);
  const entries = segments.reduce((sum, { records }) => sum + records.length, 0);
  countDeadRecords(batch, entries);
  return entries;
}
