import type { GroupActivity, WorkerReport } from '@grapevine/shared/contracts/queues/queue-api.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';

/** Attempts that ended with success, and with a failure. */
export interface Attempts {
  done: number;
  failed: number;
}

/** All workers of one group that have the same principal. Requests do not tell them apart. */
interface Worker {
  readonly group: string;
  readonly principal: string;
  waiting: number;
  lastMs: number;
  /** The attempts of each second of the last minute in which there were any, oldest first. */
  readonly seconds: (Attempts & { readonly second: number })[];
}

/**
 * Any number of principals can name any number of groups. Beyond this limit, the worker with the oldest request is
 * forgotten.
 */
const maxWorkers = 10_000;
/**
 * The most workers that a group's report names, so that a list of 100 groups stays small. Totals include all workers.
 */
const maxReported = 20;
const keptSeconds = 60;
/** Ended leases are counted under this name, which no principal has. Their workers are not known. */
const unknownWorker = '';

/** Observes the requests of workers at this node, so that operators see who works on a group, and how fast. */
export class WorkerActivity {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** By group and principal. */
  readonly #groups = new Map<string, Map<string, Worker>>();
  readonly #byLastRequest = new Set<Worker>();

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Counts a worker as waiting until `request` settles, and returns its result. */
  async waitFor<Result>(group: string, principal: string, request: Promise<Result>): Promise<Result> {
    const worker = this.#touch(group, principal);
    worker.waiting++;
    try {
      return await request;
    } finally {
      worker.waiting--;
      worker.lastMs = this.#clock.monotonicMs();
    }
  }

  noteExtension(group: string, principal: string): void {
    this.#touch(group, principal);
  }

  noteSettlement(group: string, principal: string, { done, failed }: Attempts): void {
    const { seconds, lastMs } = this.#touch(group, principal);
    const second = Math.floor(lastMs / 1_000);
    const newest = seconds.at(-1);
    if (newest?.second === second) {
      newest.done += done;
      newest.failed += failed;
    } else if (seconds.push({ second, done, failed }) > keptSeconds) seconds.shift();
  }

  /** Counts an attempt as failed whose worker has not reported in time. */
  noteEndedLease(group: string): void {
    this.noteSettlement(group, unknownWorker, { done: 0, failed: 1 });
  }

  of(group: string): GroupActivity {
    const nowMs = this.#clock.monotonicMs();
    const all = [...(this.#groups.get(group)?.values() ?? [])].map((worker) => reportOf(worker, nowMs));
    const workers = all.filter(({ principal }) => principal !== unknownWorker).sort((a, b) => a.idleMs - b.idleMs);
    return {
      waitingWorkers: sum(workers, 'waiting'),
      idleMs: workers[0]?.idleMs ?? null,
      doneLastMinute: sum(workers, 'doneLastMinute'),
      failedLastMinute: sum(all, 'failedLastMinute'),
      workers: workers.slice(0, maxReported),
    };
  }

  #touch(group: string, principal: string): Worker {
    const worker = this.#groups.get(group)?.get(principal) ?? this.#add(group, principal);
    worker.lastMs = this.#clock.monotonicMs();
    this.#byLastRequest.delete(worker);
    this.#byLastRequest.add(worker);
    return worker;
  }

  #add(group: string, principal: string): Worker {
    const [oldest] = this.#byLastRequest;
    if (oldest !== undefined && this.#byLastRequest.size === maxWorkers) this.#forget(oldest);
    const worker = { group, principal, waiting: 0, lastMs: 0, seconds: [] };
    this.#groups.set(group, (this.#groups.get(group) ?? new Map()).set(principal, worker));
    return worker;
  }

  #forget(worker: Worker): void {
    this.#byLastRequest.delete(worker);
    const ofGroup = this.#groups.get(worker.group);
    ofGroup?.delete(worker.principal);
    if (ofGroup?.size === 0) this.#groups.delete(worker.group);
  }
}

function reportOf({ principal, waiting, lastMs, seconds }: Worker, nowMs: number): WorkerReport {
  const recent = seconds.filter(({ second }) => second > nowMs / 1_000 - keptSeconds);
  return {
    principal,
    waiting,
    idleMs: waiting > 0 ? 0 : Math.round(nowMs - lastMs),
    doneLastMinute: sum(recent, 'done'),
    failedLastMinute: sum(recent, 'failed'),
  };
}

function sum<Field extends string>(items: readonly Record<Field, number>[], field: Field): number {
  return items.reduce((total, item) => total + item[field], 0);
}
