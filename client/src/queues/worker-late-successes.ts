import type { Job } from './job.ts';
import type { Settlement } from './settlements.ts';

/** As many as a worker can run at once. If another worker gets such a job, it is never taken from here. */
const most = 100;

/**
 * Jobs that a worker has completed after their leases had ended. The next attempt may be on its way to the same worker
 * by then, which need not do the job again.
 */
export class LateSuccesses {
  /** The attempt that succeeded, by run. */
  readonly #attempts = new Map<string, readonly [attempt: number, Settlement]>();

  add(job: Job, settlement: Settlement): void {
    this.#attempts.set(runOf(job), [job.attempt, settlement]);
    const [oldest = ''] = this.#attempts.keys();
    if (this.#attempts.size > most) this.#attempts.delete(oldest);
  }

  /**
   * Returns the settlement of the attempt before this one, with its result, if that has succeeded here. A replay begins
   * with the first attempt again.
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
