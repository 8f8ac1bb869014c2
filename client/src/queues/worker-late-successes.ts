import type { Job } from './job.ts';
import type { Settlement } from './settlements.ts';

/**
 * The most entries: as many as the jobs that a worker can run at once. A limit is needed, because an entry is never
 * removed if another worker gets the job.
 */
const most = 100;

/**
 * Jobs that a worker has completed after their leases had ended. The next attempt may be delivered to the same worker,
 * which then need not run the job again.
 */
export class LateSuccesses {
  /** The attempt that succeeded, by the job's id and, for a repeated job, the time of its run. */
  readonly #attempts = new Map<string, readonly [attempt: number, Settlement]>();

  add(job: Job, settlement: Settlement): void {
    this.#attempts.set(runOf(job), [job.attempt, settlement]);
    const [oldest = ''] = this.#attempts.keys();
    if (this.#attempts.size > most) this.#attempts.delete(oldest);
  }

  /**
   * Returns the settlement of the job's previous attempt, with its result, if that attempt has succeeded in this
   * worker. A replay begins with the first attempt again.
   */
  take(job: Job): Settlement | undefined {
    const [attempt, settlement] = this.#attempts.get(runOf(job)) ?? [];
    this.#attempts.delete(runOf(job));
    return attempt === job.attempt - 1 ? settlement : undefined;
  }
}

function runOf({ id, headers }: Job): string {
  return `${id} ${headers['grapevine-run-at'] ?? ''}`;
}
