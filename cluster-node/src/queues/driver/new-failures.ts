import type { QueueEffect } from '../core/events.ts';
import type { Queues } from '../core/queues.ts';

export interface NewFailure {
  readonly group: string;
  readonly reason: string;
}

/** Returns the attempts that fail with a write. Call it before the groups have applied the write's records. */
export function newFailuresIn(
  { records, deadLetters }: Extract<QueueEffect, { type: 'write' }>,
  queues: Pick<Queues, 'state'>,
): NewFailure[] {
  const failures = deadLetters.map(({ group, reason }) => ({ group, reason }));
  for (const record of records) {
    if (record.kind !== 'retry') continue;
    const { group } = record;
    for (const failure of record.failures) {
      // Checkpoints, replays and postponements repeat the attempts that the group has counted already.
      const isNew = failure.attempts > 0 && queues.state(group)?.failure(failure)?.attempts !== failure.attempts;
      if (isNew) failures.push({ group, reason: failure.reason });
    }
  }
  return failures;
}
