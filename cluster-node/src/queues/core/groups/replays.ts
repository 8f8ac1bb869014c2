import type { LogPosition } from '../../../log/log-position.ts';
import { PositionSet } from '../collections/position-set.ts';
import { compareTokens, type LogRanges, noReplay, type Token } from '../records/records.ts';

export interface Replay {
  readonly token: Token;
  /** The messages that the replay makes unsettled. */
  readonly positions: PositionSet;
  /**
   * The messages that were settled while this was the last replay. They are treated as settled for earlier replays too.
   */
  readonly settled: PositionSet;
}

/**
 * The replays of a group. A message that a replay includes is unsettled until a settlement names this replay or a later
 * replay.
 */
export class Replays {
  /**
   * The latest first. Each replay keeps only the messages that no later replay includes, so there are at most about as
   * many replays as unsettled messages.
   */
  #all: Replay[] = [];
  #unsettled: PositionSet | undefined;

  /** `noReplay` if there was none. */
  get last(): Token {
    return this.#all[0]?.token ?? noReplay;
  }

  add(token: Token, positions: readonly LogRanges[]): void {
    this.#replayOf(token)?.positions.add(positions);
    this.#trim();
  }

  /** `token`: the last replay before the settlement. */
  settle(token: Token, positions: readonly LogRanges[]): void {
    this.#replayOf(token)?.settled.add(positions);
  }

  /** Whether a message has to be settled again. */
  isUnsettled(position: LogPosition): boolean {
    for (const { positions, settled } of this.#all) {
      if (settled.has(position)) return false;
      if (positions.has(position)) return true;
    }
    return false;
  }

  /** The positions for which `isUnsettled` is true. */
  unsettled(): Pick<PositionSet, 'firstAt' | 'ranges'> {
    if (this.#unsettled !== undefined) return this.#unsettled;
    const unsettled = new PositionSet();
    const settledSince = new PositionSet();
    for (const { positions, settled } of this.#all) {
      settledSince.add(settled.ranges());
      unsettled.add(positions.without(settledSince));
    }
    this.#unsettled = unsettled;
    return unsettled;
  }

  /** Whether a replay after `token` includes the message. */
  includesAfter(position: LogPosition, token: Token): boolean {
    return this.#all.some((replay) => compareTokens(replay.token, token) > 0 && replay.positions.has(position));
  }

  /** The replays that still matter, the latest first. */
  all(): readonly Replay[] {
    this.#trim();
    return this.#all;
  }

  #replayOf(token: Token): Replay | undefined {
    if (compareTokens(token, noReplay) === 0) return undefined;
    this.#unsettled = undefined;
    const known = this.#all.find((replay) => compareTokens(replay.token, token) === 0);
    if (known !== undefined) return known;
    const replay = { token, positions: new PositionSet(), settled: new PositionSet() };
    this.#all = [...this.#all, replay].sort((a, b) => compareTokens(b.token, a.token));
    return replay;
  }

  /**
   * Removes each message from all replays but the latest replay that includes the message, because only that replay
   * matters.
   */
  #trim(): void {
    const later = new PositionSet();
    this.#all = this.#all.flatMap((replay, i) => {
      const positions = replay.positions.without(later);
      const settled = replay.settled.without(later);
      later.add(positions);
      if (i > 0 && positions.length + settled.length === 0) return [];
      return [{ token: replay.token, positions: new PositionSet(positions), settled: new PositionSet(settled) }];
    });
  }
}
