import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import type { SignedHead } from '@grapevine/shared/log/head.ts';
import { isInternalTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { Frontier } from '@grapevine/shared/merkle/frontier.ts';
import { hashAt } from '@grapevine/shared/merkle/tree-hash.ts';
import { rootAt } from '@grapevine/shared/merkle/tree-reader.ts';
import type { LocalEntry } from '../../log/archived-record.ts';
import { leadsToHead } from '../../log/pruned-range.ts';
import { decodeSegment, isAllErased, isPrunedRange, type PrunedRange, type SegmentRecord } from '../../log/segment.ts';
import { frontierAt, withSegment } from '../../replication/core/commits/grow-tree.ts';
import { postpone } from '../../retention/progress.ts';
import { archivedNamedBy } from '../../store/archive-blocks.ts';
import { isMissingBodies, withRecords } from '../../store/archived-segment.ts';
import type { Batch } from '../../store/batch.ts';
import { corrupted, readStored, unlessCorrupted } from '../../store/corruption.ts';
import { noteErasure } from '../../store/erasure-notes/erased-blocks.ts';
import { hasEverPruned } from '../../store/erasure-notes/kept-since.ts';
import { noteMissed, noteRepaired } from '../../store/erasure-notes/missed-entries.ts';
import { markUnverified } from '../../store/erasure-notes/unconfirmed-entries.ts';
import { readHead } from '../../store/head-record.ts';
import type { Indexes } from '../../store/indexes/indexes.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import { seqKey } from '../../store/keys.ts';
import { type EntryRange, putQuarantined, type Quarantined, readQuarantined } from '../../store/quarantine.ts';
import { replaceSegments } from '../../store/replace-segments.ts';
import { type LogChecks, segmentAt, treeOf } from '../../store/stored-log.ts';
import { writeNodes } from '../../store/tree-changes.ts';
import { isHidden } from '../../views/duplicates.ts';
import { forgetErased } from '../../views/erasure/erasure.ts';
import { projectReturned } from '../../views/projection.ts';
import { provenPrunedRange, settlePrunedRange } from '../../views/stored-pruned-ranges.ts';
import { isPosted, postingPositionOf } from '../../views/topic-postings.ts';
import { type FoundSegment, readSegment } from './read-segment.ts';
import { restoreIds } from './restore-ids.ts';

/**
 * Puts `bytes`, a peer's copy of the first segment of a quarantined range, back into the log. The copy must be signed
 * by the origin and must match this node's own signed head, so a peer can neither alter the log nor introduce another
 * branch. Throws `DataCorruption` with the reason if the copy does not match. Returns false if nothing is quarantined
 * there any more.
 *
 * The views still list the segment's entries. Only its idempotency keys are checked again, and entries that are erased
 * in the copy are removed from the views. Bodies that were erased here but are present in the copy come back until the
 * next pass of retention, unless this node prunes.
 */
export function repairSegment(
  batch: Batch,
  indexes: Indexes,
  checks: LogChecks,
  { origin, firstSeq }: Pick<EntryRange, 'origin' | 'firstSeq'>,
  bytes: Uint8Array,
  nowMs: number,
): boolean {
  const record = readQuarantined(batch, origin, firstSeq);
  const own = readHead(batch, origin);
  if (record === undefined || record.repairedMs !== undefined || own === undefined) return false;
  const prunedRange = prunedRangeIn(bytes);
  if (prunedRange !== undefined) {
    markRepaired(batch, record, repairWithPrunedRange(batch, indexes, checks, record, prunedRange), nowMs);
    return true;
  }
  const copy = readSegment(origin, firstSeq, bytes, checks.hash);
  const found = hasEverPruned(batch) ? withoutErasedHere(batch, copy) : copy;
  const { head } = found.segment;
  if (isMissingBodies(bytes)) throw refused(record, 'it has no bodies');
  if (head.size > record.endSeq) throw refused(record, `it reaches to ${head.size}`);
  if (!checks.verifier.verify(head)) throw refused(record, 'the signature of its head is not valid');
  const grown = withSegment(checks.hash, frontierAt(checks.hash, treeOf(batch, origin), firstSeq), found);
  if (grown === undefined) throw refused(record, 'it does not continue the log');
  replaceSegments(batch, { kind: 'repair', after: found.segment });
  if (!isInOwnLog(batch, found, grown.frontier, checks)) throw refused(record, 'it is of another branch of the log');
  writeNodes(batch, origin, grown.nodes);
  markRepaired(batch, record, head.size, nowMs);
  restoreIds(batch, indexes, origin, grown.nodes);
  projectReturned(batch, indexes, found, own.ordinal);
  noteRepaired(batch);
  postpone(batch, { origin, firstSeq, untilMs: 0 });
  if (found.entries.includes(undefined)) {
    forgetErased(batch, indexes, found.segment);
    markUnverified(batch, found.segment);
  }
  return true;
}

/**
 * Returns a peer's copy without the messages that this node's views do not list. The peer may have missed their
 * erasure, whose record is gone. If the messages should be here, the comparison with the other members fetches them.
 */
function withoutErasedHere(data: Batch, copy: FoundSegment): FoundSegment {
  const position = postingPositionOf(copy.segment);
  const isListed = (entry: LocalEntry, i: number): boolean =>
    isInternalTopic(entry.topic) || isHidden(data, entry) || isPosted(data, entry.topic, position, i);
  const entries = copy.entries.map((entry, i) => (entry !== undefined && isListed(entry, i) ? entry : undefined));
  const records = copy.segment.records.map(
    (record, i): SegmentRecord => (entries[i] ? record : { kind: 'erased', leafHash: hashAt(copy.leafHashes, i) }),
  );
  return { ...copy, entries, segment: withRecords(copy.segment, records) };
}

/** Ends the quarantine of the entries before `endSeq`. */
function markRepaired(batch: Batch, record: Quarantined, endSeq: number, nowMs: number): void {
  putQuarantined(batch, { ...record, endSeq: Math.min(endSeq, record.endSeq), repairedMs: nowMs });
  if (endSeq < record.endSeq) putQuarantined(batch, { ...record, firstSeq: endSeq, bytes: new Uint8Array(0) });
  noteErasure(batch, record.origin, record.firstSeq);
}

function prunedRangeIn(bytes: Uint8Array): PrunedRange | undefined {
  const copy = unlessCorrupted(() => readStored('Copy', () => decodeSegment(bytes)));
  return isPrunedRange(copy) ? copy : undefined;
}

/**
 * Prunes a quarantined range as far as a peer's pruned range reaches, and returns where the new pruned range ends. Its
 * hashes come from this node's own tree, and no readable message is removed.
 */
function repairWithPrunedRange(
  batch: Batch,
  indexes: Indexes,
  checks: LogChecks,
  range: EntryRange,
  copy: PrunedRange,
): number {
  const { origin, firstSeq, endSeq } = range;
  const covers = copy.origin === origin && copy.firstSeq <= firstSeq && firstSeq < copy.head.size;
  if (!covers || !leadsToHead(checks.hash, copy) || !checks.verifier.verify(copy.head)) {
    throw refused(range, 'it is no valid pruned range around this place');
  }
  const head = copy.head.size <= endSeq ? copy.head : headAfter(batch, range);
  const prunedRange = provenPrunedRange(batch, checks, firstSeq, head);
  const archived = archivedNamedBy(batch, { origin, firstSeq, endSeq: head.size }, copy);
  if (archived.length > 0) throw refused(range, 'it is a pruned range over messages that this node has in the archive');
  // The order matters: `forgetErased` has to read the stored pruned range, and the ids that `settlePrunedRange` removes
  // from the tree.
  replaceSegments(batch, { kind: 'repair', after: prunedRange });
  forgetErased(batch, indexes, prunedRange);
  settlePrunedRange(batch, prunedRange);
  noteMissed(batch, prunedRange);
  return head.size;
}

/** The first head from the end of a range on that this node still has, if only erased entries lie in between. */
function headAfter(batch: Batch, range: EntryRange): SignedHead {
  const next = segmentAt(batch, range.origin, range.endSeq);
  const head = (next ?? readHead(batch, range.origin))?.head;
  if (head !== undefined && (next === undefined || isAllErased(next))) return head;
  throw refused(range, 'it is a pruned range over messages that this node still has');
}

/** Whether `tree` is a prefix of this node's log, according to its own head, its own tree, or the next segment. */
function isInOwnLog(data: KeyValueReader, { segment }: FoundSegment, tree: Frontier, checks: LogChecks): boolean {
  const { origin, head } = segment;
  const own = readHead(data, origin)?.head;
  if (own?.size === head.size) return equalBytes(own.root, head.root);
  const kept = unlessCorrupted(() => rootAt(treeOf(data, origin), checks.hash, head.size));
  if (kept !== undefined && equalBytes(kept, head.root)) return true;
  const next = data.get('segments', seqKey(origin, head.size));
  const following =
    next === undefined ? undefined : unlessCorrupted(() => readSegment(origin, head.size, next, checks.hash));
  return following !== undefined && withSegment(checks.hash, tree, following) !== undefined;
}

function refused({ origin, firstSeq }: EntryRange, why: string) {
  return corrupted(`Segment ${origin}/${firstSeq}: ${why}.`, { origin, seq: firstSeq });
}
