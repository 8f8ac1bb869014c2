import type { MembershipOptions } from '../members/membership.ts';

/**
 * Number of rounds without a change after which a node begins to leave out rounds. Each of these rounds tells the peers
 * of the last change again, in case datagrams are lost.
 */
const roundsBeforeRest = 10;
/**
 * The longest rest, as a share of `suspectAfterMs`. A rest counts towards that timeout, and the remainder is for the
 * responses of peers.
 */
const restShare = 0.3;
/**
 * The most rounds that one rest leaves out. Longer rests would save little more, and delay the reports that a repeated
 * publish waits for.
 */
const maxPerRest = 3;

/** A round that begins. */
export interface Round {
  /** How long after its due time the round begins. */
  readonly lateMs: number;
  /** How much earlier the round would have been due without a rest. */
  readonly restedMs: number;
}

/**
 * The times of gossip rounds. While nothing changes, a node rests between rounds: it leaves out some rounds. All times
 * are in milliseconds.
 */
export class Rounds {
  /** Number of rounds that one rest leaves out. */
  readonly perRest: number;
  readonly #intervalMs: number;
  #dueMs = Number.NEGATIVE_INFINITY;
  /** When the next round would be due without a rest. */
  #regularMs = Number.NEGATIVE_INFINITY;
  #unchanged = 0;

  constructor({ intervalMs, suspectAfterMs }: Pick<MembershipOptions, 'intervalMs' | 'suspectAfterMs'>) {
    this.#intervalMs = intervalMs;
    this.perRest = Math.min(maxPerRest, Math.floor((restShare * suspectAfterMs) / intervalMs));
  }

  get dueMs(): number {
    return this.#dueMs;
  }

  /** Whether a rest follows the next round. */
  get isCalm(): boolean {
    return this.perRest > 0 && this.#unchanged >= roundsBeforeRest;
  }

  /**
   * Ends a rest, because something has changed. The next round can still be an interval away: requests that are sent at
   * once would cross the push of that change.
   */
  noteChange(nowMs: number): void {
    this.#unchanged = 0;
    this.#dueMs = Math.min(this.#dueMs, Math.max(this.#regularMs, nowMs + this.#intervalMs));
  }

  /** Begins the round that is due, and schedules the next round. `jitter` is from 0 to 1. */
  begin(nowMs: number, jitter: number): Round {
    const isFirst = this.#dueMs === Number.NEGATIVE_INFINITY;
    const round = isFirst ? onTime : { lateMs: nowMs - this.#dueMs, restedMs: this.#dueMs - this.#regularMs };
    this.#regularMs = nowMs + this.#intervalMs * (0.8 + 0.4 * jitter);
    this.#dueMs = this.#regularMs + (this.isCalm ? this.perRest * this.#intervalMs : 0);
    this.#unchanged++;
    return round;
  }
}

const onTime: Round = { lateMs: 0, restedMs: 0 };
