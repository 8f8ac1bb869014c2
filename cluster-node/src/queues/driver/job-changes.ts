import type { JobChangesResponse } from '@grapevine/shared/contracts/queues/job-api.ts';
import { agingBy, type Clock } from '@grapevine/shared/ports/clock.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { LRUCache } from 'lru-cache';
import type { LogPosition } from '../../log/log-position.ts';
import { slotOf } from '../core/ownership/slots.ts';
import type { LogRanges, QueueRecord } from '../core/records/records.ts';

/**
 * The options of the cache of groups with watched jobs. A group is forgotten after a minute without a request, which is
 * longer than the 25 s for which a request can wait.
 */
const followed = { max: 10_000, ttl: 60_000, updateAgeOnGet: true } as const;
/**
 * The most jobs of a group that are watched at once, about 200 bytes each. Beyond that, all watches are dropped and
 * readers read their jobs again, which gets rid of the jobs whose readers have left.
 */
const maxWatched = 200_000;
/** Changes that are kept for BFFs. A BFF that is further behind reads all its jobs again. */
const maxChanged = 10_000;

/** The changes of the watched jobs of one group. */
class GroupChanges {
  /** The ids under which jobs are watched, by origin and sequence number. */
  readonly #watched = new Map<string, Map<number, Set<string>>>();
  readonly #waiting = new Set<() => void>();
  readonly #random: Random;
  /** The first part of each cursor. It differs after `reset` and between processes, which voids earlier cursors. */
  #series = '';
  #changed: string[] = [];
  /** How many changes of this series were dropped from the start of `#changed`. */
  #dropped = 0;

  constructor(random: Random) {
    this.#random = random;
    this.reset();
  }

  watch({ origin, seq }: LogPosition, id: string): void {
    const log = this.#watched.getOrInsertComputed(origin, () => new Map());
    log.getOrInsertComputed(seq, () => new Set()).add(id);
    if (log.size > maxWatched) this.reset();
  }

  /**
   * Reports the watched jobs in these ranges as changed, and stops watching them. The readers then read these jobs, and
   * so watch the jobs again.
   */
  note({ origin, ranges }: LogRanges): void {
    const log = this.#watched.get(origin);
    if (log === undefined) return;
    const before = this.#changed.length;
    for (const [from, end] of ranges) {
      const seqs = end - from > log.size ? log.keys() : Array.from({ length: end - from }, (_, i) => from + i);
      for (const seq of seqs) {
        if (seq < from || seq >= end) continue;
        this.#changed.push(...(log.get(seq) ?? []));
        log.delete(seq);
      }
    }
    if (this.#changed.length === before) return;
    if (this.#changed.length > 2 * maxChanged) this.#dropped += this.#changed.splice(0, maxChanged).length;
    this.#wake();
  }

  /** Tells all readers that any job may have changed. */
  reset(): void {
    this.#watched.clear();
    this.#series = this.#random.bytes(8).toHex();
    this.#changed = [];
    this.#dropped = 0;
    this.#wake();
  }

  since(cursor = ''): JobChangesResponse {
    const [series, count] = cursor.split('.');
    const first = Number(count) - this.#dropped;
    const ids = series === this.#series && first >= 0 ? this.#changed.slice(first) : null;
    return { cursor: `${this.#series}.${this.#dropped + this.#changed.length}`, ids };
  }

  /** Resolves with the next change, after `waitMs`, or when `signal` is aborted. */
  next(clock: Clock, waitMs: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        timer.close();
        signal.removeEventListener('abort', done);
        this.#waiting.delete(done);
        resolve();
      };
      const timer = clock.setTimer(done, signal.aborted ? 0 : waitMs);
      signal.addEventListener('abort', done);
      this.#waiting.add(done);
    });
  }

  #wake(): void {
    for (const wake of this.#waiting) wake();
  }
}

/**
 * Tells BFFs which of the jobs that their clients wait for have to be read again. Groups without such jobs cost
 * nothing.
 */
export class JobChanges {
  readonly #groups: LRUCache<string, GroupChanges>;
  readonly #clock: Clock;
  readonly #random: Random;

  constructor(clock: Clock, random: Random) {
    this.#groups = new LRUCache({ ...followed, ...agingBy(clock) });
    this.#clock = clock;
    this.#random = random;
  }

  /** Returns the jobs that have changed since a cursor, as soon as there are any. */
  async wait(
    group: string,
    after: string | undefined,
    waitMs: number,
    signal: AbortSignal,
  ): Promise<JobChangesResponse> {
    const changes = this.#groups.get(group) ?? new GroupChanges(this.#random);
    this.#groups.set(group, changes);
    if (changes.since(after).ids?.length === 0) await changes.next(this.#clock, waitMs, signal);
    return changes.since(after);
  }

  /** Reports the next change of the job at a position under this id. Call it before the job is read. */
  watch(group: string, job: LogPosition, id: string): void {
    this.#groups.peek(group)?.watch(job, id);
  }

  noteJobs(group: string, jobs: readonly LogPosition[]): void {
    const changes = this.#groups.peek(group);
    if (changes !== undefined) for (const { origin, seq } of jobs) changes.note({ origin, ranges: [[seq, seq + 1]] });
  }

  /** Call this for every record that is flushed. */
  noteRecord(record: QueueRecord): void {
    if (this.#groups.size === 0) return;
    if (record.kind === 'settle') for (const log of record.settled) this.#groups.peek(record.group)?.note(log);
    else if (record.kind === 'retry') this.noteJobs(record.group, record.failures);
    else if (record.kind === 'define' || record.kind === 'replay') this.#groups.peek(record.group)?.reset();
    else if (record.kind === 'claim') {
      for (const [group, changes] of this.#groups) if (slotOf(group) === record.claim.slot) changes.reset();
    }
  }

  noteErased(jobs: readonly LogPosition[]): void {
    for (const group of this.#groups.keys()) this.noteJobs(group, jobs);
  }
}
