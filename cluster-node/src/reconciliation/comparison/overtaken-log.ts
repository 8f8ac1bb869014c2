/**
 * A log is *overtaken* if it ends inside a pruned range of the other members, for example after an old backup was
 * restored. Those members no longer have the hashes that follow this node's last entry. For example, this node has the
 * entries 0 to 149, and the others have pruned 100 to 199. This node then prunes its entries 100 to 149, and can
 * afterwards accept the whole pruned range.
 */

import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { rootAt } from '@grapevine/shared/merkle/tree-reader.ts';
import type { Archive } from '../../archive/archive.ts';
import { decodeObject, erasedIn, hasKind } from '../../archive/objects.ts';
import { requireSegment } from '../../integrity/forks/cut-log.ts';
import { joinPrunedRanges, treeBeforePrunedRange } from '../../log/pruned-range.ts';
import { isAllErased, isPrunedRange, type PrunedRange, type Segment } from '../../log/segment.ts';
import { rewindProgress } from '../../retention/progress.ts';
import { archivedNamedBy, blockStart, objectsOf } from '../../store/archive-blocks.ts';
import { notePruned } from '../../store/erasure-notes/archived-remains.ts';
import { sizeOf } from '../../store/head-record.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import type { LogStore } from '../../store/log-store.ts';
import { type EntryRange, isQuarantined, quarantinedAt } from '../../store/quarantine.ts';
import { entriesLeftIn, type LogChecks, segmentAt, treeOf } from '../../store/stored-log.ts';
import { isComplete } from '../../views/stored-entry.ts';
import { pruneSegments } from '../../views/stored-pruned-ranges.ts';
import type { StatusPoll } from '../members/status-poll.ts';
import { asVoteOnPrunedRange, verdictOnMessage } from '../members/verdicts.ts';
import type { OpenCases } from './open-cases.ts';
import type { StaleMessage, StaleMessages } from './stale-messages.ts';

export interface OvertakenParts {
  readonly store: Pick<LogStore, 'flushed' | 'maintain'>;
  readonly checks: LogChecks;
  readonly archive: Pick<Archive, 'get'> | undefined;
  readonly staleMessages: StaleMessages;
  readonly members: { newStatusPoll(): Pick<StatusPoll, 'poll'> };
}

/** Bytes of segments that one transaction removes. Commits wait a few milliseconds meanwhile. */
const stepBytes = 128 * 1024;

/**
 * Prunes the end of a log, from the start of a peer's verified pruned range on. Does nothing while any member can
 * continue the log. Messages that this node still keeps are erased only if a majority has pruned them, and after they
 * are set aside. Otherwise the function stops there, and adds the messages to `openCases`. Throws `UNAVAILABLE` if the
 * pruned range is of another branch.
 */
export async function pruneOvertakenEnd(
  parts: OvertakenParts,
  prunedRange: PrunedRange,
  openCases: OpenCases,
  stop: AbortSignal,
) {
  const { store, checks, staleMessages, members } = parts;
  const { origin } = prunedRange;
  const size = sizeOf(store.flushed, origin);
  const poll = await members.newStatusPoll().poll(origin, size);
  // A member that has pruned less than the sender of the pruned range can supply the entries before its own pruned
  // range.
  const from = Math.max(prunedRange.firstSeq, poll.prunedFrom ?? size);
  if (from >= size) return;
  requireSameBranch(parts, prunedRange);
  // A member's vote on the entry after the log's end holds for its whole pruned range.
  const votes = poll.votesOn(size).map(asVoteOnPrunedRange);
  const isOutvoted = verdictOnMessage(votes) === 'give-up';

  // Each step prunes some segments, from the end of the log backwards.
  while (!stop.aborted && sizeOf(store.flushed, origin) === size) {
    const segments = lastSegments(store.flushed, { origin, firstSeq: from, endSeq: size });
    const step = { origin, firstSeq: segments[0]?.firstSeq ?? size, endSeq: size };
    const isPruned = segments.length <= 1 && segments.every(isPrunedRange);
    if (isPruned) {
      const isStuck = step.firstSeq > from && corruptionHidesBodies(store.flushed, prunedRange, step.firstSeq - 1);
      if (isStuck) openCases.addDisputed(votes, 1);
      return;
    }

    // 1. Erasing a message needs a majority, unless this node would erase the message anyway.
    const left = segments.map(leftIn);
    const kept = left.flatMap((one) => staleMessages.keptAmong(one));
    const lasting = kept.filter(({ entry }) => !staleMessages.endsKey(entry)).length;
    if (lasting > 0 && !isOutvoted) return openCases.addMessages(votes, lasting);

    // 2. The messages must be set aside. If the log has forked inside the pruned range, this node may have the only
    //    copies.
    const archived = archivedNamedBy(store.flushed, step, prunedRange);
    const isMissingBodies = await mayBeInArchive(parts, prunedRange, segments);
    const isSaved = !isMissingBodies && (await staleMessages.saveAll(kept.filter(isComplete)));
    if (!isSaved) return openCases.addDisputed(votes, Math.max(1, kept.length));

    // 3. The messages are erased, and their segments are pruned.
    await staleMessages.erase(left, kept);
    await store.maintain((batch) => {
      const erased = lastSegments(batch, step);
      if (erased.length === 0 || !erased.every(isAllErased)) return;
      // Bodies that have left the disk meanwhile need another check of the archive.
      if (archivedNamedBy(batch, step, prunedRange).some((seq) => !archived.includes(seq))) return;
      // This node may have archived these segments before it saw the pruned range. It records their archive objects for
      // later removal, so that the log need not wait until the archive is clean.
      for (const segment of erased) notePruned(batch, segment);
      pruneSegments(batch, checks, erased);
      rewindProgress(batch, origin, from);
    });
  }
}

/**
 * Whether entry `seq` is in a corrupted segment that names an object with bodies inside the pruned range. The repair
 * refuses to prune such a segment, so only an operator can help.
 */
function corruptionHidesBodies(reader: KeyValueReader, prunedRange: PrunedRange, seq: number): boolean {
  const corrupted = quarantinedAt(reader, prunedRange.origin, seq);
  return corrupted !== undefined && archivedNamedBy(reader, corrupted, prunedRange).length > 0;
}

/**
 * Whether the archive may have bodies inside the pruned range that this node has moved off its disk. Checks the whole
 * blocks of `segments`, because an object cannot be found once its end is pruned. If a read of the archive fails, the
 * result is true.
 */
async function mayBeInArchive(
  { archive, store, staleMessages }: OvertakenParts,
  prunedRange: PrunedRange,
  segments: readonly Segment[],
) {
  const starts = new Set(segments.map(({ firstSeq }) => blockStart(firstSeq)));
  for (const object of [...starts].flatMap((start) => objectsOf(store.flushed, prunedRange.origin, start) ?? [])) {
    const archived = object.segments.filter((one) => one.firstSeq >= prunedRange.firstSeq && hasKind(one, 'archived'));
    const kept = archived.flatMap((segment) => staleMessages.keptAmong(leftIn(segment)));
    if (archive === undefined && kept.length > 0) return true;
    if (kept.length === 0 && !object.isIncomplete) continue;
    const found = await archive?.get(object.name).catch(() => ({ bytes: new Uint8Array(0) }));
    const erased = new Set(erasedIn([...decodeObject(found).segments.values()]));
    if (found !== undefined && (object.isIncomplete || kept.some(({ entry }) => !erased.has(entry.seq)))) return true;
  }
  return false;
}

function leftIn(segment: Segment): StaleMessage {
  return { origin: segment.origin, seqs: entriesLeftIn(segment).map(({ seq }) => seq) };
}

/**
 * Throws unless the pruned range continues the entries that this node has before it. Otherwise the log has forked, and
 * this node could not accept the pruned range even after pruning its own end.
 */
function requireSameBranch(parts: OvertakenParts, prunedRange: PrunedRange): void {
  if (continuesOwnLog(parts, prunedRange)) return;
  const found = `The log of origin ${prunedRange.origin} cannot continue: it forked before a part that is pruned.`;
  throw new GrapevineError('UNAVAILABLE', `${found} Start this node with an empty data directory.`);
}

function continuesOwnLog({ store, checks: { hash } }: OvertakenParts, prunedRange: PrunedRange): boolean {
  const { origin, firstSeq } = prunedRange;
  if (!isQuarantined(store.flushed, origin, firstSeq)) {
    const own = segmentAt(store.flushed, origin, firstSeq);
    if (isPrunedRange(own))
      return own.head.size >= prunedRange.head.size || joinPrunedRanges(hash, own, prunedRange) !== undefined;
    // In one branch, segments begin at the same entries on all nodes.
    if (own?.firstSeq !== firstSeq) return false;
  }
  return equalBytes(
    rootAt(treeOf(store.flushed, origin), hash, firstSeq),
    treeBeforePrunedRange(hash, prunedRange).root(),
  );
}

/**
 * Returns the last segments of a range, as many as one transaction can take. Stops at a corrupted segment, whose
 * repair waits until the segments after it are pruned.
 */
function lastSegments(reader: KeyValueReader, { origin, firstSeq, endSeq }: EntryRange): Segment[] {
  const segments: Segment[] = [];
  let end = endSeq;
  let bytes = 0;
  while (end > firstSeq && bytes < stepBytes) {
    if (isQuarantined(reader, origin, end - 1)) break;
    const segment = requireSegment(reader, origin, end - 1);
    segments.push(segment);
    end = segment.firstSeq;
    bytes += segment.bytes.length;
  }
  return segments.reverse();
}
