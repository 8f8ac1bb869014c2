import type { Now } from '../../../replication/core/ports.ts';
import { majorityOf } from './voter.ts';

/**
 * The outcome of writing queue records for a slot, which is a set of groups with the same owner.
 *
 * - `held`: a majority of the voters has the records.
 * - `failed`: the records were not written. They can be written again.
 * - `lost`: this node does not own the slot any more. The next owner may or may not know the records.
 */
export type Confirmation = 'held' | 'failed' | 'lost';
/** Called once. */
export type Confirmed = (confirmation: Confirmation, now: Now) => void;

interface Pending {
  readonly slot: number;
  readonly confirmed: Confirmed;
  /** The size of this node's log that includes the records; infinite until they are flushed. */
  size: number;
}

/**
 * Records that a majority of the voters has to have before a response can rely on them. Any later owner fetches them
 * from one of those voters. Other nodes do not count, however many have the records.
 */
export class Confirmations {
  readonly #majority: number;
  /** How many entries of this node's log each voter has. */
  readonly #held: Map<string, number>;
  /** By write, in the order of the log. */
  readonly #pending = new Map<number, Pending>();
  readonly #perSlot = new Map<number, number>();

  constructor(voters: readonly string[]) {
    this.#majority = majorityOf(voters.length);
    this.#held = new Map(voters.map((voter) => [voter, 0]));
  }

  /** Waits for the records of a write. */
  add(writeId: number, slot: number, confirmed: Confirmed): void {
    this.#pending.set(writeId, { slot, confirmed, size: Number.POSITIVE_INFINITY });
    this.#perSlot.set(slot, (this.#perSlot.get(slot) ?? 0) + 1);
  }

  get isWaiting(): boolean {
    return this.#pending.size > 0;
  }

  isConfirming(slot: number): boolean {
    return this.#perSlot.has(slot);
  }

  /** The records are flushed on this node. */
  written(writeId: number, size: number): void {
    const pending = this.#pending.get(writeId);
    if (pending !== undefined) pending.size = size;
  }

  failed(writeId: number, now: Now): void {
    this.#take(writeId)?.confirmed('failed', now);
  }

  /** A node has this many entries of this node's log. */
  held(name: string, size: number): void {
    const before = this.#held.get(name);
    if (before !== undefined && size > before) this.#held.set(name, size);
  }

  /** Completes what enough voters have. `mayConfirm`: whether no later owner of the slot can have started. */
  review(mayConfirm: (slot: number) => boolean, now: Now): void {
    if (this.#pending.size === 0) return;
    const held = [...this.#held.values()].sort((a, b) => b - a)[this.#majority - 1] ?? 0;
    for (const [writeId, { size, slot }] of this.#pending) {
      if (size > held) return;
      if (mayConfirm(slot)) this.#take(writeId)?.confirmed('held', now);
    }
  }

  /** This node does not own the slot any more. */
  stop(slot: number, now: Now): void {
    for (const [writeId, pending] of this.#pending) {
      if (pending.slot === slot) this.#take(writeId)?.confirmed('lost', now);
    }
  }

  #take(writeId: number): Pending | undefined {
    const pending = this.#pending.get(writeId);
    if (pending === undefined) return undefined;
    this.#pending.delete(writeId);
    const left = (this.#perSlot.get(pending.slot) ?? 1) - 1;
    if (left === 0) this.#perSlot.delete(pending.slot);
    else this.#perSlot.set(pending.slot, left);
    return pending;
  }
}
