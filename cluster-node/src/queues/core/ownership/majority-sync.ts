import { covers, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { LogPosition } from '../../../log/log-position.ts';
import { majorityOf } from '../../../replication/core/members/majority.ts';
import { noteVector } from '../../../replication/core/members/owed-vectors.ts';
import type { VoteResponse } from './voter.ts';

interface Round {
  /** The request for votes with which the round began. Only responses to this request and to later requests count. */
  readonly requestId: number;
  /** What this node had when it sent that request. */
  readonly applied: Vector;
  /** What each of the other voters has reported. */
  readonly reports: Map<string, Vector>;
}

/**
 * Tells whether this node has the predecessors of a job, which an ordered group needs to know before it delivers the
 * job.
 *
 * Suppose a publisher stores job 1 at one node, waits until a majority has it, and then publishes job 2 at another
 * node. Job 2 can reach the owner first. But if the owner then asks a majority of the voters what they have, one of
 * them has job 1. So job 2 may be delivered once the owner has fetched all that they report. Owners ask for votes
 * regularly, so only a job that has just arrived needs a request of its own.
 */
export class MajoritySync {
  readonly #voters: readonly string[];
  readonly #applied: Vector;
  /** This node has the predecessors of all messages that this vector covers. */
  #synced: Vector = new Map();
  #round: Round | undefined;
  #isWanted = false;

  /** `applied`: what this node has. */
  constructor(voters: readonly string[], applied: Vector) {
    this.#voters = voters;
    this.#applied = applied;
  }

  /** Whether the voters have to be asked now, because a job waits and no round is open. */
  get needsVotes(): boolean {
    return this.#isWanted && this.#round === undefined;
  }

  /** Returns whether this node has the predecessors of a message. If not, it `needsVotes`. */
  hasPredecessorsOf({ origin, seq }: LogPosition): boolean {
    // With one or two voters, every majority includes this node.
    const hasAll = this.#voters.length <= 2 || seq < (this.#synced.get(origin) ?? 0);
    this.#isWanted ||= !hasAll;
    return hasAll;
  }

  /** Call this for every request for votes. */
  asked(requestId: number): void {
    this.#round ??= { requestId, applied: new Map(this.#applied), reports: new Map() };
  }

  report(voter: string, { requestId, vector, isRecovering }: VoteResponse): void {
    const round = this.#round;
    if (round === undefined || requestId < round.requestId || isRecovering || !this.#voters.includes(voter)) return;
    noteVector(round.reports, voter, vector);
  }

  /** Ends the round if this node has what a majority, including itself, has reported. Returns whether it did. */
  review(): boolean {
    const round = this.#round;
    if (round === undefined || round.reports.size === 0) return false;
    const fetched = round.reports.values().filter((vector) => covers(this.#applied, vector));
    if (1 + fetched.toArray().length < majorityOf(this.#voters.length)) return false;
    this.#synced = round.applied;
    this.#round = undefined;
    this.#isWanted = false;
    return true;
  }
}
