import type { Segment } from '../../log/segment.ts';
import { spanning } from '../../store/erasure-notes/pending-checks.ts';
import type { LogStore } from '../../store/log-store.ts';
import { type EntryRange, quarantinedAt } from '../../store/quarantine.ts';
import type { Poll } from '../members/poll.ts';
import type { StatusPoll } from '../members/status-poll.ts';
import { nextSegments } from './holdings.ts';

export interface WalkParts {
  readonly store: Pick<LogStore, 'flushed'>;
  /** Lets other work of the node run between two parts of a log. */
  readonly pause: () => Promise<void>;
}

/** About a thousand entries of a log, with the other members' votes on these entries. */
export interface PolledPart extends EntryRange {
  /** This node's segments. They can reach beyond the part at both ends. */
  readonly segments: readonly Segment[];
  readonly poll: Poll;
}

export interface Search {
  readonly statusPoll: Pick<StatusPoll, 'poll'>;
  /** The members are asked only about parts that have a segment for which this is true. */
  readonly isRelevant: (segment: Segment) => boolean;
  /** Acts on the votes. Returns the entries that stay undecided. */
  readonly decide: (part: PolledPart) => Promise<readonly number[]>;
}

/**
 * Compares a range with the other members, part by part. Returns the range that has to be compared again, if any.
 * Throws `DataCorruption`.
 */
export async function walkRange(
  { store, pause }: WalkParts,
  { statusPoll, isRelevant, decide }: Search,
  range: EntryRange,
  stop: AbortSignal,
): Promise<EntryRange | undefined> {
  const { origin } = range;
  let rest: EntryRange | undefined;
  for (let firstSeq = range.firstSeq; firstSeq < range.endSeq; await pause()) {
    stop.throwIfAborted();
    // Corrupted entries are skipped, because their repair may be waiting for the removal of a later stale message. The
    // repair then causes another comparison.
    const corrupted = quarantinedAt(store.flushed, origin, firstSeq);
    const segments = corrupted === undefined ? nextSegments(store.flushed, origin, firstSeq) : [];
    // If there is neither corruption nor a segment, the log was shortened after a fork, and the walk ends.
    let endSeq = Math.min(range.endSeq, corrupted?.endSeq ?? segments.at(-1)?.head.size ?? range.endSeq);
    if (segments.some(isRelevant)) {
      const poll = await statusPoll.poll(origin, firstSeq);
      endSeq = Math.min(endSeq, poll.endSeq);
      const undecided = await decide({ origin, firstSeq, endSeq, segments, poll });
      for (const seq of undecided) {
        // The range to compare again extends to the end of the entry's segment. Pruning checks only whether a segment's
        // last entry is in that range, and must not prune a segment with an undecided entry.
        const end = segments.find(({ head }) => seq < head.size)?.head.size ?? endSeq;
        rest = spanning({ origin, firstSeq: seq, endSeq: end }, rest);
      }
    }
    firstSeq = endSeq;
  }
  return rest;
}
