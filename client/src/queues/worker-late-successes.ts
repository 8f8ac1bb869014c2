import type { Job } from './job.ts';

/** As many as a worker can run at once. If another worker gets such a job, it is never taken from here. */
const most = 100;

/**
 * Jobs that a worker has completed after their leases had ended. The next attempt may be on its way to the same worker by then, which need not
 * do the job again.
 */
export class LateSuccesses {
  /** The attempt that succeeded, by run. */
  readonly #attempts = new Map<string, number>();

  add(job: Job): void {
    this.#attempts.set(runOf(job), job.attempt);
    const [oldest] = this.#attempts.keys();
    if (this.#attempts.size > most && oldest !== undefined) this.#attempts.delete(oldest);
  }

  /** Whether the attempt before this one has succeeded here. A replay begins with the first attempt again. */
  take(job: Job): boolean {
    if (this.#attempts.size === 0) return false;
    const attempt = this.#attempts.get(runOf(job));
    this.#attempts.delete(runOf(job));
    return attempt === job.attempt - 1;
  }
}

function runOf({ id, headers }: Job): string {
  return `${id} ${headers['grapevine-run-at'] ?? ''}`;
}
