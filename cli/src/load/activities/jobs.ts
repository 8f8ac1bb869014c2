import { createHistogram } from 'node:perf_hooks';
import { connect, type Grapevine } from '@grapevine/client/connect.ts';
import { CommandError } from '../../command-error.ts';
import { type Check, notChecked, nothingToCheck, reasonOf } from '../checks/check.ts';
import { keyIn, maxRemembered } from '../checks/published.ts';
import { waitWhileFalling } from '../checks/wait-until.ts';
import type { Exchange } from '../generator/exchange.ts';
import type { Activity, ActivityContext, ActivityKind } from './activity.ts';
import { ApplicationJobs } from './application-jobs.ts';
import { sendFirst } from './first-requests.ts';
import { mobilePublish } from './requests.ts';

/** Jobs that the worker holds at the same time: the most that the library allows. */
const concurrency = 100;
/**
 * If no job runs for this many milliseconds, the remaining jobs are treated as missing. The time covers a change of
 * owner, and then a whole lease.
 */
const stalledMs = 90_000;
/** Time for the worker to settle its last jobs and remove the group, in milliseconds. */
const endMs = 10_000;

export const jobs: ActivityKind = {
  kinds: ['job'],
  async start(context) {
    await using starting = new AsyncDisposableStack();
    const { queue } = context;
    const activity = starting.use(queue ? new ApplicationJobs(context, queue) : new Jobs(context));
    await activity.begin();
    starting.move();
    return activity;
  },
};

/** Users that add jobs to a queue of the run, and a worker that does them at once. */
class Jobs implements Activity {
  readonly #context: ActivityContext;
  /** The name of the group and of its topic. */
  readonly #group: string;
  readonly #client: Grapevine;
  readonly #stop = new AbortController();
  /** Idempotency keys of the jobs that have run. */
  readonly #done = new Set<string>();
  /** Idempotency keys of the acknowledged jobs that have not run yet. */
  readonly #waiting = new Set<string>();
  readonly #waitMs = createHistogram();
  #acknowledged = 0;
  #repeated = 0;
  #working: Promise<void> | undefined;
  /** Why the worker has ended. */
  #failure: unknown;
  /** Why the worker has no connection at present. */
  #outage: unknown;

  constructor(context: ActivityContext) {
    this.#context = context;
    this.#group = `${context.traffic.prefix}/jobs`;
    const onConnection = (error: unknown): void => {
      this.#outage = error;
    };
    this.#client = connect({ url: context.target.url, token: context.target.tokens.operator, onConnection });
  }

  readonly requests = { job: () => this.#add() };

  async begin(): Promise<void> {
    const group = this.#group;
    const queue = this.#client.queue(group);
    await queue.define({ topics: [group] }).catch((cause: unknown) => {
      const scopes = `The worker uses --token, which needs queues:work and messages:read for ${group}.`;
      throw new CommandError(`cannot define a queue: ${reasonOf(cause)} ${scopes}`, undefined, { cause });
    });
    // A job whose lease was lost runs again, and is counted then.
    const options = { concurrency, signal: this.#stop.signal, onLeaseLost: () => {} };
    this.#working = queue
      .work(({ text, headers, createdAt }) => this.#record(keyIn(text, headers), createdAt), options)
      .catch((error: unknown) => {
        this.#failure = error;
      });
    await sendFirst(this.#context.target.url, new Map([[group, this.#add(0)]]));
    // That job has only shown that the target accepts jobs. It is no part of the load.
    this.#acknowledged = 0;
    this.#waiting.clear();
  }

  async check(): Promise<Check[]> {
    const name = 'every acknowledged job is done';
    if (this.#acknowledged === 0) return [nothingToCheck(name, 'the load added no job')];
    await waitWhileFalling(() => (this.#failure === undefined ? this.#waiting.size : 0), stalledMs);
    const missing = this.#waiting.size;
    const obstacle = this.#failure ?? this.#outage;
    if (missing > 0 && obstacle !== undefined) return [notChecked(name, `the worker failed: ${reasonOf(obstacle)}`)];
    const waits = `p50 ${this.#waitMs.percentile(50)} ms, p99 ${this.#waitMs.percentile(99)} ms after the publish`;
    const found = `${this.#acknowledged - missing} of ${this.#acknowledged}, ${waits}; ${this.#repeated} ran again`;
    return [{ name, passed: missing === 0, found }];
  }

  /** Removes the group, so that it raises no alerts and holds back no retention. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    const timer = setTimeout(() => this.#client.close(), endMs);
    await this.#working?.then(() => this.#client.queue(this.#group).remove()).catch(() => {});
    clearTimeout(timer);
    this.#client.close();
  }

  #add(bytes?: number): Exchange {
    const { traffic, tokenOf, published } = this.#context;
    const message = traffic.message(bytes);
    const key = message.idempotencyKey;
    return mobilePublish('job', tokenOf('mobile'), this.#group, message, (id) => {
      published.acknowledge(this.#group, key, id);
      if (this.#acknowledged === maxRemembered) return;
      this.#acknowledged++;
      // A job can be done before its publisher has the response.
      if (!this.#done.has(key)) this.#waiting.add(key);
    });
  }

  #record(key: string, createdAt: Date): void {
    this.#waitMs.record(Math.max(1, Date.now() - createdAt.getTime()));
    this.#waiting.delete(key);
    if (this.#done.has(key)) this.#repeated++;
    else if (this.#acknowledged < maxRemembered) this.#done.add(key);
  }
}
