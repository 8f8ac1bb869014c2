import type { GroupRules } from '../records/records.ts';

/** What is known of a job when a worker gets it. */
export interface DeliveredJob {
  readonly attempt: number;
  /** Undefined if the job is not repeated. */
  readonly runMs: number | undefined;
  readonly hasKey: boolean;
  readonly keepsResult: boolean;
  /** The jobs of its group that workers have, including this job. */
  readonly inFlight: number;
}

/** Whether something may wait for the success of a job, so that its worker must report it at once. */
export function isSettlementAwaited(
  job: DeliveredJob,
  rules: Pick<GroupRules, 'isOrdered' | 'maxInFlight' | 'maxDepth' | 'maxAttempts'>,
): boolean {
  return (
    job.keepsResult ||
    (rules.isOrdered && job.hasKey) ||
    // Runs of a cron job do not overlap.
    job.runMs !== undefined ||
    // A job that has failed before may be one of the `Suspects`. These are delivered one at a time, so others may wait.
    job.attempt > 1 ||
    // If the worker crashed before reporting, the job would become a dead letter although it has succeeded.
    rules.maxAttempts === 1 ||
    // The group is near `maxInFlight`, so other jobs are about to wait until this job is settled.
    job.inFlight > rules.maxInFlight / 2 ||
    // Publishers may be waiting for the backlog to fall below `maxDepth`.
    rules.maxDepth !== undefined
  );
}
