import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import { isInternalTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import type { NodeReader } from '@grapevine/shared/merkle/tree-reader.ts';
import { withoutBody } from '../log/archived-record.ts';
import type { Segment, SegmentRecord } from '../log/segment.ts';
import { objectNameOf } from '../store/archive-blocks.ts';
import { archivedRecordBytes, withRecords } from '../store/archived-segment.ts';
import type { Batch } from '../store/batch.ts';
import { shortenSegment } from '../store/erasure-notes/loose-blocks.ts';
import { seqKey } from '../store/keys.ts';
import type { Rewrite } from '../store/replace-segments.ts';
import { entryIn } from '../store/stored-log.ts';
import type { UnfinishedWork } from './unfinished-work.ts';

type Work = Pick<UnfinishedWork, 'isNeeded'>;

/**
 * Returns the entries of a stored segment whose bodies can be removed from this node once the archive has them. Returns
 * no entries if a work queue still has to process one of them, or if removing the bodies saves no space. Internal
 * records stay, because nodes read them at any time. Throws `DataCorruption`.
 */
export function removableBodies({ firstSeq, records, ...segment }: Segment, work: Work): number[] {
  const removable: number[] = [];
  let saved = 0;
  for (const [i, { kind }] of records.entries()) {
    const entry = kind === 'entry' ? entryIn({ firstSeq, records, ...segment }, firstSeq + i) : undefined;
    if (entry?.body === undefined || entry.body.length === 0 || isInternalTopic(entry.topic)) continue;
    if (work.isNeeded(entry.topic, entry)) return [];
    removable.push(entry.seq);
    saved += entry.body.length - archivedRecordBytes;
  }
  return saved > 0 ? removable : [];
}

/**
 * Prepares to remove the bodies of the entries `seqs` from a stored segment. `copy` is the archive's copy of the
 * segment. Skips each entry that is missing from `copy`, or that does not match its hash in the Merkle tree. Returns
 * undefined if nothing is left to remove. Throws `DataCorruption`.
 */
export function removalOf(
  segment: Segment,
  seqs: readonly number[],
  copy: Segment | undefined,
  tree: NodeReader,
  hash: TreeHash,
): Rewrite | undefined {
  const { firstSeq } = segment;
  const records: SegmentRecord[] = [...segment.records];
  for (const seq of seqs) {
    const [own, other] = [segment, copy].map((one) => one?.records[seq - firstSeq]);
    const entry = entryIn(segment, seq);
    if (own?.kind !== 'entry' || other?.kind !== 'entry' || entry?.body === undefined) continue;
    const leafHash = tree.node(0, seq);
    // Both copies must match the tree. If their bytes are equal, it is enough to hash one copy.
    if (Buffer.compare(own.bytes, other.bytes) !== 0 || !equalBytes(hash.leaf(other.bytes), leafHash)) continue;
    records[seq - firstSeq] = withoutBody(own.bytes, entry, leafHash);
  }
  const after = withRecords(segment, records);
  return after.bytes.length < segment.bytes.length ? { kind: 'archive', before: segment, after } : undefined;
}

/**
 * Applies the removals of one object, if the object can still be found. Leaves out segments that have changed since
 * `removalOf`. Returns the number of bytes that this saved. Throws `DataCorruption`.
 */
export function applyRemovals(batch: Batch, removals: readonly Rewrite[]): number {
  if (removals[0] === undefined || objectNameOf(batch, removals[0].before) === undefined) return 0;
  let saved = 0;
  for (const { before, after } of removals) {
    const stored = batch.get('segments', seqKey(before.origin, before.firstSeq));
    if (stored === undefined || Buffer.compare(stored, before.bytes) !== 0) continue;
    shortenSegment(batch, { kind: 'archive', before, after });
    saved += before.bytes.length - after.bytes.length;
  }
  return saved;
}
