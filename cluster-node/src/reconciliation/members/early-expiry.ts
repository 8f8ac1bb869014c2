import type { Clock } from '@grapevine/shared/ports/clock.ts';
import {
  endUnconfirmedClock,
  hasUnconfirmedClock,
  noteUnconfirmedClock,
} from '../../store/erasure-notes/unconfirmed-clock.ts';
import { markAllUnverified, unconfirmedEntries } from '../../store/erasure-notes/unconfirmed-entries.ts';
import type { LogStore } from '../../store/log-store.ts';
import { type AgreedClock, maxDifferenceMs } from './agreed-clock.ts';
import type { OwnClock } from './own-clock.ts';

export interface EarlyExpiryParts {
  readonly store: Pick<LogStore, 'flushed' | 'maintain'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly forgetAfterMs: number;
}

/**
 * Detects that messages may have expired too early on this node, and has the hash-only entries checked again:
 *
 * - If the agreed time goes back, the entries become *unconfirmed*, and are checked in the background. For example,
 *   most members had wrong clocks, which an operator has corrected.
 * - If this node has erased by a time that no majority had, the entries also become *unverified*, so the node owns no
 *   slots until a member has verified them. For example, its clock ran ahead while it was cut off.
 *
 * Each case needs its own high-water mark of the agreed time, because different events reset the two marks.
 */
export class EarlyExpiry {
  /**
   * Whether retention uses the local clock alone. This becomes true if no member has reported its time within
   * `forgetAfterMs` after the start, because retention must not pause forever.
   */
  followsOwnClock = false;
  readonly #store: EarlyExpiryParts['store'];
  readonly #stopWaitingMs: number;
  /**
   * The highest agreed time since the hash-only entries were last marked as unconfirmed. It shows whether the agreed
   * time has gone back.
   */
  #latestMs = 0;
  /** The agreed time when a majority of the clocks last agreed with the local clock. */
  #confirmedMs = 0;
  /**
   * The highest agreed time since `#confirmedMs`. No majority has confirmed this time, so it shows whether this node
   * has erased by a time that was ahead.
   */
  #reachedMs = 0;
  #hasRunAhead = false;

  constructor({ store, clock, forgetAfterMs }: EarlyExpiryParts) {
    this.#store = store;
    this.#stopWaitingMs = clock.monotonicMs() + forgetAfterMs;
  }

  /** Call this after comparing clocks, with the time that the comparison has found to be correct. */
  noteRightTime(rightMs: number): void {
    if (this.#reachedMs <= Math.max(rightMs, this.#confirmedMs) + maxDifferenceMs) return;
    this.#hasRunAhead = true;
    this.#reachedMs = 0;
  }

  noteConfirmedTime(agreedMs: number): void {
    this.#confirmedMs = agreedMs;
    this.#reachedMs = agreedMs;
  }

  /**
   * Whether the next `review` will mark the hash-only entries as unverified. After erasing by the local clock alone,
   * this waits for a member with the same time, because no other member could verify the entries.
   */
  isAboutToMarkUnverified(clock: AgreedClock): boolean {
    return this.#hasRunAhead || (clock.agreesWithAny && hasUnconfirmedClock(this.#store.flushed));
  }

  /** Call this about once a second. */
  async review(clock: AgreedClock, own: OwnClock): Promise<void> {
    const store = this.#store;
    if (this.isAboutToMarkUnverified(clock))
      await store.maintain(this.#hasRunAhead ? markAllUnverified : endUnconfirmedClock);
    this.#hasRunAhead = false;
    const nowMs = clock.wallMs();
    if (nowMs > 0) {
      // With two nodes, the agreed time also goes back if only the peer's clock does. So a confirmed local clock is
      // used instead.
      const goesBack = (own.isConfirmed ? own.rightMs : nowMs) < this.#latestMs - maxDifferenceMs;
      if (goesBack) await store.maintain((batch) => unconfirmedEntries.addAll(batch));
      this.#latestMs = goesBack ? nowMs : Math.max(this.#latestMs, nowMs);
      this.#reachedMs = Math.max(this.#reachedMs, nowMs);
    } else if (clock.monotonicMs() >= this.#stopWaitingMs) {
      await store.maintain(noteUnconfirmedClock);
      this.followsOwnClock = true;
    }
  }
}
