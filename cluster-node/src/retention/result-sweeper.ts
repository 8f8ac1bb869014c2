import { resultsTopic } from '@grapevine/shared/log/internal-topics.ts';
import { unconfirmedEntries } from '../store/erasure-notes/unconfirmed-entries.ts';
import { entryIn } from '../store/stored-log.ts';
import { type OrderPosition, walkForward } from '../views/postings.ts';
import { DueEntries } from './due-entries.ts';
import { MissingJobs } from './missing-jobs.ts';
import type { Slice } from './slice.ts';
import { Sweeper, type SweeperParts } from './sweeper.ts';

/**
 * Erases the results of jobs that are erased or pruned. Readers do not get such a result even while it is still stored.
 * Each search reads all results, because a result can arrive at any time after its job is gone.
 */
export class ResultSweeper extends Sweeper<OrderPosition> {
  constructor(parts: SweeperParts) {
    const missing = parts.grace && new MissingJobs(parts.grace);
    super(parts, { name: 'results', everyMs: 10_000, step: (...step) => eraseResults(missing, ...step) });
  }
}

function eraseResults(
  missing: MissingJobs | undefined,
  slice: Slice,
  after: OrderPosition | undefined,
  nowMs: number,
): OrderPosition | undefined {
  const due = new DueEntries(slice);
  let next: OrderPosition | undefined;
  for (const result of walkForward(slice.batch, resultsTopic, after)) {
    slice.unlessCorrupted(() => {
      const segment = due.segmentOf(result);
      const id = segment && entryIn(segment, result.seq)?.key;
      if (segment === undefined || id === undefined || !/^[0-9a-f]{64}$/.test(id)) return;
      const job = slice.stateOf(id);
      const isPruned = job === 'unknown' && !slice.hasQuarantine && missing?.isPruned(id, result, nowMs) === true;
      // The job may have been erased by mistake. Its result goes anyway, because waiting for the check could fill the
      // disk, but is marked as unconfirmed, so that it can be fetched again with the job.
      if (job === 'unconfirmed') unconfirmedEntries.add(slice.batch, segment);
      if (job === 'erased' || job === 'unconfirmed' || isPruned) due.add(result);
    });
    if (!slice.isFull) continue;
    next = result;
    break;
  }
  due.erase();
  if (next === undefined) missing?.endSearch();
  return next;
}
