import type { Endorsement } from '../../../replication/core/gossip/peer-knowledge.ts';
import { majorityOf } from '../../../replication/core/members/majority.ts';
import type { Now } from '../../../replication/core/ports.ts';
import { bitOf } from './slots.ts';

/**
 * The outcome of writing queue records for a slot, which is a set of groups with the same owner.
 *
 * - `held`: a majority of the voters has endorsed the records.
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
  /** The monotonic time since which a majority has the records, but too few voters have endorsed them. */
  unendorsedSinceMs: number | undefined;
  /** Whether the voters were asked for their endorsements. */
  isAskedFor: boolean;
}

/**
 * Endorsements usually come with the nudges that acknowledge the replicas. Otherwise the voters are asked after this
 * many milliseconds, because a vote endorses too.
 */
const askAfterMs = 5;
/**
 * An owner that gives way waits at least this many milliseconds for endorsements of what a majority has copied. After
 * that, the endorsements will hardly come, and the next owner should not wait.
 */
const giveUpAfterMs = 200;

/**
 * Records that a majority of the voters has to endorse before a response can rely on them. Each of these voters had the
 * records before it let any later owner start. That owner needs a majority too, and so fetches the records from one of
 * these voters, whatever the clocks show. Other nodes do not count, however many have the records.
 */
export class Confirmations {
  readonly #majority: number;
  /** How many entries of this node's log each voter has. */
  readonly #held: Map<string, number>;
  #heldByMajority = 0;
  /** The latest endorsement of each voter. */
  readonly #endorsements = new Map<string, Endorsement>();
  /** By write, in the order of the log. */
  readonly #pending = new Map<number, Pending>();
  /** The monotonic time at which `takeNeedForVotes` will return true, as of the last `review`. */
  askAtMs = Number.POSITIVE_INFINITY;

  constructor(voters: readonly string[]) {
    this.#majority = majorityOf(voters.length);
    this.#held = new Map(voters.map((voter) => [voter, 0]));
  }

  /** Waits for the records of a write. */
  add(writeId: number, slot: number, confirmed: Confirmed): void {
    this.#pending.set(writeId, {
      slot,
      confirmed,
      size: Number.POSITIVE_INFINITY,
      unendorsedSinceMs: undefined,
      isAskedFor: false,
    });
  }

  get isWaiting(): boolean {
    return this.#pending.size > 0;
  }

  /** How many entries of this node's log a majority of the voters has. */
  get heldByMajority(): number {
    return this.#heldByMajority;
  }

  /** Whether records of this slot may still be confirmed. */
  isConfirming(slot: number, nowMs: number): boolean {
    return this.#pending
      .values()
      .some((pending) => pending.slot === slot && nowMs < (pending.unendorsedSinceMs ?? nowMs) + giveUpAfterMs);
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
    if (before === undefined || size <= before) return;
    this.#held.set(name, size);
    this.#heldByMajority = [...this.#held.values()].sort((a, b) => b - a)[this.#majority - 1] ?? 0;
  }

  endorsed(name: string, endorsement: Endorsement): void {
    if (!this.#held.has(name)) return;
    this.held(name, endorsement.size);
    const { size, slots } = this.#endorsements.get(name) ?? { size: 0, slots: 0n };
    if (endorsement.size === size) this.#endorsements.set(name, { size, slots: slots | endorsement.slots });
    else if (endorsement.size > size && endorsement.slots !== 0n) this.#endorsements.set(name, endorsement);
  }

  /**
   * Voters that are not `available` have to endorse again, because a voter that was gone may be back with an empty
   * disk.
   */
  keepEndorsementsOf(available: readonly string[]): void {
    for (const name of this.#endorsements.keys()) if (!available.includes(name)) this.#endorsements.delete(name);
  }

  /**
   * Completes what enough voters have endorsed. `mayConfirm`: whether the voters have agreed to this owner lately.
   * Otherwise this owner could hand out a lease that a later owner has already seen end.
   */
  review(mayConfirm: (slot: number) => boolean, now: Now): void {
    this.askAtMs = Number.POSITIVE_INFINITY;
    if (this.#pending.size === 0) return;
    for (const [writeId, pending] of this.#pending) {
      const { size, slot } = pending;
      if (size > this.#heldByMajority) return;
      if (!this.#isEndorsed(pending)) {
        pending.unendorsedSinceMs ??= now.monotonicMs;
        if (!pending.isAskedFor) this.askAtMs = Math.min(this.askAtMs, pending.unendorsedSinceMs + askAfterMs);
      } else if (mayConfirm(slot)) this.#take(writeId)?.confirmed('held', now);
    }
  }

  /** Returns whether the voters have to be asked for endorsements. Returns true once per write. */
  takeNeedForVotes(nowMs: number): boolean {
    if (nowMs < this.askAtMs) return false;
    for (const pending of this.#pending.values()) pending.isAskedFor = pending.unendorsedSinceMs !== undefined;
    this.askAtMs = Number.POSITIVE_INFINITY;
    return true;
  }

  /** This node does not own the slot any more. */
  stop(slot: number, now: Now): void {
    for (const [writeId, pending] of this.#pending) {
      if (pending.slot === slot) this.#take(writeId)?.confirmed('lost', now);
    }
  }

  #isEndorsed({ slot, size }: Pending): boolean {
    const bit = bitOf(slot);
    let voters = 0;
    for (const one of this.#endorsements.values()) if (one.size >= size && (one.slots & bit) !== 0n) voters++;
    return voters >= this.#majority;
  }

  #take(writeId: number): Pending | undefined {
    const pending = this.#pending.get(writeId);
    this.#pending.delete(writeId);
    return pending;
  }
}
