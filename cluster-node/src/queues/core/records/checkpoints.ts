import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { GroupState } from '../groups/group-state.ts';
import type { GroupRecord } from './records.ts';

export interface NewCheckpoint {
  /** Records that repeat the state of the group. They are written first. */
  readonly summary: readonly GroupRecord[];
  /**
   * Makes the older records obsolete. This record is written only once a majority of the voters has `summary`, which
   * could be lost until then.
   */
  readonly end: GroupRecord;
}

/** Below this number of records, a group without workers needs no checkpoint. */
const minRecords = 16;
/** A group with workers is treated as idle once it has had no record for this long, in milliseconds. */
const quietMs = 10_000;
/** This many failures or leases in a checkpoint take about as much space as one separate record with its signature. */
const itemsPerRecord = 4;

/** Decides when the owner of groups summarizes their records, so that older records can be erased. */
export class Checkpoints {
  readonly #every: number;
  readonly #applied: Vector;
  /** For each group, the number of new records at which the next checkpoint is due. */
  readonly #dueAt = new Map<string, number>();
  /** For each group with workers, since when the group has had this number of new records. */
  readonly #unchanged = new WeakMap<GroupState, { readonly records: number; readonly sinceMs: number }>();

  /**
   * `every`: records of a group between two checkpoints. `applied`: the entries that the state of the groups includes.
   */
  constructor(every: number, applied: Vector) {
    this.#every = every;
    this.#applied = applied;
  }

  /** `isIdle`: whether the group will probably have no more records for a while. */
  isDue({ group, newRecords }: GroupState, isIdle: boolean): boolean {
    const dueAt = isIdle ? Math.min(minRecords, this.#every) : this.#every;
    return newRecords >= Math.max(dueAt, this.#dueAt.get(group) ?? 0);
  }

  /**
   * Whether the workers of a group have had nothing to do for a while, and a checkpoint would take less space than it
   * frees. Call it whenever a worker asks for jobs.
   */
  isQuiet(state: GroupState, nowMs: number): boolean {
    const { newRecords: records, summarySize } = state;
    const unchanged = this.#unchanged.get(state);
    if (unchanged?.records === records)
      return nowMs >= unchanged.sinceMs + quietMs && summarySize <= itemsPerRecord * records;
    this.#unchanged.set(state, { records, sinceMs: nowMs });
    return false;
  }

  /** Returns a checkpoint if one is due. */
  next(state: GroupState, isIdle = false): NewCheckpoint | undefined {
    const { group, newRecords } = state;
    if (!this.isDue(state, isIdle)) return undefined;
    // This checkpoint can be lost, or take a while to be confirmed. Meanwhile, the next checkpoint is due only after
    // additional records.
    this.#dueAt.set(group, newRecords + this.#every);
    return { summary: state.summary(), end: { kind: 'checkpoint', group, replaces: new Map(this.#applied) } };
  }

  /** The write of the checkpoint's `end` is over. */
  ended({ group }: GroupState): void {
    this.#dueAt.delete(group);
  }
}
