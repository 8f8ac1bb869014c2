import type { Clock, Timer } from '@grapevine/shared/ports/clock.ts';

/**
 * Clocks that differ by more than this many milliseconds are treated as wrong. Servers then reject each other's
 * requests.
 */
export const maxDifferenceMs = 30_000;

/** A clock that differs from the clocks of most members. */
export interface WrongClock {
  readonly node: string;
  /** Negative if the clock is behind. */
  readonly aheadSeconds: number;
}

/**
 * The clock of everything that destroys data because of its age. It shows the local time, but is never ahead of the
 * time that most members have reached. For example, if the local clock jumps a year ahead, the agreed clock goes on as
 * before, and nothing expires early.
 *
 * The time that a member has reported is advanced by the local monotonic clock, so it remains usable while this node is
 * cut off.
 */
export class AgreedClock implements Clock {
  readonly #own: Clock;
  readonly #mayActAlone: () => boolean;
  /** For each other member, its wall clock minus this node's monotonic clock, in milliseconds. */
  readonly #offsets = new Map<string, number>();
  /** The values of `#offsets`, descending. */
  #sorted: readonly number[] = [];

  /** `mayActAlone`: whether the local clock may be used although no other member has reported its time. */
  constructor(own: Clock, mayActAlone: () => boolean) {
    this.#own = own;
    this.#mayActAlone = mayActAlone;
  }

  /** Returns 0 while this node waits for the time of another member, so that nothing expires. */
  wallMs(): number {
    // This is the latest time that more than half of all clocks have reached, provided that the local clock has reached
    // it too.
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

  /** Whether any other member has reported its time. */
  get hasHeardOthers(): boolean {
    return this.#offsets.size > 0;
  }

  /** Whether any other member shows about the time of this machine. */
  get agreesWithAny(): boolean {
    const ownOffsetMs = this.#own.wallMs() - this.monotonicMs();
    return this.#sorted.some((offsetMs) => Math.abs(offsetMs - ownOffsetMs) <= maxDifferenceMs);
  }

  /** Whether the agreed clock, the local clock and the clocks of most members show about the same time. */
  get isInStep(): boolean {
    const ownMs = this.#own.wallMs();
    return ownMs - this.wallMs() <= maxDifferenceMs && this.usualMs() - ownMs <= maxDifferenceMs;
  }

  /** Records the time that a member has just reported. */
  note(name: string, wallMs: number): void {
    this.#offsets.set(name, wallMs - this.monotonicMs());
    this.#sort();
  }

  /** By how much this machine's clock is ahead of a member's; undefined if the member has not reported its time. */
  aheadOf(name: string): number | undefined {
    const offsetMs = this.#offsets.get(name);
    return offsetMs === undefined ? undefined : this.#own.wallMs() - this.monotonicMs() - offsetMs;
  }

  /** Forgets the times of all members except the members in `names`. */
  keepOnly(names: ReadonlySet<string>): void {
    for (const name of this.#offsets.keys()) if (!names.has(name)) this.#offsets.delete(name);
    this.#sort();
  }

  /**
   * The clocks that are far from the median. `self` is the name of this node, whose clock can be among them.
   * `losesTie`: whether to leave the local clock out of the median if the number of clocks is even.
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

  /** The median of all clocks. If two clocks are in the middle, the clock that is nearer to the local time is used. */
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
