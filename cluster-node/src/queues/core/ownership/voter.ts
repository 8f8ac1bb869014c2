import { covers, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { Endorsement } from '../../../replication/core/gossip/peer-knowledge.ts';
import { majorityOf } from '../../../replication/core/members/majority.ts';
import { noteVector } from '../../../replication/core/members/owed-vectors.ts';
import type { Claim } from '../records/records.ts';
import type { ClaimBoard } from './claim-board.ts';
import { bitOf } from './slots.ts';

/** A claimant asks each voter about all its claims at once. Without claims, the request only asks for the vector. */
export interface VoteRequest {
  readonly requestId: number;
  readonly claims: readonly Claim[];
  /**
   * The slots for which the vote is *preliminary*: the claimant will ask again before it starts. So the voter can go on
   * recognizing the previous owner, which completes its responses meanwhile.
   */
  readonly preliminary?: readonly number[] | undefined;
}

export interface VoteResponse {
  readonly requestId: number;
  /** Slots for which the claim in the request is the highest on the voter's disk. */
  readonly agreed: readonly number[];
  /** What the voter had on its disk when it responded. */
  readonly vector: Vector;
  /** Whether the voter abstains, because it lost data that it may have voted on. */
  readonly isRecovering: boolean;
}

/** Returns what the vote endorses of the log `origin`, whose node has asked. */
export function endorsementIn({ agreed, vector }: VoteResponse, origin: string): Endorsement {
  return { size: vector.get(origin) ?? 0, slots: agreed.reduce((slots, slot) => slots | bitOf(slot), 0n) };
}

/**
 * An owner may still count what a voter endorsed before that voter lost its disk. So the recovering voter has to copy
 * from the owner, which can be any other voter. Up to this many voters, copying from a majority of the other voters is
 * enough. With three voters, that majority is both other voters. With four, any two majorities have a second voter in
 * common; so a fourth voter can join in place of a dead voter.
 */
const maxVotersToRecoverByMajority = 4;

/** The vote of this node. Voters are known by name, so a node that lost its disk is still the same voter. */
export class Voter {
  readonly #name: string;
  readonly #voters: readonly string[];
  readonly #board: ClaimBoard;
  readonly #applied: Vector;
  /** The vectors that other voters reported since the loss. Undefined unless this voter is recovering. */
  #required: Map<string, Vector> | undefined;
  /** Other voters that are recovering too. */
  readonly #alsoRecovering = new Set<string>();
  /**
   * By origin, the slots for which that origin's claim has got this voter's latest vote that was not preliminary. No
   * higher claim can have got such a vote, not even before this process started: a voter agrees only to the highest
   * claim on its disk.
   */
  readonly #recognized = new Map<string, bigint>();

  /** `hasLostData`: whether the disk was lost or restored from a backup since this voter's last vote. */
  constructor(name: string, voters: readonly string[], hasLostData: boolean, board: ClaimBoard, applied: Vector) {
    this.#name = name;
    this.#voters = voters;
    this.#board = board;
    this.#applied = applied;
    this.#required = hasLostData && voters.includes(name) && voters.length > 1 ? new Map() : undefined;
  }

  get isRecovering(): boolean {
    return this.#required !== undefined;
  }

  agreesTo(claim: Claim): boolean {
    return !this.isRecovering && this.#voters.includes(this.#name) && this.#board.isHighest(claim);
  }

  /** Returns the slots of which this voter recognizes the node with this origin as the owner. */
  recognizedSlots(origin: string): bigint {
    return this.#recognized.get(origin) ?? 0n;
  }

  respond({ requestId, claims, preliminary = [] }: VoteRequest): VoteResponse {
    const agreed = claims.filter((claim) => this.agreesTo(claim));
    for (const claim of agreed) if (!preliminary.includes(claim.slot)) this.#recognize(claim);
    return {
      requestId,
      agreed: agreed.map(({ slot }) => slot),
      vector: new Map(this.#applied),
      isRecovering: this.isRecovering,
    };
  }

  /**
   * Records the response of another voter. Every claim and every settlement that this voter helped to decide is also
   * on the disks of the rest of that majority, and any majority of the other voters includes one of them.
   */
  learn(voter: string, { vector, isRecovering }: VoteResponse): void {
    if (this.#required === undefined || voter === this.#name || !this.#voters.includes(voter)) return;
    // The other voter has finished its own recovery. The vector that it reported before was incomplete, so its new
    // vector counts.
    if (this.#alsoRecovering.delete(voter) && !isRecovering) this.#required.delete(voter);
    if (isRecovering) this.#alsoRecovering.add(voter);
    noteVector(this.#required, voter, vector);
  }

  /**
   * Ends the recovery when this node has everything that the other voters have reported, provided that a majority of
   * those voters has lost no data. The recovery also ends in a new cluster, in which a majority has nothing reliable to
   * remember.
   */
  review(): void {
    if (this.#required === undefined) return;
    const others = this.#voters.length - 1;
    const covered = [...this.#required].filter(([, vector]) => covers(this.#applied, vector));
    const coversAll = covered.length === others;
    if (!coversAll && this.#voters.length > maxVotersToRecoverByMajority) return;
    const reliable = covered.filter(([voter]) => !this.#alsoRecovering.has(voter));
    const isNew = this.#alsoRecovering.size + 1 >= majorityOf(this.#voters.length) && coversAll;
    if (reliable.length >= majorityOf(others) || isNew) this.#required = undefined;
  }

  #recognize({ slot, origin }: Claim): void {
    const bit = bitOf(slot);
    if ((this.recognizedSlots(origin) & bit) !== 0n) return;
    for (const [other, slots] of this.#recognized) {
      if (slots === bit) this.#recognized.delete(other);
      else this.#recognized.set(other, slots & ~bit);
    }
    this.#recognized.set(origin, this.recognizedSlots(origin) | bit);
  }
}
