import type { WriteKind } from '../../../store/disk/reserve-shares.ts';
import type { DeadLetter } from '../events.ts';
import type { JobResult } from '../jobs/job-result.ts';
import type { GroupRecord } from './records.ts';

/**
 * Returns the kind of write as which records about jobs are charged to the disk's reserve. Without any records, only a
 * checkpoint is written.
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
  // A repeated job that is done gets its next run by a failure without attempts.
  if (record.kind === 'retry') return record.failures.every(({ reason, attempts }) => reason === '' && attempts === 0);
  return ['settle', 'finish', 'hold', 'call'].includes(record.kind);
}
