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
 * Notes when messages may have expired too early on this node. When the agreed time goes back, its hash-only entries
 * are checked in the background. They are unverified, which stops its decisions, only if it has erased by a time that
 * no majority had.
 */
export class EarlyExpiry {
  /** Retention must not rest for ever on a node that hears no member after its start. */
  followsOwnClock = false;
  readonly #store: EarlyExpiryParts['store'];
  readonly #stopWaitingMs: number;
  /** The latest agreed time since the hash-only entries were last made unconfirmed. */
  #latestMs = 0;
  /** The agreed time when most members last showed it. */
  #confirmedMs = 0;
  /** The latest agreed time since `#confirmedMs`. */
  #reachedMs = 0;
  #hasRunAhead = false;

  constructor({ store, clock, forgetAfterMs }: EarlyExpiryParts) {
    this.#store = store;
    this.#stopWaitingMs = clock.monotonicMs() + forgetAfterMs;
  }

  /** Notes the time that counts as right after a comparison with other members. */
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
   * Whether the next `review` will mark the hash-only entries as unverified. A member with another time could not
   * verify them.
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
      // Of two nodes, the agreed time also follows a wrong clock back.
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
