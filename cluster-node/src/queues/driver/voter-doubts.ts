import { majorityOf } from '../../replication/core/members/majority.ts';

/** How long requests to a voter fail before it is treated as unreachable: as long as the agreement of a voter lasts. */
const unreachableAfterMs = 2_000;

/**
 * The voters that one voter considers unable to take part. A voter names itself if it cannot write, or reaches too few
 * other voters.
 */
export type Doubts = readonly string[];

/**
 * Decides which voters can take part, although all of them gossip: a voter may have a full disk, or a firewall in front
 * of its HTTP port. A voter *doubts* another voter if it considers that voter unable to take part. Voters exchange
 * their doubts, so that they come to the same result. If they did not, they would take groups from each other without
 * end.
 */
export class VoterDoubts {
  readonly #name: string;
  readonly #voters: readonly string[];
  /** Since when all requests to a voter have failed. */
  readonly #failingSinceMs = new Map<string, number>();
  /** From the last response of each voter. */
  readonly #doubts = new Map<string, Doubts>();

  constructor(name: string, voters: readonly string[]) {
    this.#name = name;
    this.#voters = voters;
  }

  responded(voter: string, doubts: Doubts): void {
    this.#failingSinceMs.delete(voter);
    this.#doubts.set(voter, doubts);
  }

  failed(voter: string, nowMs: number): void {
    this.#failingSinceMs.getOrInsert(voter, nowMs);
  }

  /** Whether the last completed request to a voter has failed. */
  isFailing(voter: string): boolean {
    return this.#failingSinceMs.has(voter);
  }

  /** Whether a voter does not respond, or doubts itself or this node. Its next response may then change something. */
  isInDoubt(voter: string): boolean {
    const doubts = this.#doubts.get(voter) ?? [];
    return this.#failingSinceMs.has(voter) || doubts.includes(voter) || doubts.includes(this.#name);
  }

  /** Whether a voter has said that it cannot take part. */
  doubtsItself(voter: string): boolean {
    return !this.#failingSinceMs.has(voter) && this.#doubts.get(voter)?.includes(voter) === true;
  }

  /** `isAble`: whether this node is a voter, can write to its disk and gets the messages of the other nodes. */
  ownDoubts(isAble: boolean, nowMs: number): Doubts {
    const unreachable = this.#voters.filter(
      (voter) => nowMs >= (this.#failingSinceMs.get(voter) ?? nowMs) + unreachableAfterMs,
    );
    const isCutOff = this.#voters.length - unreachable.length < majorityOf(this.#voters.length);
    return isAble && !isCutOff ? unreachable : [this.#name, ...unreachable];
  }

  /**
   * Returns the running voters that neither doubt themselves nor are doubted by all other voters. `own`: the doubts of
   * this node.
   */
  undoubted(running: readonly string[], own: Doubts): string[] {
    const heard = running.filter((voter) => voter !== this.#name && !own.includes(voter));
    const all = new Map([[this.#name, own], ...heard.map((voter) => [voter, this.#doubts.get(voter) ?? []] as const)]);
    return running.filter((voter) => {
      const ofOthers = [...all].flatMap(([by, doubts]) => (by === voter ? [] : [doubts]));
      const isDoubted = ofOthers.length > 0 && ofOthers.every((doubts) => doubts.includes(voter));
      return !isDoubted && all.get(voter)?.includes(voter) !== true;
    });
  }
}
