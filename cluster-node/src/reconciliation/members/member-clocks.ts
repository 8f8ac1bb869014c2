import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { isMajority } from '../../replication/core/members/majority.ts';
import { AgreedClock, maxDifferenceMs } from './agreed-clock.ts';
import { EarlyExpiry, type EarlyExpiryParts } from './early-expiry.ts';
import { OwnClock } from './own-clock.ts';
import type { PeerStatus } from './status-poll.ts';

export interface MemberClocksParts extends EarlyExpiryParts {
  /** The name of this node. */
  readonly self: string;
  readonly voters: readonly string[];
  /** The clock of this machine. */
  readonly clock: Clock;
  /** Whether this node knows that there is no other member. */
  readonly isAlone: () => boolean;
}

/**
 * For how long the attested time advances after a comparison, in milliseconds. That lasts beyond the next status poll,
 * but is too short for a fast clock to drift so far that it would contradict a correct clock.
 */
const attestForMs = 20_000;
/**
 * Minimum time in milliseconds between two status polls that `hint` triggers. A hint is any sign that some clock is
 * wrong, and a BFF with a wrong clock causes one with each request.
 */
const hintEveryMs = 2_000;

/**
 * Compares the local clock with the clocks of the other members: at each status poll, and by the *attested time* in
 * each datagram. At least half of all clocks have reached the attested time, so one datagram can prove that the local
 * clock is behind. A datagram never proves that the local clock is ahead, because the datagram may have been delayed.
 */
export class MemberClocks {
  readonly agreed: AgreedClock;
  readonly own: OwnClock;
  readonly earlyExpiry: EarlyExpiry;
  readonly #parts: MemberClocksParts;
  #attestsUntilMs = 0;
  /** The members that still attest a time although their clocks differ from the local clock. */
  #insisting = new Set<string>();
  /** How often a datagram has shown that this clock is wrong. */
  #contradictions = 0;
  #hasHint = false;
  #nextHintMs = Number.NEGATIVE_INFINITY;

  constructor(parts: MemberClocksParts) {
    this.#parts = parts;
    this.own = new OwnClock(parts.clock);
    this.earlyExpiry = new EarlyExpiry(parts);
    this.agreed = new AgreedClock(parts.clock, () => this.earlyExpiry.followsOwnClock || parts.isAlone());
  }

  /** The time for this node's datagrams. It is 0 unless other members have confirmed its clock. */
  get attestedMs(): number {
    return this.own.isConfirmed ? Math.max(0, Math.min(this.agreed.wallMs(), this.#attestsUntilMs)) : 0;
  }

  get needsStatusPoll(): boolean {
    return this.#hasHint || !this.agreed.hasHeardOthers || this.own.hasJumped || this.own.wrongByMs !== undefined;
  }

  /** Records the attested time in a member's datagram. Returns whether this machine's clock has now become wrong. */
  hear(name: string, attestedMs: number): boolean {
    if (attestedMs === 0 || !this.#differs(name)) this.#insisting.delete(name);
    else if (!this.#insisting.has(name)) {
      this.#insisting.add(name);
      this.#hasHint = true;
    }
    const isContradicted = this.own.hear(attestedMs);
    if (isContradicted) this.#contradictions++;
    return isContradicted;
  }

  /**
   * Records a hint that some clock is wrong, not necessarily the local clock. Returns whether a status poll is due now.
   */
  hint(): boolean {
    const nowMs = this.#parts.clock.monotonicMs();
    if (nowMs < this.#nextHintMs) return false;
    this.#nextHintMs = nowMs + hintEveryMs;
    this.#hasHint = true;
    return true;
  }

  /** Call this before a status poll. Then call the returned function with the poll's result. */
  beginComparison(): (statuses: readonly Pick<PeerStatus, 'name' | 'hasToldTime'>[]) => void {
    const contradictions = this.#contradictions;
    this.#hasHint = false;
    return (statuses) => {
      // A datagram has meanwhile shown that the local clock is behind, as after a pause of the machine. The responses
      // may be from before that pause.
      if (this.#contradictions > contradictions) return;
      const names = statuses.filter(({ hasToldTime }) => hasToldTime).map(({ name }) => name);
      this.#compare(names, statuses.length + 1);
    };
  }

  /** `names` are the members that have reported their time. `members` also counts this node and the silent members. */
  #compare(names: readonly string[], members: number): void {
    const { agreed, own } = this;
    const agreeing = [this.#parts.self, ...names.filter((name) => !this.#differs(name))];
    this.#insisting = new Set(names.filter((name) => this.#insisting.has(name) && this.#differs(name)));
    const aheadMs = names.flatMap((name) => agreed.aheadOf(name) ?? []);
    own.compare(aheadMs, this.#givesWay(agreeing));
    if (2 * agreeing.length >= members) this.#attestsUntilMs = agreed.wallMs() + attestForMs;
    if (names.length > 0) this.earlyExpiry.noteRightTime(own.rightMs);
    if (isMajority(agreeing.length, members)) this.earlyExpiry.noteConfirmedTime(agreed.wallMs());
  }

  /**
   * Decides a tie between clocks that have drifted apart, so that neither side has noticed a jump. The side with fewer
   * voters loses. If both sides have equally many voters, the side whose clocks are behind loses.
   */
  #givesWay(agreeing: readonly string[]): boolean {
    const [opponent] = this.#insisting;
    if (opponent === undefined) return false;
    const voters = new Set(this.#parts.voters);
    const lead = voters.intersection(new Set(agreeing)).size - voters.intersection(this.#insisting).size;
    return lead === 0 ? (this.agreed.aheadOf(opponent) ?? 0) < 0 : lead < 0;
  }

  #differs(name: string): boolean {
    return Math.abs(this.agreed.aheadOf(name) ?? 0) > maxDifferenceMs;
  }
}
