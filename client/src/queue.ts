import type { Api } from './api.ts';
import { GrapevineError } from './client-error.ts';
import { type Message, messageDataOf, messageFrom, type ServiceMessage } from './message.ts';

/** A message that only this worker has. */
export interface Job<Body = unknown> extends Message<Body> {
  /** The body as it was published. */
  readonly text: string;
  /** The number of this attempt, from 1. */
  readonly attempt: number;
  /** Increases with every delivery of the group: a database that remembers the highest one can refuse a worker that was too slow. */
  readonly fencingToken: bigint;
  /**
   * With which the message was published. If a node fails during a publish, and the client repeats it at another node, two jobs can have
   * the same author and idempotency key. `undefined` for messages without one.
   */
  readonly idempotencyKey: string | undefined;
  /** Aborted when this worker has lost the job, for example after an hour without a connection. Another one gets it. */
  readonly signal: AbortSignal;
}

export interface WorkOptions {
  /** Jobs at the same time: 1 when absent, at most 100. */
  readonly concurrency?: number;
  /** Ends the work: no further jobs start, and `work` returns when those in progress are settled. */
  readonly signal?: AbortSignal;
}

/** Throw it in a job that no further attempt can complete. The message moves to the dead-letter topic, `GROUP.dead`. */
export class JobRejected extends Error {
  override readonly name = 'JobRejected';
}

/**
 * Throw it in a job to choose when it is tried again: within a day, or immediately if `delayMs` is negative. After other errors, the time grows with
 * each attempt.
 */
export class RetryLater extends Error {
  override readonly name = 'RetryLater';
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

/** Settings of a group. Those that are left out stay as they are. */
export interface GroupSettings {
  /** The topics whose messages the group processes, at most 16. Default: the one with its name. */
  readonly topics?: readonly string[];
  /** Delivers messages with the same key in order, one at a time. */
  readonly ordered?: boolean;
  /** After this many failed attempts, a message moves to the dead-letter topic. Default: 5. */
  readonly maxAttempts?: number;
  /** Messages that workers can have at the same time: at most 1,000, which is the default. */
  readonly maxInFlight?: number;
  /** While a group is paused, its messages wait. */
  readonly paused?: boolean;
  /** A new group skips messages that were published before this time. */
  readonly skipBefore?: Date;
}

/** What a group has to do. */
export interface GroupReport {
  readonly topics: readonly string[];
  readonly paused: boolean;
  /** Messages that are not settled. */
  readonly depth: number;
  /** When the oldest of them was published. */
  readonly oldest: Date | undefined;
  /** Messages that failed and will be tried again. */
  readonly retrying: number;
  /** Messages that failed for good and were not repeated since. */
  readonly deadLetters: number;
}

interface JobData {
  readonly message: ServiceMessage;
  readonly receipt: string;
  readonly fencingToken: string;
  readonly attempt: number;
  readonly leaseMs: number;
  /** Empty or absent if there is none. */
  readonly idempotencyKey?: string;
}

/** Large numbers are texts in JSON. */
interface GroupFigures {
  readonly topics: readonly string[];
  readonly paused: boolean;
  readonly depth: string;
  readonly oldestMs: string;
  readonly retrying: number;
  readonly deadLetters: string;
}

interface Settlement {
  readonly receipt: string;
  readonly outcome: 'OUTCOME_DONE' | 'OUTCOME_RETRY' | 'OUTCOME_REJECT' | 'OUTCOME_RELEASE';
  readonly reason?: string;
  readonly delayMs?: number;
}

/** A job in progress. */
interface Running {
  readonly lost: AbortController;
  untilMs: number;
}

/** Most jobs in one call, and therefore most that a worker has, until they are settled. */
const maxConcurrency = 100;
/** How long the server waits for a job before it responds, in milliseconds. Below the limits of proxies on the way. */
const waitMs = 20_000;
/** If there are jobs, the server responds within this time, in milliseconds. */
const jobsWithinMs = 1_000;
/** Retries of a settlement end after this time, in milliseconds: another worker then has the job. */
const settleForMs = 60_000;
const maxReasonLength = 200;
/** Longest time that a job can choose until it is tried again, in milliseconds. */
const maxDelayMs = 86_400_000;
/** How long calls about the group retry, in milliseconds: another node delivers it by then. */
const callForMs = 30_000;

/** The work queue of a group. */
export class Queue {
  readonly #api: Api;
  readonly #group: string;
  readonly #closed: AbortSignal;

  constructor(api: Api, group: string, closed: AbortSignal) {
    this.#api = api;
    this.#group = group;
    this.#closed = closed;
  }

  /** Changes how the group works. Topics and order cannot change once it has delivered messages. */
  async define(settings: GroupSettings, { signal }: Pick<WorkOptions, 'signal'> = {}): Promise<void> {
    // The API takes 0 for a setting that was left out.
    for (const name of ['maxAttempts', 'maxInFlight'] as const) {
      if (settings[name] === 0) throw new RangeError(`Expected ${name} of at least 1, found 0.`);
    }
    const { skipBefore, ...rest } = settings;
    const body = { ...rest, ...(skipBefore === undefined ? {} : { skipBeforeMs: msOf(skipBefore) }) };
    await this.#call('Define', body, signal);
  }

  /**
   * Ends the group: its messages are not delivered any more, and retention can erase them. `work` then throws `NO_GROUP` until the group is defined
   * again. It starts as a new one.
   */
  async remove(): Promise<void> {
    await this.#call('Remove', {});
  }

  /** Delivers every message once more that was published since a time. */
  async replay(since: Date): Promise<void> {
    await this.#call('Replay', { fromMs: msOf(since) });
  }

  async inspect({ signal }: Pick<WorkOptions, 'signal'> = {}): Promise<GroupReport> {
    const report = (await this.#call('Inspect', { limit: 1 }, signal)) as GroupFigures;
    const oldestMs = Number(report.oldestMs);
    return {
      topics: report.topics,
      paused: report.paused,
      depth: Number(report.depth),
      oldest: oldestMs === 0 ? undefined : new Date(oldestMs),
      retrying: report.retrying,
      deadLetters: Number(report.deadLetters),
    };
  }

  /**
   * Calls `handle` with one job after another. A job is done when it returns, and is repeated later if it throws; `JobRejected` gives it
   * up. A job may take hours, and is never delivered again once it is settled, but can be repeated if this process dies. Returns after
   * `signal` or `close()`; throws `GrapevineError` for errors that retries cannot solve, such as `FORBIDDEN`.
   */
  async work<Body = unknown>(
    handle: (job: Job<Body>) => unknown,
    { concurrency = 1, signal }: WorkOptions = {},
  ): Promise<void> {
    // Otherwise, every job would fail until it is a dead letter.
    if (typeof handle !== 'function') {
      throw new TypeError(`Expected a function that processes a job, found ${typeof handle}.`);
    }
    if (!(Number.isInteger(concurrency) && concurrency >= 1 && concurrency <= maxConcurrency)) {
      throw new RangeError(`Expected a concurrency from 1 to ${maxConcurrency}, found ${concurrency}.`);
    }
    const stop = new AbortController();
    const abort = (): void => stop.abort();
    const signals = signal === undefined ? [this.#closed] : [this.#closed, signal];
    for (const one of signals) {
      one.addEventListener('abort', abort);
      if (one.aborted) abort();
    }
    try {
      await new Worker(this.#api, this.#group, handle as (job: Job) => unknown, stop).run(concurrency);
    } finally {
      for (const one of signals) one.removeEventListener('abort', abort);
    }
  }

  #call(method: string, body: object, signal = this.#closed): Promise<unknown> {
    const options = { signal, retryForMs: callForMs };
    return this.#api.post(`/grapevine.v1.Queues/${method}`, { group: this.#group, ...body }, options);
  }
}

class Worker {
  readonly #api: Api;
  readonly #group: string;
  readonly #handle: (job: Job) => unknown;
  readonly #stop: AbortController;
  /** By receipt. */
  readonly #running = new Map<string, Running>();
  /** Jobs whose function has not returned yet. The others only wait for their settlement. */
  #active = 0;
  readonly #unsent: Settlement[] = [];
  #sending: Promise<void> | undefined;
  #extension: ReturnType<typeof setTimeout> | undefined;
  #failure: unknown;
  #changed: () => void = () => undefined;

  constructor(api: Api, group: string, handle: (job: Job) => unknown, stop: AbortController) {
    this.#api = api;
    this.#group = group;
    this.#handle = handle;
    this.#stop = stop;
  }

  async run(concurrency: number): Promise<void> {
    const { signal } = this.#stop;
    while (!signal.aborted) {
      const count = Math.min(concurrency - this.#active, maxConcurrency - this.#running.size);
      if (count > 0) await this.#fetch(count);
      else {
        await this.#change(signal);
        await this.#others();
      }
    }
    while (this.#running.size > 0) await this.#change();
    clearTimeout(this.#extension);
    if (this.#failure !== undefined) throw this.#failure;
  }

  async #fetch(count: number): Promise<void> {
    const { signal } = this.#stop;
    const call = new AbortController();
    const startMs = Date.now();
    let timer: ReturnType<typeof setTimeout> | undefined;
    // Jobs that are on their way would be lost until their leases end.
    const end = (): void => {
      timer = setTimeout(() => call.abort(), Math.max(0, startMs + jobsWithinMs - Date.now()));
    };
    signal.addEventListener('abort', end);
    try {
      const body = { group: this.#group, count, waitMs };
      const options = { signal: call.signal, retryForMs: Number.POSITIVE_INFINITY, finishesResponse: true };
      const { jobs } = (await this.#api.post('/grapevine.v1.Queues/Lease', body, options)) as { jobs: JobData[] };
      if (signal.aborted) await this.#release(jobs);
      else for (const job of jobs) void this.#process(job);
    } catch (error) {
      if (!signal.aborted) this.#fail(error);
    } finally {
      clearTimeout(timer);
      signal.removeEventListener('abort', end);
    }
  }

  /** Hands back jobs that arrived after the end. Another worker gets them immediately. */
  async #release(jobs: readonly JobData[]): Promise<void> {
    if (jobs.length === 0) return;
    const settlements = jobs.map(({ receipt }): Settlement => ({ receipt, outcome: 'OUTCOME_RELEASE' }));
    await this.#api.post(
      '/grapevine.v1.Queues/Settle',
      { group: this.#group, settlements },
      { retryForMs: jobsWithinMs },
    );
  }

  async #process({ message, receipt, fencingToken, attempt, leaseMs, idempotencyKey }: JobData): Promise<void> {
    const lost = new AbortController();
    this.#running.set(receipt, { lost, untilMs: Date.now() + leaseMs });
    this.#active++;
    // A third leaves time for two more attempts.
    this.#extension ??= setTimeout(() => void this.#extend(leaseMs / 3), leaseMs / 3);
    const job = {
      ...messageFrom(messageDataOf(message)),
      text: message.body,
      attempt,
      fencingToken: BigInt(fencingToken),
      idempotencyKey: idempotencyKey || undefined,
      signal: lost.signal,
    };
    let settlement: Settlement = { receipt, outcome: 'OUTCOME_DONE' };
    try {
      await this.#handle(job);
    } catch (error) {
      const outcome = error instanceof JobRejected ? 'OUTCOME_REJECT' : 'OUTCOME_RETRY';
      const reason = reasonFor(error);
      const delay = error instanceof RetryLater ? { delayMs: Math.round(error.delayMs) } : {};
      settlement = { receipt, outcome, reason, ...delay };
    }
    this.#active--;
    this.#unsent.push(settlement);
    this.#sending ??= this.#send();
    this.#changed();
  }

  /** Settlements that are made while others are sent share the next call. */
  async #send(): Promise<void> {
    await this.#others();
    while (this.#unsent.length > 0) {
      const settlements = this.#unsent.splice(0, maxConcurrency);
      try {
        await this.#api.post(
          '/grapevine.v1.Queues/Settle',
          { group: this.#group, settlements },
          { retryForMs: settleForMs },
        );
      } catch (error) {
        // After a long failure, the jobs go to other workers. This one continues when the connection is back.
        if (!(error instanceof GrapevineError && error.retryable)) this.#fail(error);
      }
      for (const { receipt } of settlements) this.#running.delete(receipt);
      this.#changed();
    }
    this.#sending = undefined;
  }

  async #extend(everyMs: number): Promise<void> {
    const receipts = [...this.#running.keys()];
    if (receipts.length > 0) {
      try {
        const body = { group: this.#group, receipts };
        const response = await this.#api.post('/grapevine.v1.Queues/Extend', body, { retryForMs: everyMs });
        const { leaseMs } = response as { leaseMs: readonly number[] };
        for (const [i, receipt] of receipts.entries()) {
          const running = this.#running.get(receipt);
          if (running !== undefined) running.untilMs = Date.now() + (leaseMs[i] ?? 0);
        }
      } catch {
        // The next attempt may succeed before the leases end.
      }
    }
    for (const { lost, untilMs } of this.#running.values()) if (untilMs <= Date.now()) lost.abort();
    this.#extension = this.#running.size === 0 ? undefined : setTimeout(() => void this.#extend(everyMs), everyMs);
  }

  /** Jobs often end together, for example with one response of a database. This lets them share calls. */
  async #others(): Promise<void> {
    if (this.#active > 0) await new Promise((resolve) => setTimeout(resolve));
  }

  #fail(error: unknown): void {
    this.#failure ??= error;
    this.#stop.abort();
  }

  /** Resolves when a job is done or settled, or `signal` is aborted. */
  #change(signal?: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        signal?.removeEventListener('abort', done);
        resolve();
      };
      this.#changed = done;
      signal?.addEventListener('abort', done);
    });
  }
}

/** Returns milliseconds since 1970. Throws `RangeError` for an invalid date, which JSON would turn into 1970: a replay would repeat everything. */
function msOf(time: Date): number {
  const ms = time.getTime();
  if (Number.isNaN(ms)) throw new RangeError('Expected a valid date.');
  // The API has no negative times, and no message is that old.
  return Math.max(0, ms);
}

/** Why a job failed. The server refuses half characters, and with them the settlements of other jobs in the same call. */
function reasonFor(error: unknown): string {
  // The message of `fetch` says nothing without its cause.
  const cause = error instanceof AggregateError ? error.errors[0] : error instanceof Error ? error.cause : undefined;
  const text = cause === undefined ? textOf(error) : `${textOf(error)}: ${textOf(cause)}`;
  return text.slice(0, maxReasonLength).replace(/[\uD800-\uDFFF]/gu, '\uFFFD');
}

/** Anything can be thrown, and some objects cannot be converted to a text. */
function textOf(thrown: unknown): string {
  if (typeof thrown !== 'object' || thrown === null) return String(thrown);
  const { message, name } = thrown as Readonly<Record<string, unknown>>;
  const text = [message, name].find((one): one is string => typeof one === 'string' && one !== '');
  return text ?? 'an object without a message';
}
