import { verdictOnMessage } from '../members/verdicts.ts';
import { hasOnlyHash, isAuthoritativeOnceCurrent, isSilent, keepsMessage, type Vote } from '../members/vote.ts';

/**
 * What one round of a search for stale messages or hash-only entries has left undecided, for the report to operators.
 */
export class OpenCases {
  messages = 0;
  /** Messages that only an operator can decide on. */
  disputed = 0;
  /** Messages that this node has pruned, although an authoritative member keeps them. */
  pruned = 0;
  /** The members whose copies differ from this node's. */
  readonly differing = new Set<string>();
  /** The members whose votes do not count now. */
  readonly awaited = new Set<string>();

  get isEmpty(): boolean {
    return this.messages === 0 && this.awaited.size === 0;
  }

  /** Adds `count` messages that this node keeps, and that all got the same `votes`. */
  addMessages(votes: readonly Vote[], count: number): void {
    if (verdictOnMessage(votes) === 'disputed') this.addDisputed(votes, count);
    else this.#add(votes, votes.filter(hasOnlyHash), count);
  }

  /** Adds `count` messages that need an operator, whatever the votes say. */
  addDisputed(votes: readonly Vote[], count: number): void {
    this.#add(votes, votes.filter(hasOnlyHash), count);
    this.disputed += count;
  }

  /** Adds an entry of which this node has only the hash. */
  addHashOnlyEntry(votes: readonly Vote[]): void {
    this.#add(votes, votes.filter(keepsMessage), 1);
  }

  #add(votes: readonly Vote[], differing: readonly Vote[], count: number): void {
    if (differing.length > 0) this.messages += count;
    for (const { name } of differing) this.differing.add(name);
    for (const vote of votes) {
      if (isSilent(vote) || !isAuthoritativeOnceCurrent(vote)) this.awaited.add(vote.name);
    }
  }
}
