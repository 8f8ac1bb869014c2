/**
 * A log is *overtaken* if it ends inside a gap of the other members, for example after an old backup was restored. They
 * no longer have the hashes with which it could continue. So this node prunes its own last entries, and can then accept
 * their gap.
 */

import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { rootAt } from '@grapevine/shared/merkle/tree-reader.ts';
import { requireSegment } from '../../../integrity/forks/cut-log.ts';
import { joinGaps, treeBeforeGap } from '../../../log/gap.ts';
import { type Gap, isAllErased, isGap, type Segment } from '../../../log/segment.ts';
import { notePruned } from '../../erasure-notes/archived-remains.ts';
import { sizeOf } from '../../store/head-record.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import type { LogStore } from '../../store/log-store.ts';
import { isQuarantined, type Stretch } from '../../store/quarantine.ts';
import { entriesLeftIn, type LogChecks, segmentAt, treeOf } from '../../store/stored-log.ts';
import { pruneSegments } from '../../views/stored-gaps.ts';
import type { RollCall } from '../members/roll-call.ts';
import { verdictOnMessage } from '../members/verdicts.ts';
import { rewindProgress } from '../retention/progress.ts';
import type { Leftovers } from './leftovers.ts';
import type { OpenCases } from './open-cases.ts';

export interface OvertakenParts {
  readonly store: Pick<LogStore, 'flushed' | 'maintain'>;
  readonly checks: LogChecks;
  readonly leftovers: Leftovers;
  readonly members: { newRollCall(): Pick<RollCall, 'poll'> };
}

/** Bytes of segments that one transaction removes. Commits wait a few milliseconds meanwhile. */
const stepBytes = 128 * 1024;

/**
 * Prunes the end of a log, from the start of a peer's verified gap on. Does nothing while any member can continue the
 * log. Stops at messages that this node keeps, unless a majority has pruned them, and adds them to `openCases`. Throws
 * `UNAVAILABLE` if the gap is of another branch.
 */
export async function pruneOvertakenEnd(parts: OvertakenParts, gap: Gap, openCases: OpenCases, stop: AbortSignal) {
  const { store, checks, leftovers, members } = parts;
  const { origin } = gap;
  const size = sizeOf(store.flushed, origin);
  const poll = await members.newRollCall().poll(origin, size);
  const from = Math.max(gap.firstSeq, poll.prunedFrom ?? size);
  if (from >= size) return;
  requireSameBranch(parts, gap);
  // A member's vote on the entry after the log's end holds for its whole gap. All votes are taken as current, because
  // this node cannot receive the members' entries before it has pruned its own. A fork must not stop this log either.
  const votes = poll.votesOn(size).map((vote) => ({ ...vote, isCurrent: true, fork: 'none' as const }));
  while (!stop.aborted && sizeOf(store.flushed, origin) === size) {
    const last = lastSegments(store.flushed, { origin, firstSeq: from, endSeq: size });
    if (last.length <= 1 && last.every(isGap)) return;
    // Segments that are newer than the whole gap are of another branch, which the majority has never had.
    const branch = last.filter(({ head }) => head.hlc > gap.head.hlc);
    const [segments, areOnlyCopies] = branch.every(isGap) ? [last, false] : [branch, true];
    const left = segments.map((segment) => ({ origin, seqs: entriesLeftIn(segment).map(({ seq }) => seq) }));
    const kept = left.flatMap((one) => leftovers.keptAmong(one)).filter(({ entry }) => !leftovers.endsKey(entry));
    if (kept.length > 0 && verdictOnMessage(votes) !== 'give-up') return openCases.addMessages(votes, kept.length);
    const isRemoved = await leftovers.remove(left, areOnlyCopies);
    if (!isRemoved) return openCases.addMessages(votes, left.flatMap(({ seqs }) => seqs).length, true);
    await store.maintain((batch) => {
      const erased = lastSegments(batch, { origin, firstSeq: segments[0]?.firstSeq ?? from, endSeq: size });
      if (erased.length === 0 || !erased.every(isAllErased)) return;
      // This node may have archived these segments before it saw the gap. It notes their objects for later removal, so
      // that the log need not wait until the archive is clean.
      for (const segment of erased) notePruned(batch, segment);
      pruneSegments(batch, checks, erased);
      if (areOnlyCopies) rewindProgress(batch, origin, from);
    });
  }
}

/**
 * Throws unless the gap continues the entries that this node has before it. Otherwise the log has forked, and this node
 * could not accept the gap even after pruning its own end.
 */
function requireSameBranch({ store, checks: { hash } }: OvertakenParts, gap: Gap): void {
  const isDamaged = isQuarantined(store.flushed, gap.origin, gap.firstSeq);
  const own = isDamaged ? undefined : segmentAt(store.flushed, gap.origin, gap.firstSeq);
  const rootBefore = (): Uint8Array => rootAt(treeOf(store.flushed, gap.origin), hash, gap.firstSeq);
  const isSame = isGap(own)
    ? own.head.size >= gap.head.size || joinGaps(hash, own, gap) !== undefined
    : (isDamaged || own?.firstSeq === gap.firstSeq) && equalBytes(rootBefore(), treeBeforeGap(hash, gap).root());
  if (isSame) return;
  const found = `The log of origin ${gap.origin} cannot continue: it forked before a part that is pruned.`;
  throw new GrapevineError('UNAVAILABLE', `${found} Start this node with an empty data folder.`);
}

/**
 * Returns the last segments of a stretch, as many as one transaction can take. Stops at a damaged segment, whose repair
 * waits until the segments after it are pruned.
 */
function lastSegments(reader: KeyValueReader, { origin, firstSeq, endSeq }: Stretch): Segment[] {
  const segments: Segment[] = [];
  for (let [end, bytes] = [endSeq, 0]; end > firstSeq && bytes < stepBytes; ) {
    if (isQuarantined(reader, origin, end - 1)) break;
    const segment = requireSegment(reader, origin, end - 1);
    segments.push(segment);
    end = segment.firstSeq;
    bytes += segment.bytes.length;
  }
  return segments.reverse();
}
