import { createHistogram } from 'node:perf_hooks';
import { setTimeout as delay } from 'node:timers/promises';
import { connect, type Grapevine } from '@grapevine/client/connect.ts';
import type { JobHandle } from '@grapevine/client/queues/job-handle.ts';
import { JobFailed } from '@grapevine/client/queues/job-status.ts';
import { keepResultHeader } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { CommandError } from '../../command-error.ts';
import { type Check, codeOf, notChecked, nothingToCheck, reasonOf } from '../checks/check.ts';
import { waitUntil, waitWhileFalling } from '../checks/wait-until.ts';
import type { Exchange } from '../generator/exchange.ts';
import { latenciesIn } from '../generator/recorder.ts';
import type { ApplicationQueue } from '../profile.ts';
import { printedLatencies } from '../report/summary.ts';
import type { Activity, ActivityContext } from './activity.ts';
import { sendFirst } from './first-requests.ts';
import { mobilePublish } from './requests.ts';

/**
 * The most jobs that are followed at the same time. Without a limit, workers that fall behind would make the run open
 * ever more connections.
 */
const maxFollowed = 10_000;
/** The owner of a queue may not have a job yet that another node has acknowledged. This pause precedes a retry. */
const unknownPauseMs = 250;

/** Users that add jobs to an application's queue, and wait for the results of its workers. The group stays as it is. */
export class ApplicationJobs implements Activity {
  readonly #context: ActivityContext;
  readonly #queue: ApplicationQueue;
  /** By token. An author may follow its jobs without an additional scope. */
  readonly #clients = new Map<string, Grapevine>();
  /** Why clients have no connection at present, by token. */
  readonly #outages = new Map<string, unknown>();
  readonly #microseconds = createHistogram();
  #followed = 0;
  #unfollowed = 0;
  #waiting = 0;
  #failed = 0;
  #firstFailure: unknown;
  /** Why a job could not be followed to its end. */
  #obstacle: unknown;

  constructor(context: ActivityContext, queue: ApplicationQueue) {
    this.#context = context;
    this.#queue = queue;
  }

  readonly requests = {
    job: (): Exchange => {
      const addedMs = performance.now();
      return this.#add((job) => void this.#follow(job, addedMs));
    },
  };

  /** Waits until a worker takes a first job. Without a worker, the run would only fill the application's queue. */
  async begin(): Promise<void> {
    const { name, topic, waitSeconds } = this.#queue;
    const first = Promise.withResolvers<JobHandle>();
    await sendFirst(this.#context.target.url, new Map([[topic, this.#add(first.resolve)]]));
    const job = await first.promise;
    let found = '';
    const isTaken = async (): Promise<boolean> => {
      try {
        const { state, attempts, why } = await job.status();
        found = `it still waits (${why}). Start the application's workers first.`;
        return state !== 'waiting' || attempts > 0;
      } catch (error) {
        found = reasonOf(error);
        if (codeOf(error) === 'NOT_FOUND') return false;
        throw new CommandError(`cannot follow a job of ${name}: ${found}`);
      }
    };
    const { signal } = this.#context;
    await waitUntil(() => signal.aborted || isTaken(), waitSeconds * 1_000);
    if (await isTaken()) return;
    const when = signal.aborted ? 'before the interruption' : `within ${waitSeconds} s`;
    throw new CommandError(
      `no worker of ${name} has taken the first job ${when}: ${found} That job stays in the queue.`,
    );
  }

  async check(): Promise<Check[]> {
    const name = `every job of ${this.#queue.name} has a result`;
    if (this.#followed === 0) return [nothingToCheck(name, 'the load added no job')];
    await waitWhileFalling(() => this.#waiting, this.#queue.waitSeconds * 1_000);
    const done = this.#microseconds.count;
    const latencyMs = latenciesIn(this.#microseconds);
    const { p50, p90, p99, max } = printedLatencies(latencyMs);
    const found = [
      `${done} of ${this.#followed}`,
      done > 0 && `from add to result p50 ${p50}, p90 ${p90}, p99 ${p99}, longest ${max}`,
      this.#waiting > 0 && `${this.#waiting} have not ended`,
      this.#unfollowed > 0 && `${this.#unfollowed} more were not followed`,
      this.#failed > 0 && `${this.#failed} failed, the first with: ${reasonOf(this.#firstFailure)}`,
    ]
      .filter(Boolean)
      .join('; ');
    const passed = done === this.#followed;
    const obstacle = this.#obstacle ?? this.#outages.values().find(Boolean);
    if (passed || this.#failed > 0 || obstacle === undefined) return [{ name, passed, found, latencyMs }];
    return [{ ...notChecked(name, `${found}; cannot follow the rest: ${reasonOf(obstacle)}`), latencyMs }];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of this.#clients.values()) client.close();
  }

  /** Sends what the library's `add` does. */
  #add(onAdded: (job: JobHandle) => void): Exchange {
    const { name, topic } = this.#queue;
    const token = this.#context.tokenOf('mobile');
    const message = this.#context.traffic.message();
    const headers = { ...message.headers, [keepResultHeader]: 'true' };
    return mobilePublish('job', token, topic, { ...message, headers }, (id) =>
      onAdded(this.#clientOf(token).queue(name).job(id)),
    );
  }

  #clientOf(token: string): Grapevine {
    const onConnection = (error: unknown): void => void this.#outages.set(token, error);
    return this.#clients.getOrInsertComputed(token, () =>
      connect({ url: this.#context.target.url, token, onConnection }),
    );
  }

  async #follow(job: JobHandle, addedMs: number): Promise<void> {
    if (this.#waiting === maxFollowed) {
      this.#unfollowed++;
      return;
    }
    this.#followed++;
    this.#waiting++;
    try {
      await resultOf(job, addedMs + this.#queue.waitSeconds * 1_000);
      this.#microseconds.record(Math.ceil((performance.now() - addedMs) * 1_000));
    } catch (error) {
      // A job that stays unknown is lost, or the group does not take it.
      if (error instanceof JobFailed || codeOf(error) === 'NOT_FOUND') {
        this.#failed++;
        this.#firstFailure ??= error;
      } else this.#obstacle ??= error;
    }
    this.#waiting--;
  }
}

async function resultOf(job: JobHandle, knownByMs: number): Promise<unknown> {
  for (;;) {
    try {
      return await job.result();
    } catch (error) {
      if (codeOf(error) !== 'NOT_FOUND' || performance.now() > knownByMs) throw error;
      await delay(unknownPauseMs);
    }
  }
}
