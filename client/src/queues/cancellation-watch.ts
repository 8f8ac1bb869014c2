import type { Api } from '../transport/api.ts';
import { pause } from '../transport/retry.ts';
import { type Job, JobCancelled } from './job.ts';
import { callQueues, waitMs } from './queue-call.ts';

interface Cancellation {
  readonly id: string;
  /**
   * Higher than the tokens of the deliveries that this cancellation ends, and than the tokens of earlier cancellations.
   */
  readonly fencingToken: string;
}

/** Jobs that end within this time cause no request, in milliseconds. */
const shortJobMs = 500;

/** Aborts the running jobs of a worker when they are cancelled. One long poll serves all of them. */
export class CancellationWatch {
  readonly #api: Api;
  readonly #group: string;
  /** Oldest first. */
  readonly #running = new Map<Job, AbortController>();
  readonly #ended: AbortSignal;
  #isWatching = false;
  #after = '0';

  constructor(api: Api, group: string, ended: AbortSignal) {
    this.#api = api;
    this.#group = group;
    this.#ended = ended;
  }

  add(job: Job, abort: AbortController): void {
    this.#running.set(job, abort);
    // The watch ends with an error when the worker stops.
    if (!this.#isWatching) this.#watch().catch(() => undefined);
  }

  delete(job: Job): void {
    this.#running.delete(job);
  }

  async #watch(): Promise<void> {
    this.#isWatching = true;
    for (let [oldest] = this.#running.keys(); oldest !== undefined; [oldest] = this.#running.keys()) {
      await pause(shortJobMs, this.#ended);
      while (this.#running.has(oldest)) await this.#poll();
    }
    this.#isWatching = false;
  }

  async #poll(): Promise<void> {
    const endMs = Date.now() + waitMs;
    const body = { group: this.#group, after: this.#after, waitMs };
    const options = { signal: this.#ended, retryForMs: waitMs, isLongPoll: true };
    // Errors do not end the worker: a cancelled job also loses its lease at the next extension.
    const response = await callQueues(this.#api, 'WaitForCancellations', body, options).catch(() => undefined);
    const cancellations = (response as { cancellations?: Cancellation[] } | undefined)?.cancellations ?? [];
    for (const { id, fencingToken } of cancellations) {
      this.#after = fencingToken;
      for (const [job, abort] of this.#running) {
        // A replay delivers the job again, with a higher token.
        if (job.id === id && job.fencingToken < BigInt(fencingToken)) abort.abort(new JobCancelled());
      }
    }
    // A poll that has failed is not repeated at once.
    if (cancellations.length === 0) await pause(Math.max(0, Math.min(waitMs, endMs - Date.now())), this.#ended);
  }
}
