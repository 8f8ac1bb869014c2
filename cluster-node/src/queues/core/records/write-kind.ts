import type { WriteKind } from '../../../store/disk/reserve-shares.ts';
import type { DeadLetter } from '../events.ts';
import type { JobResult } from '../jobs/job-result.ts';
import type { GroupRecord } from './records.ts';

/**
 * Returns the `WriteKind` of records about jobs, which decides how much of the disk's reserved space they may use.
 * Empty `records` mean that only a checkpoint is written.
 */
export function writeKindOf(
  records: readonly (GroupRecord | JobResult)[],
  deadLetters: readonly DeadLetter[],
): WriteKind {
  if (records.length === 0) return 'upkeep';
  return deadLetters.length === 0 && records.every(isWork) ? 'work' : 'new';
}

function isWork(record: GroupRecord | JobResult): boolean {
  if (record.kind === 'result') return record.value === undefined;
  // The next run of a repeated job is scheduled by a `retry` record with no attempts and no reason. That is no failure.
  if (record.kind === 'retry') return record.failures.every(({ reason, attempts }) => reason === '' && attempts === 0);
  return ['settle', 'finish', 'hold', 'call'].includes(record.kind);
}
