import type { OrderPosition } from '../views/postings.ts';
import type { GracePeriod } from './grace-period.ts';

/**
 * The most jobs that are tracked, at about 200 bytes each. Additional jobs get their turn once the results of the
 * tracked jobs are erased.
 */
const maxJobs = 50_000;
/**
 * The longest time for which a job has to be missing, in milliseconds. Each restart of the node begins the wait again,
 * so a grace period of a week might never pass.
 */
const maxWaitMs = 24 * 3_600_000;

/**
 * The jobs that have a result, but whose ids this node does not find. Such a job is pruned, unless it has not arrived
 * yet, or a corrupted index has lost its id. Only the scrub notices that corruption, so a job is treated as pruned only
 * after a wait in which the scrub can repair the index.
 */
export class MissingJobs {
  readonly #grace: GracePeriod;
  /** Since when each job has been missing, by id: in this search, and in the previous search. */
  #sinceMs = new Map<string, number>();
  #earlier = new Map<string, number>();

  constructor(grace: GracePeriod) {
    this.#grace = grace;
  }

  /**
   * Records that the job `id` of a result was not found. Returns whether every search has missed the job for long
   * enough.
   */
  isPruned(id: string, result: OrderPosition, nowMs: number): boolean {
    // The writer of the result had the job. So once the result is in the common history, the job cannot still be on its
    // way to this node.
    if (!this.#grace.history.includes(result)) return false;
    const sinceMs = this.#earlier.get(id) ?? nowMs;
    if (this.#sinceMs.size < maxJobs) this.#sinceMs.set(id, sinceMs);
    return nowMs - sinceMs >= Math.min(this.#grace.ms, maxWaitMs);
  }

  endSearch(): void {
    this.#earlier = this.#sinceMs;
    this.#sinceMs = new Map();
  }
}
