import { messageFrom } from '../message.ts';
import { type JobSealer, sealedType } from '../sealing.ts';
import type { Api } from '../transport/api.ts';
import { watchCutOffs } from '../transport/cut-offs.ts';
import { pause, throwIfAborted } from '../transport/retry.ts';
import { hasCutOff } from '../transport/when-aborted.ts';
import { handleWithin, settlementAfter } from './attempt.ts';
import { CancellationWatch } from './cancellation-watch.ts';
import { HeldLeases } from './held-leases.ts';
import { type Job, JobCancelled, JobPostponed } from './job.ts';
import { progressText, resultText } from './job-values.ts';
import { type JobData, leaseJobs } from './lease-jobs.ts';
import { ProgressReports } from './progress-reports.ts';
import { jobsPerCall } from './queue-call.ts';
import { type Settlement, Settlements } from './settlements.ts';
import { isCausedByClose, type Shutdown } from './shutdown.ts';
import { LateSuccesses } from './worker-late-successes.ts';

/** The functions of the application, and how long `handle` may take. */
export interface JobHandlers {
  readonly handle: (job: Job) => unknown;
  readonly onLeaseLost: (error: Error, job: Job) => void;
  readonly onError: ((error: unknown, job: Job) => unknown) | undefined;
  readonly timeoutMs: number | undefined;
  readonly keepSealed: boolean | undefined;
}

export interface WorkerParts {
  readonly api: Api;
  readonly shutdown: Shutdown;
}

export const maxConcurrency = jobsPerCall;

/** Leases the jobs of a group, runs them, extends their leases meanwhile and settles them. */
export class Worker {
  readonly #api: Api;
  readonly #shutdown: Shutdown;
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
  /** Jobs whose function has not returned yet. Other leased jobs only wait for their settlement. */
  #active = 0;
  #failure: unknown;
  #changed: () => void = () => undefined;

  constructor(
    { api, shutdown }: WorkerParts,
    group: string,
    handlers: JobHandlers,
    concurrency: number,
    stop: AbortController,
  ) {
    this.#api = api;
    this.#shutdown = shutdown;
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
      // The next jobs are leased while one call settles the previous jobs. A worker whose settlements fall further
      // behind stops leasing until they have been sent.
      const count = Math.min(concurrency - this.#active, concurrency + jobsPerCall - this.#leases.size);
      // While the worker is rate-limited, a lease request would use up the calls that settlements need.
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
    const { message, receipt, fencingToken, attempt, idempotencyKey } = data;
    this.#active++;
    this.#shutdown.jobStarted();
    const abort = new AbortController();
    const isCutOff = watchCutOffs();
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
    this.#leases.add(data, () => this.#lose(job, abort));
    this.#cancellations.add(job, abort);
    const { handle, timeoutMs, keepSealed } = this.#handlers;
    const { sealing } = this.#api;
    let settlement: Settlement = { receipt, outcome: 'OUTCOME_DONE' };
    try {
      // The client may have closed since this job arrived.
      throwIfAborted(this.#shutdown.closing.signal);
      if (sealing) sealer = await sealing.openJob(this.#group, job);
      else if (job.contentType === sealedType && !keepSealed) {
        throw new Error('The job is encrypted. Pass the option encryption to connect().');
      }
      const earlier = this.#lateSuccesses.take(job);
      if (earlier !== undefined) settlement = { ...earlier, receipt };
      else {
        const value = await (timeoutMs === undefined ? handle(job) : handleWithin(timeoutMs, handle, job, abort));
        // A subscription ends without an error when its signal is aborted, so the job may have missed input.
        if (hasCutOff(job.signal)) throw job.signal.reason;
        if (isCutOff()) throwIfAborted(this.#stop.signal);
        if (data.keepsResult) settlement = { ...settlement, result: resultText(value, sealer) };
      }
    } catch (error) {
      // Without a key, the stack of an encrypted job would be stored as plain text.
      const withStack = !!sealer || message.contentType !== sealedType;
      settlement = this.#afterError(error, job, receipt, { withStack, isCutOff: isCutOff() });
    }
    this.#active--;
    this.#shutdown.jobEnded();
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

  /** Returns the settlement of a job that has thrown, and tells the application if the job has failed. */
  #afterError(
    error: unknown,
    job: Job,
    receipt: string,
    { withStack, isCutOff }: { readonly withStack: boolean; readonly isCutOff: boolean },
  ): Settlement {
    // Only a worker that stops releases jobs. Otherwise a job that creates a client and closes it would be repeated for
    // ever.
    if (this.#stop.signal.aborted && (isCutOff || isCausedByClose(error)))
      return { receipt, outcome: 'OUTCOME_RELEASE' };
    const { onError } = this.#handlers;
    const settlement = settlementAfter(error, receipt, withStack);
    if (!(error instanceof JobPostponed || isCancelled(job))) void this.#report(() => onError?.(error, job));
    return settlement;
  }

  #lose(job: Job, abort: AbortController): void {
    if (isCancelled(job)) return;
    const error = new Error(
      `The lease of the job ${job.id} of ${this.#group} ended, so another worker may repeat it. If the job blocks its ` +
        'thread, use a worker thread or raise the leaseMs of the group. Otherwise, check the connection.',
    );
    abort.abort(error);
    void this.#report(() => this.#handlers.onLeaseLost(error, job));
  }

  /** Calls a listener of the application. If the listener throws, `work` ends with that error. */
  async #report(listener: () => unknown): Promise<void> {
    try {
      await listener();
    } catch (thrown) {
      this.#fail(thrown);
    }
  }

  /**
   * Jobs often end together, for example with one response of a database. This pause lets their settlements share a
   * call.
   */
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
