import { hasEnded, type JobStatus, type KnownJobStatus } from '@grapevine/shared/contracts/queues/job-api.ts';
import { isEndUser } from '@grapevine/shared/end-users/end-user.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { type Clock, repeat, type Timer } from '@grapevine/shared/ports/clock.ts';
import type { Quotas } from '../../quotas/quotas.ts';
import type { Caller } from '../caller.ts';
import { ReadQueue } from '../feeds/read-queue.ts';
import { Reader } from '../streams/reader.ts';
import { JobFollowers, type JobListener, type OwnerCalls } from './job-followers.ts';

/**
 * Time after which a job is read again although no change was reported, in milliseconds. The extra read is needed
 * because owners report no change when only the reason for which a job waits has changed.
 */
const rereadMs = 30_000;
/** Time after which a job whose state is not certain yet is read again, in milliseconds. */
const soonMs = 100;
/**
 * How long a job may take from the node that accepted it to the owner of its group, in milliseconds. After that time, a
 * job that the owner does not have is reported as `unknown`.
 */
const arrivalMs = 2_000;
/**
 * How long `read` waits for a job's state to become certain, in milliseconds. That is longer than the 10 s for which an
 * owner waits for a missing result, and shorter than the 30 s for which the gateway waits for the response.
 */
const certainMs = 15_000;

/**
 * The most concurrent requests for states. After a change of the owner, all clients ask at once, and would otherwise
 * all run into their timeouts.
 */
const maxReads = 8;

type Statuses = AsyncGenerator<JobStatus, void, undefined>;

/**
 * Reads and follows the states of jobs. A client that waits costs no requests to the nodes while its jobs do not
 * change.
 */
export class JobWatches {
  readonly #calls: OwnerCalls;
  readonly #clock: Clock;
  readonly #followers: JobFollowers;
  readonly #quotas: Quotas | undefined;
  readonly #reads: ReadQueue;

  /** `subject` is the name of this process. `quotas` counts the watches of end users, and the states that they read. */
  constructor(calls: OwnerCalls, clock: Clock, subject: string, quotas?: Quotas) {
    this.#quotas = quotas;
    this.#calls = calls;
    this.#clock = clock;
    this.#followers = new JobFollowers(calls, clock, subject);
    this.#reads = new ReadQueue(clock, maxReads);
  }

  /**
   * Returns the status of a job once it has ended, or after `waitMs`. With `seenProgress`, it also returns once the job
   * has a progress other than `seenProgress`; empty text stands for no progress. Throws `NOT_FOUND` instead of
   * returning the state `unknown`.
   */
  async read(caller: Caller, group: string, id: string, waitMs = 0, seenProgress?: string): Promise<KnownJobStatus> {
    const statuses = this.#open(caller, group, [id], waitMs > 0);
    const stop = (): void => void statuses.return();
    const untilMs = this.#clock.monotonicMs() + waitMs;
    let timer = this.#clock.setTimer(stop, Math.max(waitMs, certainMs));
    let last: JobStatus | undefined;
    try {
      for await (const status of statuses) {
        last = status;
        const leftMs = untilMs - this.#clock.monotonicMs();
        const hasProgressed = seenProgress !== undefined && (status.progress ?? '') !== seenProgress;
        if (leftMs <= 0 || hasProgressed) break;
        timer.close();
        timer = this.#clock.setTimer(stop, leftMs);
      }
    } finally {
      timer.close();
    }
    if (last === undefined) {
      const detail = `The state of the job ${id} is not certain yet.`;
      throw new GrapevineError('UNAVAILABLE', detail, { retryAfterSeconds: 1, extensions: { group } });
    }
    if (last.state !== 'unknown') return { ...last, state: last.state };
    throw new GrapevineError(
      'NOT_FOUND',
      last.reason ?? `The group ${group} has no such job that this caller may see.`,
    );
  }

  /**
   * Yields the status of each job, and then each changed status. States that last only briefly can be left out. Ends
   * when all jobs have ended, or `caller.signal` is aborted. Throws like `ClusterClient.call`.
   */
  watch(caller: Caller, group: string, ids: readonly string[]): Statuses {
    return this.#open(caller, group, ids, true);
  }

  #open(caller: Caller, group: string, ids: readonly string[], isSubscription: boolean): Statuses {
    const returned = new AbortController();
    const signal = AbortSignal.any([returned.signal, ...(caller.signal === undefined ? [] : [caller.signal])]);
    // The gateway's deadline applies only to the start of a stream.
    const statuses = this.#watch({ ...caller, signal, deadlineMs: undefined }, group, ids, isSubscription);
    // The `return` of a generator takes effect only after its current wait, so the wait is aborted first.
    const finish = statuses.return.bind(statuses);
    statuses.return = (value) => {
      returned.abort();
      return finish(value);
    };
    return statuses;
  }

  async *#watch(caller: Caller, group: string, ids: readonly string[], isSubscription: boolean): Statuses {
    const { signal } = caller;
    const release = isSubscription ? this.#quotas?.subscribeAs(caller.identity) : undefined;
    /** The jobs that have not ended, each with the JSON of the status that was yielded last. */
    const open = new Map<string, string | undefined>(ids.map((id) => [id, undefined]));
    const due = new DueJobs(this.#clock, ids, signal);
    /**
     * Since when the owner has reported each job as `unknown`. That can also happen later in a watch, because a new
     * owner can be missing a job that its predecessor had.
     */
    const missedMs = new Map<string, number>();
    let unfollow: (() => void) | undefined;
    try {
      while (open.size > 0) {
        await due.any();
        if (signal?.aborted === true) return;
        const statuses = await this.#readInTurn(caller, group, () => due.take().filter((id) => open.has(id)));
        for (const status of statuses) {
          const nowMs = this.#clock.monotonicMs();
          if (status.state !== 'unknown') missedMs.delete(status.id);
          const mayArrive = status.state === 'unknown' && nowMs < missedMs.getOrInsert(status.id, nowMs) + arrivalMs;
          if (mayArrive || status.why === 'recording') {
            due.addSoon(status.id);
            continue;
          }
          const seen = JSON.stringify({ ...status, atMs: undefined });
          const isNew = open.get(status.id) !== seen;
          if (hasEnded(status)) open.delete(status.id);
          else open.set(status.id, seen);
          if (isNew) yield status;
        }
        // Only a caller that may see a job makes this process follow the job's group.
        const seesAny = open.values().some((seen) => seen !== undefined);
        if (seesAny) unfollow ??= this.#followers.add(caller.identity.subject, group, due);
      }
    } catch (error) {
      if (signal?.aborted !== true) throw error;
    } finally {
      release?.();
      unfollow?.();
      due.stop();
    }
  }

  /** `wanted` is called when the request starts, so that the request includes the jobs that have changed meanwhile. */
  #readInTurn(caller: Caller, group: string, wanted: () => string[]): Promise<readonly JobStatus[]> {
    const read = async (): Promise<readonly JobStatus[]> => {
      const ids = wanted();
      if (ids.length === 0) return [];
      const { identity } = caller;
      const quota = isEndUser(identity) ? this.#quotas?.responseBytes : undefined;
      await quota?.take(identity.subject, 0);
      const { jobs } = await this.#calls.callOwner(caller, 'readJobs', { group, ids });
      await quota?.add(identity.subject, Buffer.byteLength(JSON.stringify(jobs)));
      return jobs;
    };
    return new Promise((resolve, reject) =>
      this.#reads.add(caller.identity.subject, () => read().then(resolve, reject)),
    );
  }
}

/** The jobs of one watch that have to be read. */
class DueJobs implements JobListener {
  readonly ids: readonly string[];
  readonly #due: Set<string>;
  readonly #soon = new Set<string>();
  readonly #clock: Clock;
  #soonTimer: Timer | undefined;
  readonly #reader: Reader<true>;

  constructor(clock: Clock, ids: readonly string[], signal: AbortSignal | undefined) {
    this.#clock = clock;
    this.ids = ids;
    this.#due = new Set(ids);
    const rereading = repeat(clock, () => this.changed(ids), rereadMs);
    this.#reader = new Reader(() => this.#due.size > 0 || undefined, rereading.close, signal);
  }

  changed(ids: Iterable<string>): void {
    for (const id of ids) this.#due.add(id);
    this.#reader.wake();
  }

  addSoon(id: string): void {
    this.#soon.add(id);
    this.#soonTimer ??= this.#clock.setTimer(() => {
      this.#soonTimer = undefined;
      this.changed(this.#soon);
      this.#soon.clear();
    }, soonMs);
  }

  /** Resolves as soon as a job has to be read, or `signal` is aborted. */
  any(): Promise<unknown> {
    return this.#reader.next();
  }

  take(): string[] {
    const ids = [...this.#due];
    this.#due.clear();
    return ids;
  }

  stop(): void {
    this.#reader.end();
    this.#soonTimer?.close();
  }
}
