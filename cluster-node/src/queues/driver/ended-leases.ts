import { leaseEndedReason } from '../core/delivery/suspects.ts';
import type { QueueEffect } from '../core/events.ts';
import type { Queues } from '../core/queues.ts';

/** Returns a group for each attempt that a write counts as failed because its worker did not report in time. */
export function endedLeasesIn(
  { records, deadLetters }: Extract<QueueEffect, { type: 'write' }>,
  queues: Pick<Queues, 'state'>,
): string[] {
  const groups = deadLetters.filter(({ reason }) => reason === leaseEndedReason).map(({ group }) => group);
  for (const record of records) {
    if (record.kind !== 'retry') continue;
    for (const failure of record.failures) {
      if (failure.reason !== leaseEndedReason) continue;
      // A checkpoint repeats the failures that the group has already.
      if (queues.state(record.group)?.failure(failure)?.attempts !== failure.attempts) groups.push(record.group);
    }
  }
  return groups;
}
