import { GrapevineError } from '../client-error.ts';
import { documents } from '../documents/documents.ts';
import type { Api } from '../transport/api.ts';
import { retryForMs } from '../transport/retry.ts';
import { warnOfUnknown } from '../unknown-options.ts';
import { JobFailed, type JobStatus, type JobStatusData, type NarrowedJobStatus, statusFrom } from './job-status.ts';
import type { JobWatcher } from './job-watcher.ts';

export interface JobParts {
  readonly api: Api;
  readonly watcher: JobWatcher;
}

export interface JobWaitOptions {
  /** Ends the wait, but not the job. */
  readonly signal?: AbortSignal | undefined;
}

/**
 * How long a job that this client has added may be unknown, in milliseconds. The only node that has it may be
 * restarting.
 */
const returnsWithinMs = 60_000;

/** One job of a group, as its author or an operator sees it. */
export class JobHandle<Result = unknown, Progress = unknown> {
  readonly group: string;
  /** The id of its message. */
  readonly id: string;
  readonly #parts: JobParts;
  readonly #wasAdded: boolean;

  /** Throws `TypeError` for an invalid id, which would end the subscription that it shares with other jobs. */
  constructor(parts: JobParts, group: string, id: string, wasAdded: boolean) {
    if (!/^[0-9a-f]{64}$/.test(id)) throw new TypeError(`Expected the id of a message, found ${String(id)}.`);
    this.#parts = parts;
    this.group = group;
    this.id = id;
    this.#wasAdded = wasAdded;
  }

  /**
   * Throws `NOT_FOUND` if the group has no such job that this client may see, and `NO_GROUP` if it was removed.
   *
   * @example
   * const { state, attempts } = await job.status();
   */
  async status({ signal }: JobWaitOptions = {}): Promise<NarrowedJobStatus<Result, Progress>> {
    return this.#known((await this.#send<{ readonly job: JobStatusData }>(documents.job, signal)).job);
  }

  /**
   * Yields the status and its changes, and ends after the final status. A status that lasts only briefly may be left
   * out. Throws like `status`.
   *
   * @example
   * for await (const { state, progress } of job.updates()) show({ state, progress });
   */
  async *updates(options: JobWaitOptions = {}): AsyncGenerator<NarrowedJobStatus<Result, Progress>, void> {
    warnOfUnknown(options, 'signal');
    let unknownSinceMs: number | undefined;
    let last = '';
    do {
      for await (const data of this.#parts.watcher.watch(this.group, this.id, options.signal)) {
        unknownSinceMs = data.state === 'unknown' ? (unknownSinceMs ?? Date.now()) : undefined;
        const mayReturn = unknownSinceMs !== undefined && Date.now() < unknownSinceMs + returnsWithinMs;
        // A status with a reason means that the node has the message but the message is not a job of this group, so
        // waiting would not help.
        if (mayReturn && this.#wasAdded && !data.reason) break;
        // A new connection begins with the current status.
        const seen = JSON.stringify({ ...data, until: undefined });
        if (seen !== last) yield this.#known(data);
        last = seen;
      }
    } while (unknownSinceMs !== undefined);
  }

  /**
   * Resolves with what the worker has returned; with `undefined` if it returned nothing, or neither the job nor its
   * group asked for a result. Throws `JobFailed` if the job is dead, cancelled or erased, and otherwise like `status`.
   * It waits through failures of the connection and of nodes.
   *
   * @example
   * const job = await queue.add<string>({ orderId: 42 });
   * const url = await job.result({ signal: AbortSignal.timeout(60_000) });
   */
  async result(options: JobWaitOptions = {}): Promise<Result> {
    // `updates` throws unless it has yielded a final status.
    let last!: JobStatus<Result, Progress>;
    for await (const status of this.updates(options)) last = status;
    if (last.state !== 'done' || last.reason !== undefined) throw new JobFailed(this.id, last);
    return last.result as Result;
  }

  /**
   * Cancels the job: if it waits, it never runs, and if it runs, its `signal` is aborted. Returns true even if the job
   * was cancelled before, and false if it has ended in another way. Throws like `status`. Also throws `FORBIDDEN` for
   * the job's author if the group's name differs from the job's topic, and for an end user if the group does not have
   * `keepResults`.
   *
   * @example
   * if (!(await job.cancel())) show('The job has already ended.');
   */
  async cancel({ signal }: JobWaitOptions = {}): Promise<boolean> {
    type Data = { readonly cancelJob: Pick<JobStatusData, 'state'> };
    return (await this.#send<Data>(documents.cancelJob, signal)).cancelJob.state === 'cancelled';
  }

  #send<Data>(document: string, signal: AbortSignal | undefined): Promise<Data> {
    return this.#parts.api.graphql<Data>(document, { group: this.group, id: this.id }, { signal, retryForMs });
  }

  async #known(data: JobStatusData): Promise<NarrowedJobStatus<Result, Progress>> {
    if (data.state === 'unknown') {
      throw new GrapevineError(
        'NOT_FOUND',
        data.reason ?? `The group ${this.group} has no job ${this.id} that this client may see.`,
      );
    }
    return statusFrom(data.state, (await this.#parts.api.sealing?.openStatus(this.group, data)) ?? data);
  }
}
