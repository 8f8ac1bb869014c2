import type { Message } from '../message.ts';

/** Longest time that a job can choose until it is tried again, in milliseconds. */
const maxDelayMs = 86_400_000;

/** A message that is leased to this worker. No other worker has it while the lease lasts. */
export interface Job<Body = unknown, Progress = unknown> extends Message<Body> {
  /** The body as it was published. */
  readonly text: string;
  /** The number of this attempt, from 1. */
  readonly attempt: number;
  /**
   * Increases with every delivery of the group: a database that remembers the highest token can refuse a worker that
   * was too slow.
   */
  readonly fencingToken: bigint;
  /**
   * The idempotency key with which the message was published. If a node fails during a publish, and the client repeats
   * it at another node, two jobs can have the same author and idempotency key. `undefined` for messages without an
   * idempotency key.
   */
  readonly idempotencyKey: string | undefined;
  /**
   * Aborted when the job should stop. The reason is `JobCancelled`, `JobTimedOut`, or an error that says that this
   * worker has lost the job, for example because it had no connection for as long as a lease lasts.
   */
  readonly signal: AbortSignal;
  /**
   * Reports the job's progress to clients that watch the job. Takes any value with at most 1 KiB of JSON, and throws
   * for other values. Frequent calls are cheap, because only the latest value is sent. Progress is not stored, and a
   * failure to send it is ignored. Awaiting the call lets the worker extend leases and notice cancellations.
   *
   * @example
   * await queue.work(async (job) => {
   *   await job.progress({ step: 'printing' });
   *   return printInvoice(42);
   * });
   */
  progress(value: Progress): Promise<void>;
}

/**
 * Throw this error in a job that no retry can complete. The message moves to the dead-letter topic, `GROUP.dead`.
 *
 * @example
 * if (response.status === 404) throw new JobRejected('There is no such order.');
 */
export class JobRejected extends Error {
  override readonly name = 'JobRejected';
}

/**
 * Throw this error in a job to choose when the job is tried again: within a day, or immediately if `delayMs` is
 * negative. After other errors, the delay grows with each attempt.
 *
 * @example
 * if (response.status === 429) throw new RetryLater('The printer is busy.', 30_000);
 */
export class RetryLater extends Error {
  override readonly name: string = 'RetryLater';
  readonly delayMs: number;

  /** Throws `RangeError` for delays of more than a day. */
  constructor(reason: string, delayMs: number) {
    super(reason);
    if (!(delayMs <= maxDelayMs)) {
      throw new RangeError(`Expected a delay of at most a day, in milliseconds, found ${delayMs}.`);
    }
    this.delayMs = Math.max(0, delayMs);
  }
}

/**
 * Like `RetryLater`, but uses no attempt: for a job that has not failed, and only has to wait.
 *
 * @example
 * if (!(await isPaid(42))) throw new JobPostponed('The order is not paid yet.', 60_000);
 */
export class JobPostponed extends RetryLater {
  override readonly name = 'JobPostponed';
}

/** The reason of `job.signal`, and the error of the attempt, when a job takes longer than `timeoutMs`. */
export class JobTimedOut extends Error {
  override readonly name = 'JobTimedOut';
}

/** The reason of `job.signal` when the job was cancelled. What its function returns or throws afterwards is ignored. */
export class JobCancelled extends Error {
  override readonly name = 'JobCancelled';
  override readonly message = 'The job was cancelled.';
}
