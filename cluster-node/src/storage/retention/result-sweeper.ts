import { resultsTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Stoppable } from '@grapevine/shared/process/lifecycle.ts';
import type { Logger } from 'pino';
import { BackgroundTask } from '../../background-task.ts';
import type { Segment } from '../../replication/wire/segment.ts';
import type { DataDamage } from '../store/damage.ts';
import type { Indexes } from '../store/indexes.ts';
import type { LogStore } from '../store/log-store.ts';
import { entryIn, segmentAt } from '../store/stored-log.ts';
import { locate } from '../views/locate.ts';
import { type TopicPlace, walkForward } from '../views/postings.ts';
import { DueEntries } from './due-entries.ts';
import { Slice } from './slice.ts';

export interface ResultSweeperParts {
  readonly store: Pick<LogStore, 'maintain'>;
  readonly hash: TreeHash;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called for segments that could not be read. */
  readonly onDamage: (damage: DataDamage) => void;
}

/** The shortest time between two searches, in milliseconds. */
const everyMs = 10_000;
/** A search reads all results, so the pause after it is this many times as long. */
const pauseFactor = 50;

/**
 * Erases the results of jobs that retention has erased. No reader gets them meanwhile. It searches all of them, because a result can arrive at any
 * time after its job is gone.
 */
export class ResultSweeper implements Stoppable {
  readonly name = 'sweeper of results';
  readonly #parts: ResultSweeperParts;
  readonly #task: BackgroundTask;

  constructor(parts: ResultSweeperParts) {
    const { clock, logger } = parts;
    this.#parts = parts;
    this.#task = new BackgroundTask({
      name: this.name,
      everyMs,
      run: async () => {
        const startedMs = clock.monotonicMs();
        await this.run();
        return Math.max(everyMs, pauseFactor * (clock.monotonicMs() - startedMs));
      },
      activity: 'erasing the results of erased jobs',
      logger,
    });
  }

  start(): void {
    this.#task.start();
  }

  /** Waits for the transaction in progress. */
  stop(): Promise<void> {
    return this.#task.stop();
  }

  async run(): Promise<void> {
    const { store, hash, onDamage } = this.#parts;
    let after: TopicPlace | undefined;
    do {
      const { damage, next } = await store.maintain((batch, indexes) => {
        const slice = new Slice(batch, indexes, hash);
        return { next: sweep(slice, indexes, after), damage: slice.damage };
      });
      for (const one of damage) onDamage(one);
      after = next;
    } while (after !== undefined && !this.#task.stopSignal.aborted);
  }
}

/** One transaction. Returns where to continue. */
function sweep(slice: Slice, indexes: Indexes, after: TopicPlace | undefined): TopicPlace | undefined {
  const due = new DueEntries(slice);
  // Jobs with neighbouring results are mostly from the same segment.
  let jobs: Segment | undefined;
  let next: TopicPlace | undefined;
  for (const result of walkForward(slice.batch, resultsTopic, after)) {
    try {
      const segment = due.segmentOf(result);
      const id = segment && entryIn(segment, result.seq)?.key;
      const job = id !== undefined && /^[0-9a-f]{64}$/.test(id) ? locate(slice.batch, indexes, id) : undefined;
      if (job !== undefined) {
        if (jobs?.origin !== job.origin || job.seq < jobs.firstSeq || job.seq >= jobs.head.size) {
          jobs = segmentAt(slice.batch, job.origin, job.seq);
          slice.spend(jobs?.bytes.length ?? 0);
        }
        if (jobs?.records[job.seq - jobs.firstSeq]?.kind === 'erased') due.add(result);
      }
    } catch (error) {
      slice.skip(error);
    }
    if (!slice.isFull) continue;
    next = result;
    break;
  }
  due.erase();
  return next;
}
