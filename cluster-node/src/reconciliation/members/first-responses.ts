import { covers, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { noteVector } from '../../replication/core/members/owed-vectors.ts';
import type { PeerStatus } from './status-poll.ts';

/**
 * For how long this node waits for the first response of a member that gossips, in milliseconds. A starting member
 * gossips a moment before it serves requests.
 */
const maxWaitMs = 2_000;

/** Tracks whether this node has heard from each member since its start, and has copied what the member had then. */
export class FirstResponses {
  /** When each member was first asked; negative infinity once this node no longer waits for that member. */
  readonly #askedMs = new Map<string, number>();
  /** The vector in each member's first response. It is kept until this node has those entries too. */
  readonly #owed = new Map<string, Vector>();
  readonly #copied = new Set<string>();

  /** Whether any member has said what it has. */
  get hasAny(): boolean {
    return this.#owed.size > 0 || this.#copied.size > 0;
  }

  /** Records a status poll that ran from `askedMs` until `nowMs`. `reachable` were the members that gossiped. */
  note(statuses: readonly PeerStatus[], reachable: readonly string[], askedMs: number, nowMs: number): void {
    const names = new Set(statuses.map(({ name }) => name));
    for (const kept of [this.#askedMs, this.#owed, this.#copied]) {
      for (const name of kept.keys()) if (!names.has(name)) kept.delete(name);
    }
    for (const { name, hasToldTime, vector } of statuses) {
      const waitedMs = reachable.includes(name) ? nowMs - this.#askedMs.getOrInsert(name, askedMs) : 0;
      if (hasToldTime || waitedMs >= maxWaitMs) this.#askedMs.set(name, Number.NEGATIVE_INFINITY);
      if (vector !== undefined && !this.#copied.has(name)) noteVector(this.#owed, name, vector);
    }
  }

  /** Whether this node had all of a member's first response at the last `noteCopied`. */
  hasCopied(name: string): boolean {
    return this.#copied.has(name);
  }

  isAwaited(name: string): boolean {
    return this.#askedMs.get(name) !== Number.NEGATIVE_INFINITY;
  }

  /** The members whose first response listed entries that this node was missing at the last `noteCopied`. */
  get ahead(): string[] {
    return [...this.#owed.keys()];
  }

  /** `own` returns this node's vector, and is called only if needed. */
  noteCopied(own: () => Vector): void {
    if (this.#owed.size === 0) return;
    const vector = own();
    for (const [name, owed] of this.#owed) {
      if (!covers(vector, owed)) continue;
      this.#owed.delete(name);
      this.#copied.add(name);
    }
  }
}
