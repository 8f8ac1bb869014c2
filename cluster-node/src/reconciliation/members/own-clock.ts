import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { isMajority } from '../../replication/core/members/majority.ts';
import { maxDifferenceMs } from './agreed-clock.ts';

/**
 * Decides whether the other members contradict the local clock. If as many clocks contradict it as agree with it, as
 * with two nodes, the history of the local clock decides: a clock that was confirmed stays right, and a clock that has
 * jumped or stood still is wrong. Without a history, the clock that is behind is treated as wrong, because only the
 * messages of its node would expire early.
 */
export class OwnClock {
  /** By how much this clock is ahead, in milliseconds; negative if it is behind. Undefined unless it is wrong. */
  wrongByMs: number | undefined;
  readonly #clock: Pick<Clock, 'wallMs' | 'monotonicMs'>;
  #history: 'none' | 'confirmed' | 'suspect' = 'none';
  #isOutvoted = false;
  /** The wall clock minus the monotonic clock, at the last `compare`. */
  #offsetMs: number;

  constructor(clock: Pick<Clock, 'wallMs' | 'monotonicMs'>) {
    this.#clock = clock;
    this.#offsetMs = this.#currentOffsetMs();
  }

  /** Whether the clock was set, or the machine suspended, since the last `compare`. */
  get hasJumped(): boolean {
    return Math.abs(this.#currentOffsetMs() - this.#offsetMs) > maxDifferenceMs;
  }

  /** Whether other members have agreed with this clock, and it has neither jumped nor been outvoted since. */
  get isConfirmed(): boolean {
    return this.#history === 'confirmed' && !this.hasJumped;
  }

  /** Whether this clock is wrong, or has jumped and no member has confirmed it since. */
  get isSuspect(): boolean {
    return this.#history === 'suspect' || this.wrongByMs !== undefined;
  }

  /** The time of the local clock; if that clock is wrong, the time of the other members. */
  get rightMs(): number {
    return this.#clock.wallMs() - (this.wrongByMs ?? 0);
  }

  /**
   * The earliest timestamp that the other members would not contradict. Undefined unless the local clock is behind
   * their clocks.
   */
  get earliestTimestampMs(): number | undefined {
    return (this.wrongByMs ?? 0) < 0 ? this.rightMs - maxDifferenceMs : undefined;
  }

  /** Records a time that at least half of all clocks have reached. Returns whether this clock has now become wrong. */
  hear(attestedMs: number): boolean {
    const aheadMs = this.#clock.wallMs() - attestedMs;
    if (aheadMs >= -maxDifferenceMs || this.wrongByMs !== undefined) return false;
    this.wrongByMs = aheadMs;
    this.#history = 'suspect';
    this.#isOutvoted = true;
    return true;
  }

  /**
   * `aheadMs`: by how much the local clock is ahead of each member that has just reported its time. `givesWay`: whether
   * the local clock loses a tie whatever its history.
   */
  compare(aheadMs: readonly number[], givesWay = false): void {
    const { hasJumped } = this;
    this.#offsetMs = this.#currentOffsetMs();
    // Being cut off does not make a wrong clock right.
    if (aheadMs.length === 0 && this.#isOutvoted && !hasJumped) return;
    const ahead = aheadMs.filter((ms) => ms > maxDifferenceMs);
    const behind = aheadMs.filter((ms) => ms < -maxDifferenceMs);
    const against = behind.length >= ahead.length ? behind : ahead;
    const clocks = aheadMs.length + 1;
    const isTie = 2 * against.length === clocks;
    this.#isOutvoted = isMajority(against.length, clocks);
    if (hasJumped || this.#isOutvoted) this.#history = 'suspect';
    if (aheadMs.length > 0 && !isTie && !this.#isOutvoted) this.#history = 'confirmed';
    const losesTie = givesWay || this.#history === 'suspect' || (this.#history === 'none' && against === behind);
    this.wrongByMs = this.#isOutvoted || (isTie && losesTie) ? against[0] : undefined;
  }

  #currentOffsetMs(): number {
    return this.#clock.wallMs() - this.#clock.monotonicMs();
  }
}
