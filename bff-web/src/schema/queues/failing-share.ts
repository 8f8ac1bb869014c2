import type { GroupActivity } from '@grapevine/shared/contracts/queues/queue-api.ts';

/** Fewer failed attempts in a minute say little about a group, whatever their share. */
const minFailed = 5;
/** Retries hide occasional failures. From this share on, failures slow a group down and soon become dead letters. */
const minShare = 0.1;

type Attempts = Pick<GroupActivity, 'doneLastMinute' | 'failedLastMinute'>;

/** The share of the last minute's attempts that failed, from 0 to 1; null if there were none. */
export function failingShare({ doneLastMinute, failedLastMinute }: Attempts): number | null {
  const all = failedLastMinute + doneLastMinute;
  return all === 0 ? null : failedLastMinute / all;
}

/** Whether so many attempts fail that an operator should look at the group. */
export function isFailing(activity: Attempts): boolean {
  return activity.failedLastMinute >= minFailed && (failingShare(activity) ?? 0) >= minShare;
}
