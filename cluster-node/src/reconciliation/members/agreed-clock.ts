import type { Clock, Timer } from '@grapevine/shared/ports/clock.ts';

/** Clocks that differ by more count as wrong, in milliseconds. Servers then reject each other's requests. */
export const maxDifferenceMs = 30_000;

/** A clock that differs from those of most members. */
export interface WrongClock {
  readonly node: string;
  /** Negative if it is behind. */
  readonly aheadSeconds: number;
}

/**
 * The clock of everything that destroys data because of its age. It is this machine's, but never ahead of the time that
 * most members have reached. For example, if this machine's clock jumps a year ahead, this one goes on as before.
 *
 * The times of other members are advanced by the monotonic clock, so they also hold while this node is cut off.
 */
export class AgreedClock implements Clock {
  readonly #own: Clock;
  readonly #mayActAlone: () => boolean;
  /** For each other member, its wall clock minus this node's monotonic clock, in milliseconds. */
  readonly #offsets = new Map<string, number>();
  /** The values of `#offsets`, descending. */
  #sorted: readonly number[] = [];

  /** `mayActAlone`: whether this machine's clock counts although no other member has told its time. */
  constructor(own: Clock, mayActAlone: () => boolean) {
    this.#own = own;
    this.#mayActAlone = mayActAlone;
  }

  /** Returns 0 while this node waits for the time of another member, so that nothing counts as old. */
  wallMs(): number {
    // This is the latest time that more than half of all clocks have reached, if this node's own is among them.
    const offsetMs = this.#sorted[Math.ceil(this.#sorted.length / 2) - 1];
    if (offsetMs === undefined) return this.#mayActAlone() ? this.#own.wallMs() : 0;
    return Math.min(this.#own.wallMs(), Math.floor(this.monotonicMs() + offsetMs));
  }

  monotonicMs(): number {
    return this.#own.monotonicMs();
  }

  setTimer(callback: () => void, ms: number): Timer {
    return this.#own.setTimer(callback, ms);
  }

  /** Whether any other member has told its time. */
  get hasHeardOthers(): boolean {
    return this.#offsets.size > 0;
  }

  /** Whether any other member shows about the time of this machine. */
  get agreesWithAny(): boolean {
    const ownOffsetMs = this.#own.wallMs() - this.monotonicMs();
    return this.#sorted.some((offsetMs) => Math.abs(offsetMs - ownOffsetMs) <= maxDifferenceMs);
  }

  /** Whether this clock, this machine's and those of most members show about the same time. */
  get isInStep(): boolean {
    const ownMs = this.#own.wallMs();
    return ownMs - this.wallMs() <= maxDifferenceMs && this.usualMs() - ownMs <= maxDifferenceMs;
  }

  /** Notes the time that a member has just told. */
  note(name: string, wallMs: number): void {
    this.#offsets.set(name, wallMs - this.monotonicMs());
    this.#sort();
  }

  /** By how much this machine's clock is ahead of a member's; undefined if the member has not told its time. */
  aheadOf(name: string): number | undefined {
    const offsetMs = this.#offsets.get(name);
    return offsetMs === undefined ? undefined : this.#own.wallMs() - this.monotonicMs() - offsetMs;
  }

  /** Forgets the times of all members except those in `names`. */
  keepOnly(names: ReadonlySet<string>): void {
    for (const name of this.#offsets.keys()) if (!names.has(name)) this.#offsets.delete(name);
    this.#sort();
  }

  /**
   * The clocks that are far from the median. `self` is the name of this node, whose clock can be among them.
   * `losesTie`: whether the other clocks alone decide if there are two in the middle.
   */
  wrongClocks(self: string, losesTie = false): WrongClock[] {
    const nowMs = this.monotonicMs();
    const isTie = this.#sorted.length % 2 === 1;
    const middleMs = this.#sorted[Math.floor(this.#sorted.length / 2)] ?? 0;
    const usualMs = isTie && losesTie ? nowMs + middleMs : this.usualMs();
    const others = Array.from(this.#offsets, ([node, offsetMs]) => ({ node, wallMs: nowMs + offsetMs }));
    return [{ node: self, wallMs: this.#own.wallMs() }, ...others]
      .filter(({ wallMs }) => Math.abs(wallMs - usualMs) > maxDifferenceMs)
      .map(({ node, wallMs }) => ({ node, aheadSeconds: Math.round((wallMs - usualMs) / 1_000) }));
  }

  /** The median of all clocks. Of two in the middle, the one that is nearer to this machine's counts. */
  usualMs(): number {
    const ownMs = this.#own.wallMs();
    const nowMs = this.monotonicMs();
    const count = this.#sorted.length;
    const latestMs = nowMs + (this.#sorted[Math.floor(count / 2) - 1] ?? Number.POSITIVE_INFINITY);
    const earliestMs = nowMs + (this.#sorted[Math.ceil(count / 2)] ?? Number.NEGATIVE_INFINITY);
    return Math.floor(Math.max(earliestMs, Math.min(ownMs, latestMs)));
  }

  #sort(): void {
    this.#sorted = [...this.#offsets.values()].sort((a, b) => b - a);
  }
}
