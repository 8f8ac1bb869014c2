import type { JobSealer } from '../sealing.ts';
import type { Api } from '../transport/api.ts';
import { pause } from '../transport/retry.ts';
import { callQueues, jobsPerCall } from './queue-call.ts';

/**
 * Time between two calls, in milliseconds. Each call is charged to the rate limit, which the worker needs for its
 * settlements.
 */
const everyMs = 250;
/** How long a job waits for a call at most, in milliseconds. */
const timeoutMs = 2_000;
/**
 * A job that reports progress yields to the event loop for 1 ms at this interval, in milliseconds. That slows the job
 * down by a few percent.
 */
const yieldMs = 50;

/**
 * Sends the latest progress of a worker's jobs, for all of them in one call. Progress is not stored, so a call that
 * fails is not retried.
 */
export class ProgressReports {
  readonly #api: Api;
  readonly #group: string;
  readonly #ended: AbortSignal;
  /** By receipt. */
  readonly #unsent = new Map<string, readonly [progress: string, JobSealer | undefined]>();
  #isBusy = false;
  #yieldAtMs = 0;

  constructor(api: Api, group: string, ended: AbortSignal) {
    this.#api = api;
    this.#group = group;
    this.#ended = ended;
  }

  /** Resolves when the progress was sent, or soon if the progress has to wait for the next call. Never rejects. */
  async add(receipt: string, progress: string, sealer?: JobSealer): Promise<void> {
    if (this.#ended.aborted) return;
    this.#unsent.set(receipt, [progress, sealer]);
    if (!this.#isBusy) await this.#send();
    // A job that awaits nothing else would keep timers and responses from running: its lease would end.
    if (Date.now() < this.#yieldAtMs) return;
    await pause(1);
    this.#yieldAtMs = Date.now() + yieldMs;
  }

  /** The job has ended. */
  delete(receipt: string): void {
    this.#unsent.delete(receipt);
  }

  async #send(): Promise<void> {
    const reports = [...this.#unsent].slice(0, jobsPerCall).map(async ([receipt, [progress, sealer]]) => {
      this.#unsent.delete(receipt);
      return { receipt, progress: (await sealer?.progress(progress)) ?? progress };
    });
    this.#isBusy = reports.length > 0;
    if (!this.#isBusy) return;
    const body = { group: this.#group, reports: await Promise.all(reports) };
    await callQueues(this.#api, 'ReportProgress', body, { retryForMs: 0, timeoutMs }).catch(() => undefined);
    // The pause rejects when the worker has ended.
    pause(everyMs, this.#ended)
      .then(() => this.#send())
      .catch(() => undefined);
  }
}
