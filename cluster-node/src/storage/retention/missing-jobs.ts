import type { TopicPlace } from '../views/postings.ts';
import type { GracePeriod } from './grace-period.ts';

/** About 200 bytes each. Further jobs get their turn when the results of these are erased. */
const maxJobs = 50_000;
/** The longest wait in milliseconds. A restart begins it again, so a week might never pass. */
const maxWaitMs = 24 * 3_600_000;

/**
 * The jobs that have a result, but whose ids this node does not find. Such a job is pruned, unless it has not arrived
 * yet, or a damaged index has lost its id. Only the scrub notices that damage, so it gets time for the repair.
 */
export class MissingJobs {
  readonly #grace: GracePeriod;
  /** Since when each job has been missing, by id: in this search, and in the one before. */
  #sinceMs = new Map<string, number>();
  #earlier = new Map<string, number>();

  constructor(grace: GracePeriod) {
    this.#grace = grace;
  }

  /** Notes that the job `id` of a result was not found. Returns whether every search has missed it for long enough. */
  isPruned(id: string, result: TopicPlace, nowMs: number): boolean {
    // The node that wrote the result had the job.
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
