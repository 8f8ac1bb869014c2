import { type Lag, maxLagMs } from './finding.ts';
import { type Tips, tipsOf } from './one-history.ts';
import type { Heads } from './signed-round.ts';

/** The nodes signed at unknown moments between the two times. */
export interface RoundTimes {
  readonly startedMs: number;
  readonly endedMs: number;
}

interface Round extends RoundTimes {
  readonly tips: Tips;
}

/** Enough for the rounds of `maxProofAgeMs`. Beyond that time, the age of a lag is known less exactly. */
const maxRounds = 32;

/** How long the logs were in each round that some node has not reached yet. Compares only sizes. */
export class RecentRounds {
  /** Oldest first. */
  #rounds: Round[] = [];

  /**
   * Adds a round. Returns the nodes that lag, and the start of the newest round that all of `heads` cover. Unless the
   * round `isComplete`, earlier rounds are kept for the nodes that this round says nothing about.
   */
  add(
    times: RoundTimes,
    heads: ReadonlyMap<string, Heads>,
    isComplete: boolean,
  ): { lags: Lag[]; coveredMs: number | undefined } {
    const tips = tipsOf(heads);
    // Entries that none of these nodes has, such as the entries of a node that has just crashed, cannot be fetched.
    const lacks = (sizes: ReadonlyMap<string, number>, round: Round): boolean =>
      [...round.tips].some(
        ([origin, { size }]) => (sizes.get(origin) ?? 0) < Math.min(size, tips.get(origin)?.size ?? 0),
      );
    const rounds = [...this.#rounds, { ...times, tips }];
    const lags: Lag[] = [];
    let covered = rounds.length;
    for (const [node, ofNode] of heads) {
      const sizes = new Map(ofNode.map(({ origin, size }) => [origin, size]));
      const lacked = rounds.find((round) => lacks(sizes, round));
      if (lacked === undefined) continue;
      covered = Math.min(covered, rounds.indexOf(lacked));
      const lagMs = times.startedMs - lacked.endedMs;
      if (lagMs >= maxLagMs) lags.push({ node, lagMs });
    }
    this.#rounds = rounds.slice(isComplete ? Math.max(0, covered - 1) : 0);
    if (this.#rounds.length > maxRounds) this.#rounds.splice(closestIn(this.#rounds), 1);
    return { lags, coveredMs: rounds[covered - 1]?.startedMs };
  }
}

/**
 * Returns the index of the round whose removal leaves the shortest gap. The first two rounds and the last round stay.
 */
function closestIn(rounds: readonly Round[]): number {
  const gaps = rounds.slice(3).map((next, i) => next.startedMs - (rounds[i + 1]?.startedMs ?? 0));
  return 2 + gaps.indexOf(Math.min(...gaps));
}
