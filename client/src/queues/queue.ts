import type { Received } from '../declared-types.ts';
import { jsonText } from '../json-text.ts';
import { type PublishOptions, withoutAbsent } from '../message.ts';
import type { MessageFilter } from '../message-filter.ts';
import type { Copies, Published } from '../publishing/publishing.ts';
import type { Api } from '../transport/api.ts';
import { retryForMs } from '../transport/retry.ts';
import { endedBy } from '../transport/when-aborted.ts';
import { warnOfUnknown } from '../unknown-options.ts';
import { type DeadLetterPage, type DeadLetterPageData, deadLetterPageFrom } from './dead-letters.ts';
import type { Job } from './job.ts';
import { JobHandle, type JobParts } from './job-handle.ts';
import { callQueues } from './queue-call.ts';
import { maxConcurrency, Worker, type WorkerParts } from './worker.ts';

/** The options of `publish`. A repeated job has no result. */
export interface AddOptions extends Omit<PublishOptions, 'cron' | 'timezone'>, Copies {
  /** One of the topics of the group. Default: the topic with the group's name. */
  readonly topic?: string;
  readonly signal?: AbortSignal;
}

export interface QueueParts extends JobParts, WorkerParts {
  readonly publish: (topic: string, body: unknown, options: Omit<AddOptions, 'topic'>) => Promise<Published>;
}

export interface WorkOptions {
  /** How many jobs run at the same time: 1 when absent, at most 100. */
  readonly concurrency?: number;
  /** Ends the work: no new jobs start, and `work` returns when the running jobs are settled. */
  readonly signal?: AbortSignal;
  /**
   * Called when the lease of a job ends before the job does. The error says why, and what to do. Default:
   * `console.warn`.
   */
  readonly onLeaseLost?: (error: Error, job: Job) => void;
  /**
   * Called with what a job has thrown, or `JobTimedOut`. Not for jobs that are postponed or cancelled. If `onError`
   * throws, `work` ends with that error.
   */
  readonly onError?: (error: unknown, job: Job) => unknown;
  /**
   * Longest time for an attempt, in milliseconds. Then `job.signal` is aborted, the attempt fails, and the worker
   * continues without waiting for the function. Default: none.
   */
  readonly timeoutMs?: number;
  /**
   * Lets a client without `encryption` get encrypted jobs as they are, to pass them on. Without this option, such jobs
   * fail.
   */
  readonly keepSealed?: boolean;
}

/** All workers of a group together get at most `jobs` in any `perMs` milliseconds. Every attempt counts. */
export interface RateLimit {
  /** At most 100,000. */
  readonly jobs: number;
  /** At most a day. */
  readonly perMs: number;
}

/** Settings of a group. Settings that are left out stay as they are. */
export interface GroupSettings {
  /** The topics whose messages the group processes, at most 16. Default: the topic with the group's name. */
  readonly topics?: readonly string[];
  /** The group processes only messages that match this filter. Passing `topics` without `filter` removes the filter. */
  readonly filter?: MessageFilter | undefined;
  /** Delivers messages with the same key in order, one at a time. */
  readonly ordered?: boolean;
  /**
   * Orders jobs by their key, ignoring the prefix of the author: `~ada~A1`, `~bob~A1` and `A1` are one key, and
   * `job.key` is `A1`. Implies `ordered`.
   */
  readonly orderAcrossAuthors?: boolean;
  /** After this many failed attempts, a message moves to the dead-letter topic. Default: 5. */
  readonly maxAttempts?: number;
  /** Messages that workers can have at the same time: at most 1,000, which is the default. */
  readonly maxInFlight?: number;
  /** Limits how fast the group's jobs are delivered. Null removes the limit. */
  readonly rateLimit?: RateLimit | null;
  /**
   * When the group has about this many unsettled messages, publishes to its topics wait, and then fail with
   * `QUEUE_FULL`. Null removes the limit.
   */
  readonly maxDepth?: number | null;
  /**
   * How long the jobs of a worker that has died wait for another worker: 3,000 to 3,600,000 ms. Default: null, which is
   * the cluster's `node.queues.leaseMs`.
   */
  readonly leaseMs?: number | null;
  /** Keeps the results of all jobs, including jobs that were published without asking for a result. */
  readonly keepResults?: boolean;
  /** While a group is paused, its messages wait. */
  readonly paused?: boolean;
  /** A new group skips messages that were published before this time. */
  readonly skipBefore?: Date;
}

/** The settings of a group, and the size of its backlog. */
export interface GroupReport {
  readonly topics: readonly string[];
  readonly filter?: MessageFilter;
  readonly ordered: boolean;
  readonly orderAcrossAuthors: boolean;
  readonly maxAttempts: number;
  readonly maxInFlight: number;
  readonly rateLimit?: RateLimit;
  readonly maxDepth?: number;
  /** Absent if the group uses the cluster's `node.queues.leaseMs`. */
  readonly leaseMs?: number;
  readonly keepResults: boolean;
  readonly paused: boolean;
  /** Messages that are not settled. */
  readonly depth: number;
  /** When the oldest unsettled message was published. */
  readonly oldest: Date | undefined;
  /** Messages that failed and will be tried again. */
  readonly retrying: number;
  /** Messages that failed for good and were not redriven or discarded. */
  readonly deadLetters: number;
}

/** A report as the API sends it: 64-bit numbers are strings in JSON. */
interface GroupFigures extends Omit<GroupReport, 'depth' | 'oldest' | 'deadLetters'> {
  readonly depth: string;
  readonly oldestMs: string;
  readonly deadLetters: string;
}

/** Nodes extend no lease beyond this time, in milliseconds. */
const maxJobMs = 43_200_000;

/** The work queue of a group. The jobs have the types that `QueueTypes` declares for the group. */
export class Queue<JobBody = unknown, JobResult = unknown, JobProgress = unknown> {
  readonly #parts: QueueParts;
  readonly #api: Api;
  readonly #group: string;
  readonly #closed: AbortSignal;

  constructor(parts: QueueParts, group: string, closed: AbortSignal) {
    this.#parts = parts;
    this.#api = parts.api;
    this.#group = group;
    this.#closed = closed;
  }

  /**
   * Publishes a job that keeps its result. It needs only a scope to publish, and retries and throws like `publish`.
   *
   * @example
   * const job = await queue.add({ orderId: 42 }, { delayMs: 60_000, idempotencyKey: 'invoice-42' });
   */
  async add<Result extends JobResult = JobResult, Progress extends JobProgress = JobProgress>(
    body: JobBody,
    { topic = this.#group, ...options }: AddOptions = {},
  ): Promise<JobHandle<Result, Progress>> {
    if ((options as PublishOptions).cron) {
      throw new TypeError('A repeated job never ends, and has no result. Use publish() for it.');
    }
    const headers = { ...options.headers, 'keep-result': 'true' };
    const { id } = await this.#parts.publish(topic, body, { ...options, headers });
    return new JobHandle(this.#parts, this.#group, id, true);
  }

  /**
   * Returns the job with the id of a message, without a request.
   *
   * @example
   * const { state } = await queue.job(id).status();
   */
  job<Result extends JobResult = JobResult, Progress extends JobProgress = JobProgress>(
    id: string,
  ): JobHandle<Result, Progress> {
    return new JobHandle(this.#parts, this.#group, id, false);
  }

  /**
   * Changes how the group works. Topics, filter and order cannot change once the group has delivered messages.
   *
   * @example
   * await queue.define({ topics: ['orders/eu'], ordered: true, maxAttempts: 5 });
   */
  async define(settings: GroupSettings, { signal }: Pick<WorkOptions, 'signal'> = {}): Promise<void> {
    // The API takes 0 for a setting that was left out, or for no limit.
    for (const name of ['maxAttempts', 'maxInFlight', 'maxDepth', 'leaseMs'] as const) {
      if (settings[name] === 0) throw new RangeError(`Expected ${name} of at least 1, found 0.`);
    }
    const { skipBefore, rateLimit, maxDepth, leaseMs, ...rest } = settings;
    if (rateLimit && !(rateLimit.jobs > 0)) {
      throw new RangeError(`Expected rateLimit.jobs of at least 1, found ${rateLimit.jobs}.`);
    }
    const body = {
      ...rest,
      rateLimit: rateLimit === null ? {} : rateLimit,
      maxDepth: maxDepth === null ? 0 : maxDepth,
      leaseMs: leaseMs === null ? 0 : leaseMs,
      skipBeforeMs: skipBefore && msOf(skipBefore),
    };
    // Throws for `NaN` and `Infinity`. They would be sent as null, which the API takes as left out.
    jsonText(body);
    await this.#call('Define', body, signal);
  }

  /**
   * Ends the group: its messages are not delivered any more, and retention can erase them. `work` then throws
   * `NO_GROUP` until the group is defined again. The group then starts as a new group.
   *
   * @example
   * await grapevine.queue('old-invoices').remove();
   */
  async remove(): Promise<void> {
    await this.#call('Remove', {});
  }

  /**
   * Delivers again every message that was published since a time.
   *
   * @example
   * await queue.replay(new Date(Date.now() - 60 * 60_000));
   */
  async replay(since: Date): Promise<void> {
    await this.#call('Replay', { fromMs: msOf(since) });
  }

  /**
   * Returns up to `limit` (default 20, at most 100) jobs that failed for good and were not redriven or discarded.
   *
   * @example
   * const { deadLetters } = await queue.deadLetters({ limit: 50 });
   * for (const { id, reason } of deadLetters) show({ id, reason });
   */
  async deadLetters(
    part: { readonly limit?: number; readonly after?: string | undefined } = {},
  ): Promise<DeadLetterPage> {
    const page = deadLetterPageFrom((await this.#call('ListDeadLetters', part)) as DeadLetterPageData);
    return this.#api.sealing?.openDeadLetters(this.#group, page) ?? page;
  }

  /**
   * Publishes one dead letter again, and returns the new job. Throws `NOT_FOUND` if it was redriven or discarded
   * before.
   *
   * @example
   * const { deadLetters } = await queue.deadLetters();
   * for (const letter of deadLetters) await queue.redrive(letter.id);
   */
  async redrive<Result extends JobResult = JobResult, Progress extends JobProgress = JobProgress>(
    letterId: string,
  ): Promise<JobHandle<Result, Progress>> {
    const { id } = (await this.#call('RedriveDeadLetter', { id: letterId })) as { readonly id: string };
    return this.job(id);
  }

  /**
   * Takes one dead letter off the list without redriving it. Throws like `redrive`.
   *
   * @example
   * await queue.discard(letter.id);
   */
  async discard(letterId: string): Promise<void> {
    await this.#call('DiscardDeadLetter', { id: letterId });
  }

  /**
   * Returns the settings of the group, and how many of its jobs are unsettled, retrying or dead.
   *
   * @example
   * const { depth, retrying, deadLetters } = await queue.inspect();
   */
  async inspect({ signal }: Pick<WorkOptions, 'signal'> = {}): Promise<GroupReport> {
    const report = (await this.#call('Inspect', { limit: 1 }, signal)) as GroupFigures;
    const { filter, rateLimit, maxDepth, leaseMs } = report;
    const oldestMs = Number(report.oldestMs);
    return {
      topics: report.topics,
      ordered: report.ordered,
      orderAcrossAuthors: report.orderAcrossAuthors,
      maxAttempts: report.maxAttempts,
      maxInFlight: report.maxInFlight,
      ...withoutAbsent({ filter, rateLimit, maxDepth, leaseMs }),
      keepResults: report.keepResults,
      paused: report.paused,
      depth: Number(report.depth),
      oldest: oldestMs === 0 ? undefined : new Date(oldestMs),
      retrying: report.retrying,
      deadLetters: Number(report.deadLetters),
    };
  }

  /**
   * Calls `handle` with one job after another. If `handle` returns, the job is done, and the returned value is its
   * result. If `handle` throws, the job is retried later, unless the error is `JobRejected`. A job may take hours, and
   * is never delivered again once it is settled, but can be repeated if this process dies. Returns after `signal` or
   * `close()`; throws `GrapevineError` for errors that retries cannot solve, such as `FORBIDDEN`.
   *
   * @example
   * await queue.work<{ orderId: number }>((job) => printInvoice(job.body.orderId), { concurrency: 10 });
   */
  async work<Body extends Received<JobBody> = Received<JobBody>>(
    handle: (job: Job<Body, JobProgress>) => JobResult | PromiseLike<JobResult>,
    options: WorkOptions = {},
  ): Promise<void> {
    warnOfUnknown(options, 'concurrency', 'signal', 'onLeaseLost', 'onError', 'timeoutMs', 'keepSealed');
    const {
      concurrency = 1,
      signal,
      onLeaseLost = ({ message }) => console.warn(message),
      onError,
      timeoutMs,
      keepSealed,
    } = options;
    // Otherwise, every job would fail until it is a dead letter.
    if (typeof handle !== 'function') {
      throw new TypeError(`Expected a function that processes a job, found ${typeof handle}.`);
    }
    if (!(Number.isInteger(concurrency) && concurrency >= 1 && concurrency <= maxConcurrency)) {
      throw new RangeError(`Expected a concurrency from 1 to ${maxConcurrency}, found ${concurrency}.`);
    }
    if (timeoutMs !== undefined && !(timeoutMs >= 1 && timeoutMs <= maxJobMs)) {
      throw new RangeError(`Expected a timeoutMs from 1 to ${maxJobMs} (12 hours), found ${timeoutMs}.`);
    }
    const handlers = { handle: handle as (job: Job) => unknown, onLeaseLost, onError, timeoutMs, keepSealed };
    const stop = endedBy(this.#parts.shutdown.workers.signal, signal);
    await new Worker(this.#parts, this.#group, handlers, concurrency, stop).run();
  }

  async #call(method: string, body: object, signal = this.#closed): Promise<unknown> {
    const call = endedBy(signal);
    try {
      return await callQueues(this.#api, method, { group: this.#group, ...body }, { signal: call.signal, retryForMs });
    } finally {
      call.abort();
    }
  }
}

/**
 * Returns milliseconds since 1970. Throws `RangeError` for an invalid date, which JSON would turn into 1970: a replay
 * would repeat everything.
 */
function msOf(time: Date): number {
  const ms = time.getTime();
  if (Number.isNaN(ms)) throw new RangeError('Expected a valid Date.');
  // The API has no negative times, and no message is that old.
  return Math.max(0, ms);
}
