import type { Api } from '../transport/api.ts';
import { callQueues, jobsPerCall } from './queue-call.ts';

/** Time between two calls, in milliseconds. Each counts for the rate limit, which the worker needs for its settlements. */
const everyMs = 250;
/** How long a job waits for a call at most, in milliseconds. */
const timeoutMs = 2_000;

/** Sends the latest progress of a worker's jobs, for all of them in one call. Progress is not stored, so a call that fails is not retried. */
export class ProgressReports {
  readonly #api: Api;
  readonly #group: string;
  /** By receipt. */
  readonly #unsent = new Map<string, string>();
  #isBusy = false;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #isStopped = false;

  constructor(api: Api, group: string) {
    this.#api = api;
    this.#group = group;
  }

  /** Resolves when it was sent, or at once if it has to wait for the next call. Never rejects. */
  async add(receipt: string, progress: string): Promise<void> {
    if (this.#isStopped) return;
    this.#unsent.set(receipt, progress);
    if (!this.#isBusy) await this.#send();
  }

  /** The job has ended. */
  delete(receipt: string): void {
    this.#unsent.delete(receipt);
  }

  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
  }

  async #send(): Promise<void> {
    const reports = Array.from(this.#unsent, ([receipt, progress]) => ({ receipt, progress })).slice(0, jobsPerCall);
    for (const { receipt } of reports) this.#unsent.delete(receipt);
    this.#isBusy = reports.length > 0;
    if (!this.#isBusy) return;
    const body = { group: this.#group, reports };
    await callQueues(this.#api, 'ReportProgress', body, { retryForMs: 0, timeoutMs }).catch(() => undefined);
    if (!this.#isStopped) this.#timer = setTimeout(() => void this.#send(), everyMs);
  }
}
