import type { GroupActivity } from './queue-api.ts';

/** Fewer failed attempts in a minute say little about a group, whatever their share. */
const minFailed = 5;
/** Retries hide occasional failures. From this share on, they slow a group down and soon become dead letters. */
const minShare = 0.1;

type Attempts = Pick<GroupActivity, 'doneLastMinute' | 'failedLastMinute' | 'workers'>;

/** Failed attempts of the last minute. An owner of release 0.4.0 reports only those of the workers that it names. */
export function failedAttempts({ failedLastMinute, workers }: Attempts): number {
  return failedLastMinute ?? workers.reduce((sum, worker) => sum + worker.failedLastMinute, 0);
}

/** The share of the last minute's attempts that failed, from 0 to 1; null if there were none. */
export function failingShare(activity: Attempts): number | null {
  const failed = failedAttempts(activity);
  const all = failed + activity.doneLastMinute;
  return all === 0 ? null : failed / all;
}

/** Whether so many attempts fail that an operator should look at the group. */
export function isFailing(activity: Attempts): boolean {
  return failedAttempts(activity) >= minFailed && (failingShare(activity) ?? 0) >= minShare;
}
