import { equalBytes } from '@grapevine/shared/log/bytes.ts';
import { Frontier } from '@grapevine/shared/merkle/frontier.ts';
import { peaks } from '@grapevine/shared/merkle/geometry.ts';
import { rootAt } from '@grapevine/shared/merkle/tree-reader.ts';
import { postpone } from '../../storage/retention/progress.ts';
import { lacksBodies } from '../../storage/store/archived-segment.ts';
import type { Batch } from '../../storage/store/batch.ts';
import { damaged, unlessDamaged } from '../../storage/store/damage.ts';
import { readHead } from '../../storage/store/head-record.ts';
import type { Indexes } from '../../storage/store/indexes.ts';
import type { KeyValueReader } from '../../storage/store/key-value.ts';
import { seqKey } from '../../storage/store/keys.ts';
import type { NodeRun } from '../../storage/store/log-store.ts';
import { putQuarantined, readQuarantined, type Stretch } from '../../storage/store/quarantine.ts';
import { treeOf } from '../../storage/store/stored-log.ts';
import { forgetErased } from '../../storage/views/erasure.ts';
import { settleDuplicates, showReturned } from '../../storage/views/projection.ts';
import { writeNodes } from './apply-finding.ts';
import { type FoundSegment, type LogChecks, readSegment } from './read-segment.ts';

/**
 * Puts `bytes`, a peer's copy of the first segment of a quarantined stretch, back into the log. The copy must be signed by
 * the origin and must match this node's own signed head, so a peer can neither alter the log nor introduce another branch.
 * Throws `DataDamage` with the reason if it does not match. Returns false if nothing is quarantined there any more.
 *
 * The views still list the segment's entries. Only its idempotency keys are checked again, and entries that are erased in
 * the copy are removed from the views. Bodies that were erased here but are present in the copy come back until the next
 * pass of retention.
 */
export function repairSegment(
  batch: Batch,
  indexes: Indexes,
  checks: LogChecks,
  { origin, firstSeq }: Pick<Stretch, 'origin' | 'firstSeq'>,
  bytes: Uint8Array,
  nowMs: number,
): boolean {
  const record = readQuarantined(batch, origin, firstSeq);
  const own = readHead(batch, origin);
  if (record === undefined || record.repairedMs !== undefined || own === undefined) return false;
  const found = readSegment(origin, firstSeq, bytes, checks.hash);
  const { head } = found.segment;
  if (lacksBodies(bytes)) throw refused(record, 'it has no bodies');
  if (head.size > record.endSeq) throw refused(record, `it reaches to ${head.size}`);
  if (!checks.verifier.verify(head)) throw refused(record, 'the signature of its head is not valid');
  const nodes: NodeRun[] = [];
  const tree = treeBefore(batch, origin, firstSeq, checks);
  tree.append(found.leafHashes, (level, first, hashes) => nodes.push({ level, first, hashes }));
  if (!equalBytes(tree.root(), head.root)) throw refused(record, 'it does not continue the log');
  batch.put('segments', seqKey(origin, firstSeq), bytes);
  if (!isInOwnLog(batch, found, tree, checks)) throw refused(record, 'it is of another branch of the log');
  writeNodes(batch, origin, nodes);
  putQuarantined(batch, { ...record, endSeq: head.size, repairedMs: nowMs });
  if (head.size < record.endSeq) {
    putQuarantined(batch, { ...record, firstSeq: head.size, bytes: new Uint8Array(0) });
  }
  indexes.reserve(batch, found.entries.length);
  const entries = found.entries.filter((entry) => entry !== undefined);
  showReturned(batch, found);
  postpone(batch, { origin, firstSeq, untilMs: 0 });
  // After a restart, the indexes read only entries newer than their last flush. These entries may be older.
  if (settleDuplicates(batch, indexes, entries, own.ordinal) > 0) indexes.flush(batch);
  if (entries.length < found.entries.length) forgetErased(batch, indexes, found.segment);
  return true;
}

/** Whether `tree` is a prefix of this node's log, according to its own head, its own tree, or the next segment. */
function isInOwnLog(data: KeyValueReader, { segment }: FoundSegment, tree: Frontier, checks: LogChecks): boolean {
  const { origin, head } = segment;
  const own = readHead(data, origin)?.head;
  if (own?.size === head.size) return equalBytes(own.root, head.root);
  const kept = unlessDamaged(() => rootAt(treeOf(data, origin), checks.hash, head.size));
  if (kept !== undefined && equalBytes(kept, head.root)) return true;
  const next = data.get('segments', seqKey(origin, head.size));
  const following =
    next === undefined ? undefined : unlessDamaged(() => readSegment(origin, head.size, next, checks.hash));
  if (following === undefined) return false;
  const longer = tree.clone();
  longer.append(following.leafHashes);
  return equalBytes(longer.root(), following.segment.head.root);
}

/** The tree over the first `size` entries of a log that has at least that many. Its nodes are not verified. */
export function treeBefore(data: KeyValueReader, origin: string, size: number, { hash }: LogChecks): Frontier {
  const tree = treeOf(data, origin);
  return Frontier.fromPeaks(
    hash,
    size,
    peaks(size).map(({ level, index }) => tree.node(level, index)),
  );
}

function refused({ origin, firstSeq }: Stretch, why: string) {
  return damaged(`Segment ${origin}/${firstSeq}: ${why}.`, { origin, seq: firstSeq });
}
