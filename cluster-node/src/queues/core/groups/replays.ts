import { PlaceSet } from '../collections/place-set.ts';
import { compareTokens, type LogRanges, noReplay, type Place, type Token } from '../records/records.ts';

export interface Replay {
  readonly token: Token;
  /** The messages that the replay makes unsettled. */
  readonly places: PlaceSet;
  /**
   * The messages that were settled while this was the last replay. They are treated as settled for earlier replays too.
   */
  readonly settled: PlaceSet;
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
  #unsettled: PlaceSet | undefined;

  /** `noReplay` if there was none. */
  get last(): Token {
    return this.#all[0]?.token ?? noReplay;
  }

  add(token: Token, places: readonly LogRanges[]): void {
    this.#replayOf(token)?.places.add(places);
    this.#trim();
  }

  /** `token`: the last replay before the settlement. */
  settle(token: Token, places: readonly LogRanges[]): void {
    this.#replayOf(token)?.settled.add(places);
  }

  /** Whether a message has to be settled again. */
  isUnsettled(place: Place): boolean {
    for (const { places, settled } of this.#all) {
      if (settled.has(place)) return false;
      if (places.has(place)) return true;
    }
    return false;
  }

  /** The positions for which `isUnsettled` is true. */
  unsettled(): Pick<PlaceSet, 'firstAt' | 'ranges'> {
    if (this.#unsettled !== undefined) return this.#unsettled;
    const unsettled = new PlaceSet();
    const settledSince = new PlaceSet();
    for (const { places, settled } of this.#all) {
      settledSince.add(settled.ranges());
      unsettled.add(places.without(settledSince));
    }
    this.#unsettled = unsettled;
    return unsettled;
  }

  /** Whether a replay after `token` includes the message. */
  includesAfter(place: Place, token: Token): boolean {
    return this.#all.some((replay) => compareTokens(replay.token, token) > 0 && replay.places.has(place));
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
    const replay = { token, places: new PlaceSet(), settled: new PlaceSet() };
    this.#all = [...this.#all, replay].sort((a, b) => compareTokens(b.token, a.token));
    return replay;
  }

  /**
   * Removes each message from all replays but the latest replay that includes the message, because only that replay
   * matters.
   */
  #trim(): void {
    const later = new PlaceSet();
    this.#all = this.#all.flatMap((replay, i) => {
      const places = replay.places.without(later);
      const settled = replay.settled.without(later);
      later.add(places);
      if (i > 0 && places.length + settled.length === 0) return [];
      return [{ token: replay.token, places: new PlaceSet(places), settled: new PlaceSet(settled) }];
    });
  }
}
