import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Task } from '../background/scheduler.ts';
import type { DataCorruption } from '../store/corruption.ts';
import type { LogStore } from '../store/log-store.ts';
import type { GracePeriod } from './grace-period.ts';
import { Slice } from './slice.ts';
import type { UnfinishedWork } from './unfinished-work.ts';

/** A search through all stored items of one kind, such as results of jobs, which erases the obsolete items. */
export interface Sweep<Position> {
  /** What the sweep erases, for log lines. */
  readonly name: string;
  /** The shortest time between two searches, in milliseconds, unless the grace period is shorter. */
  readonly everyMs: number;
  /**
   * Does one slice of the search, from `position` on, or from the beginning if that is undefined. Returns where to
   * continue, or undefined at the end.
   */
  readonly step: (slice: Slice, position: Position | undefined, nowMs: number) => Position | undefined;
}

export interface SweeperParts {
  readonly store: Pick<LogStore, 'maintain'>;
  readonly hash: TreeHash;
  readonly clock: Clock;
  /** Called for segments that could not be read. */
  readonly onCorruption: (corruption: DataCorruption) => void;
  /** Undefined without pruning. */
  readonly grace?: GracePeriod | undefined;
  readonly work?: UnfinishedWork | undefined;
}

/**
 * The pause after a search is this many times the duration of its slices that erased nothing. Slices that erased
 * something do not count: a longer pause would leave more to erase, and a busy node would fall further behind with
 * every search.
 */
const pauseFactor = 50;

/**
 * Repeats a sweep in the background, one transaction at a time, and pauses after each transaction for as long as that
 * transaction computed.
 */
export class Sweeper<Position> implements Task {
  readonly name: string;
  readonly everyMs: number;
  readonly #parts: SweeperParts;
  readonly #sweep: Sweep<Position>;
  #position: Position | undefined;
  /** Time of the slices of this search that erased nothing. */
  #inVainMs = 0;

  constructor(parts: SweeperParts, sweep: Sweep<Position>) {
    this.name = `erasing obsolete ${sweep.name}`;
    this.#parts = parts;
    this.#sweep = sweep;
    this.everyMs = Math.min(sweep.everyMs, parts.grace?.ms ?? sweep.everyMs);
  }

  /** Runs a search to its end, without timers. */
  async run(): Promise<void> {
    do await this.step();
    while (this.#position !== undefined);
  }

  /** Runs one transaction. Returns the pause before the next transaction, in milliseconds. */
  async step(): Promise<number> {
    const { store, hash, work, clock, onCorruption } = this.#parts;
    if (this.#position === undefined) this.#inVainMs = 0;
    const { slice, next, tookMs } = await store.maintain((batch, indexes) => {
      const startedMs = clock.monotonicMs();
      const slice = new Slice(batch, indexes, hash, work);
      const next = this.#sweep.step(slice, this.#position, clock.wallMs());
      return { slice, next, tookMs: clock.monotonicMs() - startedMs };
    });
    this.#position = next;
    if (slice.erased.length === 0) this.#inVainMs += tookMs;
    for (const corruption of slice.corruption) onCorruption(corruption);
    return next === undefined ? Math.max(this.everyMs, pauseFactor * this.#inVainMs) : tookMs;
  }
}
