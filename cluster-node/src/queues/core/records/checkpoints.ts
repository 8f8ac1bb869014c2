import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { GroupState } from '../groups/group-state.ts';
import type { GroupRecord } from './records.ts';

export interface NewCheckpoint {
  /** Records that repeat the state of the group. They are written first. */
  readonly summary: readonly GroupRecord[];
  /**
   * Makes the older records obsolete. It is written only once a majority of the voters has `summary`, which could be
   * lost until then.
   */
  readonly end: GroupRecord;
}

/** Below this number of records, a group without workers needs no checkpoint. */
const minRecords = 16;

/** Decides when the owner of groups summarizes their records, so that older ones can be erased. */
export class Checkpoints {
  readonly #every: number;
  readonly #applied: Vector;
  /** For each group, the number of new records at which the next checkpoint is due. */
  readonly #dueAt = new Map<string, number>();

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

  /** Returns a checkpoint if one is due. */
  next(state: GroupState, isIdle = false): NewCheckpoint | undefined {
    const { group, newRecords } = state;
    if (!this.isDue(state, isIdle)) return undefined;
    // This checkpoint can be lost, or take a while to be confirmed. Meanwhile, the next is due only after further
    // records.
    this.#dueAt.set(group, newRecords + this.#every);
    return { summary: state.summary(), end: { kind: 'checkpoint', group, replaces: new Map(this.#applied) } };
  }

  /** The checkpoint is complete. */
  ended({ group }: GroupState): void {
    this.#dueAt.delete(group);
  }
}
