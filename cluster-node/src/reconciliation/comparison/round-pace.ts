/** The usual pause between two rounds of a search, in milliseconds. */
export const usualPauseMs = 1_000;

/**
 * The pace of a search that has left something undecided in `fromRounds` consecutive rounds, as while a member is down.
 * Each round then reads the same entries in vain. Such a search pauses nine times as long as its last round took, so
 * that it runs for only a tenth of the time. `maxPauseMs` lets the search finish within a minute once the votes have
 * changed.
 */
const stuck = { fromRounds: 2, pauseFactor: 9, maxPauseMs: 60_000 };

/** After this many rounds that have left nothing undecided, a search slows down, to save an idle node's CPU time. */
const calm = { afterRounds: 10, pauseMs: 5_000 };

/** Says how long a search for stale messages or hash-only entries pauses between its rounds. */
export class RoundPace {
  /** Both fields count consecutive rounds. */
  #undecidedRounds = 0;
  #calmRounds = 0;

  get isCalm(): boolean {
    return this.#calmRounds > calm.afterRounds;
  }

  noteRound(isUndecided: boolean): void {
    this.#undecidedRounds = isUndecided ? this.#undecidedRounds + 1 : 0;
    this.#calmRounds = isUndecided ? 0 : this.#calmRounds + 1;
  }

  endCalm(): void {
    this.#calmRounds = 0;
  }

  /** Returns the pause after a round that has taken `tookMs`, in milliseconds. */
  pauseAfter(tookMs: number): number {
    if (this.isCalm) return calm.pauseMs;
    if (this.#undecidedRounds < stuck.fromRounds) return usualPauseMs;
    return Math.max(usualPauseMs, Math.min(stuck.maxPauseMs, stuck.pauseFactor * tookMs));
  }
}
