import { messageFrom } from '../message.ts';
import { type JobSealer, sealedType } from '../sealing.ts';
import type { Api } from '../transport/api.ts';
import { pause } from '../transport/retry.ts';
import { handleWithin, settlementAfter } from './attempt.ts';
import { CancellationWatch } from './cancellation-watch.ts';
import { HeldLeases } from './held-leases.ts';
import { type Job, JobCancelled, JobPostponed } from './job.ts';
import { progressText, resultText } from './job-values.ts';
import { type JobData, leaseJobs } from './lease-jobs.ts';
import { ProgressReports } from './progress-reports.ts';
import { jobsPerCall } from './queue-call.ts';
import { type Settlement, Settlements } from './settlements.ts';
import { LateSuccesses } from './worker-late-successes.ts';

/** The functions of the application, and how long `handle` may take. */
export interface JobHandlers {
  readonly handle: (job: Job) => unknown;
  readonly onLeaseLost: (error: Error, job: Job) => void;
  readonly onError: ((error: unknown, job: Job) => unknown) | undefined;
  readonly timeoutMs: number | undefined;
  readonly keepSealed: boolean | undefined;
}

export const maxConcurrency = jobsPerCall;

/** Leases the jobs of a group, runs them, extends their leases meanwhile and settles them. */
export class Worker {
  readonly #api: Api;
  readonly #group: string;
  readonly #handlers: JobHandlers;
  readonly #concurrency: number;
  readonly #stop: AbortController;
  /** Aborted when the last job is settled. */
  readonly #ended = new AbortController();
  readonly #lateSuccesses = new LateSuccesses();
  readonly #leases: HeldLeases;
  readonly #cancellations: CancellationWatch;
  readonly #progress: ProgressReports;
  readonly #settlements: Settlements;
  /** Jobs whose function has not returned yet. The others only wait for their settlement. */
  #active = 0;
  #failure: unknown;
  #changed: () => void = () => undefined;

  constructor(api: Api, group: string, handlers: JobHandlers, concurrency: number, stop: AbortController) {
    this.#api = api;
    this.#group = group;
    this.#handlers = handlers;
    this.#concurrency = concurrency;
    this.#stop = stop;
    this.#leases = new HeldLeases(api, group, this.#ended.signal);
    this.#cancellations = new CancellationWatch(api, group, this.#ended.signal);
    this.#progress = new ProgressReports(api, group, this.#ended.signal);
    this.#settlements = new Settlements(api, group, {
      others: () => this.#others(),
      onSent: (settlements) => {
        for (const { receipt } of settlements) this.#leases.delete(receipt);
        this.#changed();
      },
      onError: (error) => this.#fail(error),
    });
  }

  async run(): Promise<void> {
    const { signal } = this.#stop;
    const concurrency = this.#concurrency;
    signal.addEventListener('abort', () => {
      this.#settlements.hurry();
      this.#changed();
    });
    while (!signal.aborted) {
      // The next jobs are leased while one call settles the last ones. A worker whose settlements fall further behind
      // waits for them.
      const count = Math.min(concurrency - this.#active, concurrency + jobsPerCall - this.#leases.size);
      // Under the rate limit, a lease would use up the calls that settlements need.
      if (count > 0 && !this.#settlements.isRateLimited) await this.#fetch(count).catch((error) => this.#fail(error));
      else {
        await this.#change();
        await this.#others();
      }
    }
    while (this.#leases.size > 0) await this.#change();
    this.#ended.abort();
    if (this.#failure !== undefined) throw this.#failure;
  }

  async #fetch(count: number): Promise<void> {
    for (const job of await leaseJobs(this.#api, this.#group, count, this.#stop.signal)) void this.#process(job);
  }

  async #process(data: JobData): Promise<void> {
    const { message, receipt, fencingToken, attempt, leaseMs, idempotencyKey } = data;
    this.#active++;
    const abort = new AbortController();
    let sealer: JobSealer | undefined;
    const job = {
      ...messageFrom(message),
      text: message.body,
      attempt,
      fencingToken: BigInt(fencingToken),
      idempotencyKey: idempotencyKey || undefined,
      signal: abort.signal,
      progress: (value: unknown) => this.#progress.add(receipt, progressText(value, sealer), sealer),
    };
    this.#leases.add(receipt, leaseMs, () => this.#lose(job, abort));
    this.#cancellations.add(job, abort);
    const { handle, onError, timeoutMs, keepSealed } = this.#handlers;
    const { sealing } = this.#api;
    let settlement: Settlement = { receipt, outcome: 'OUTCOME_DONE' };
    try {
      if (sealing) sealer = await sealing.openJob(this.#group, job);
      else if (job.contentType === sealedType && !keepSealed) {
        throw new Error('The job is encrypted. Pass the option encryption to connect().');
      }
      const earlier = this.#lateSuccesses.take(job);
      if (earlier !== undefined) settlement = { ...earlier, receipt };
      else {
        const value = await (timeoutMs === undefined ? handle(job) : handleWithin(timeoutMs, handle, job, abort));
        if (data.keepsResult === true) settlement = { ...settlement, result: resultText(value, sealer) };
      }
    } catch (error) {
      // Without a key, the stack of an encrypted job would be stored as plain text.
      settlement = settlementAfter(error, receipt, !!sealer || message.contentType !== sealedType);
      if (!(error instanceof JobPostponed || isCancelled(job))) void this.#report(() => onError?.(error, job));
    }
    this.#active--;
    this.#cancellations.delete(job);
    this.#progress.delete(receipt);
    this.#leases.finish(receipt);
    if (job.signal.aborted && !isCancelled(job) && settlement.outcome === 'OUTCOME_DONE') {
      this.#lateSuccesses.add(job, settlement);
    }
    if (sealer) settlement = await sealer.settlement(settlement);
    const mayWait = data.maySettleLater && settlement.outcome === 'OUTCOME_DONE' && !this.#stop.signal.aborted;
    this.#settlements.add(settlement, mayWait);
    this.#changed();
  }

  #lose(job: Job, abort: AbortController): void {
    if (isCancelled(job)) return;
    const error = new Error(
      `The lease of the job ${job.id} of ${this.#group} ended, so another worker may repeat it. If the job blocks its ` +
        'thread, use a worker thread or raise node.queues.leaseMs. Otherwise, check the connection.',
    );
    abort.abort(error);
    void this.#report(() => this.#handlers.onLeaseLost(error, job));
  }

  /** Calls a listener of the application. If that fails, `work` ends with its error. */
  async #report(listener: () => unknown): Promise<void> {
    try {
      await listener();
    } catch (thrown) {
      this.#fail(thrown);
    }
  }

  /** Jobs often end together, for example with one response of a database. This lets them share calls. */
  async #others(): Promise<void> {
    if (this.#active > 0) await pause(0);
  }

  #fail(error: unknown): void {
    this.#failure ??= error;
    this.#stop.abort();
  }

  /** Resolves when a job is done or settled, or the worker is told to stop. */
  #change(): Promise<void> {
    return new Promise((resolve) => {
      this.#changed = resolve;
    });
  }
}

function isCancelled({ signal }: Job): boolean {
  return signal.reason instanceof JobCancelled;
}
