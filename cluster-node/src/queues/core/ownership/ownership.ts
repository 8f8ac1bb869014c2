import { covers, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { majorityOf } from '../../../replication/core/members/majority.ts';
import { noteVector } from '../../../replication/core/members/owed-vectors.ts';
import { clockTolerance } from '../clock-tolerance.ts';
import { type Claim, compareClaims } from '../records/records.ts';
import type { ClaimBoard } from './claim-board.ts';
import { preferredSlots } from './slots.ts';
import type { VoteRequest, VoteResponse, Voter } from './voter.ts';
import { VoterLag } from './voter-lag.ts';

export interface OwnershipOptions {
  readonly name: string;
  readonly origin: string;
  readonly boot: number;
  /** Names of the nodes that decide who owns a slot. */
  readonly voters: readonly string[];
  /** How long the agreement of a voter lasts, in milliseconds from the request. */
  readonly voteMs: number;
}

export interface OwnershipPorts {
  readonly board: ClaimBoard;
  readonly voter: Voter;
  /** What this node has on its disk and has applied. */
  readonly applied: Vector;
  readonly random: Random;
  /** Whether responses about this slot wait for records that too few voters have. */
  readonly isConfirming: (slot: number, nowMs: number) => boolean;
}

export type OwnershipEffect =
  | { readonly type: 'claim'; readonly claims: readonly Claim[] }
  /** The slot's groups deliver from now on. */
  | { readonly type: 'start'; readonly claim: Claim }
  /** The slot's groups deliver nothing any more. */
  | { readonly type: 'stop'; readonly slot: number; readonly releaseTo: Claim | undefined }
  | { readonly type: 'ask'; readonly voters: readonly string[]; readonly request: VoteRequest };

/**
 * - `writing`: the claim is not yet on this node's disk.
 * - `claiming`: the claim is not yet known to a majority.
 * - `waiting`: the previous owner may still have its right.
 * - `sampling`: this node fetches what a majority has.
 * - `active`: this node delivers while it has the right.
 * - `releasing`: this node delivers nothing any more, but responses are still due.
 */
type TenureState = 'writing' | 'claiming' | 'waiting' | 'sampling' | 'active' | 'releasing';

/** This process's claim to a slot, and what came of it. */
interface Tenure {
  readonly claim: Claim;
  state: TenureState;
  /** When the tenure entered the state `writing` or `sampling`. */
  waitingSinceMs: number;
  /** For each voter, when this node sent the last request to which that voter agreed. The agreement lasts from then. */
  readonly agreedMs: Map<string, number>;
  /** When a majority had agreed for the first time. */
  majorityMs: number | undefined;
  rightUntilMs: number;
  readonly samples: Map<string, Vector>;
}

interface SentRequest {
  readonly sentMs: number;
  readonly tenures: ReadonlyMap<number, Tenure>;
  readonly preliminary: readonly number[];
}

/** Voters are asked this many times while an agreement lasts, so that a few lost datagrams do no harm. */
const requestsPerVote = 5;
/**
 * Time until voters are asked again about a new claim, in milliseconds; the time doubles with each repetition. The
 * claim may reach the voters just after the first request, and workers of a new group wait for the claim.
 */
const firstPauseMs = 10;
/**
 * While this node's claims to a slot do not make it the owner, the pause between the claims doubles, because each claim
 * stays in the log. The pause doubles at most this many times, to half a minute on average. Longer pauses would save
 * little, and a cluster that has healed could wait longer for an owner.
 */
const maxDoublings = 4;

/**
 * Decides which slots this node owns. At any time at most one node delivers for a slot:
 *
 * 1. Claims are records in the log, and only the highest counts.
 * 2. A voter agrees only to the highest claim on its disk.
 * 3. After the first majority, a claimant waits until the right of every earlier owner has lapsed, unless the owner
 *    released the slot to the claimant. Then the claimant fetches everything that a majority has, which includes every
 *    confirmed settlement.
 * 4. The owner delivers only while a majority agreed to requests that it sent within `voteMs`.
 *
 * These rules depend on clocks, and so serve only to avoid repeated deliveries. The safety of decisions does not rely
 * on them: see `Confirmations`.
 */
export class Ownership {
  readonly #options: OwnershipOptions;
  readonly #ports: OwnershipPorts;
  readonly #tenures = new Map<number, Tenure>();
  /** For each slot, when this node last claimed it, and the pause after that claim before any doubling. */
  readonly #lastClaims = new Map<number, { readonly atMs: number; readonly pauseMs: number }>();
  /**
   * Slots that this node has given up, with the time until which it does not claim them back. After a release, the
   * other node may just have started. A new claim would void the release, and the next owner would have to wait as
   * after a crash. After a stall, the takeover has to end first. Otherwise a node that keeps stalling would interrupt
   * each takeover.
   */
  readonly #yieldedUntilMs = new Map<number, number>();
  /** While false, this node claims nothing, and neither starts nor delivers. It still votes, and releases its slots. */
  mayDecide = true;
  /** The voters that take part. */
  #available: readonly string[] = [];
  /** The available voters that should own slots. */
  #owners: readonly string[] = [];
  readonly #lag: VoterLag;
  /**
   * Since when this node has been missing much of what a majority has; infinite if it is not behind. A claim by a node
   * that is behind would stop the owner long before this node could start.
   */
  #behindSinceMs = Number.POSITIVE_INFINITY;
  /** For each slot, the claims since this node last owned it, and since a node last dropped out of the owners. */
  readonly #vainClaims = new Map<number, number>();
  /** The requests of the last `voteMs`, by id. A response to an older request would give no right. */
  readonly #requests = new Map<number, SentRequest>();
  #requestId = 0;
  #nextAskMs = 0;
  /** Time between two requests while a claim is being decided. */
  #pauseMs = firstPauseMs;
  #wakeAtMs = 0;
  /** Whether any event can lead to the next step of a claim or of this voter's recovery. */
  #isChanging = true;
  /** Slots that this node should own, considering which nodes are available. */
  #preferred: readonly number[] = [];
  /** Slots without an owner that this node needs. */
  readonly #requested = new Set<number>();
  #hasQuorum = false;
  #effects: OwnershipEffect[] = [];

  constructor(options: OwnershipOptions, ports: OwnershipPorts) {
    this.#options = options;
    this.#ports = ports;
    this.#lag = new VoterLag(ports.applied);
  }

  /** Without a majority of the voters among the `available` nodes, claims would be useless. */
  useNodes(available: readonly string[], owners = available): void {
    const { name, voters } = this.#options;
    const votes = voters.filter((voter) => available.includes(voter));
    if (this.#owners.some((owner) => !owners.includes(owner))) {
      // The takeover must not wait because of what happened while the other node was there.
      this.#yieldedUntilMs.clear();
      this.#vainClaims.clear();
    }
    this.#owners = owners;
    this.#available = votes;
    this.#hasQuorum = votes.length >= majorityOf(voters.length) && available.includes(name);
    this.#preferred = this.#hasQuorum ? preferredSlots(name, owners) : [];
  }

  /** Whether this node can deliver messages of a slot at this moment. */
  mayDeliver(slot: number, nowMs: number): boolean {
    const tenure = this.#tenures.get(slot);
    const hasRight = tenure?.state === 'active' && nowMs < tenure.rightUntilMs;
    return hasRight && this.mayDecide && this.#ports.board.isHighest(tenure.claim);
  }

  /** Whether no later owner can have started yet, if the clocks are right. */
  mayConfirm(slot: number, nowMs: number): boolean {
    const tenure = this.#tenures.get(slot);
    const isStarted = tenure?.state === 'active' || tenure?.state === 'releasing';
    return isStarted && nowMs < tenure.rightUntilMs;
  }

  /** Whether another node has probably taken a slot over. Its claim may take long to reach this node's disk. */
  isReplaced(slot: number, nowMs: number): boolean {
    return !this.#owners.includes(this.#options.name) && !this.mayConfirm(slot, nowMs);
  }

  /**
   * Since when this node has been missing votes or entries that its slots need. The time is in the future if nothing is
   * missing.
   */
  get stalledSinceMs(): number {
    const sinceMs = ({ state, waitingSinceMs, rightUntilMs }: Tenure): number =>
      state === 'writing' || state === 'claiming' || state === 'sampling' ? waitingSinceMs : rightUntilMs;
    if (!this.mayDecide) return Number.POSITIVE_INFINITY;
    return Math.min(this.#behindSinceMs, ...this.#tenures.values().map(sinceMs));
  }

  /**
   * Call this when this node needs an owner for the slot. Slots that nobody has used have no owner, so that clusters
   * without queues neither write claims nor ask for votes.
   */
  request(slot: number): void {
    if (this.#hasQuorum && this.#ports.board.highest(slot) === undefined) this.#requested.add(slot);
  }

  respond(voter: string, response: VoteResponse, nowMs: number): void {
    this.#ports.voter.learn(voter, response);
    this.#lag.report(voter, response.vector, nowMs);
    const request = this.#requests.get(response.requestId);
    if (request === undefined || !this.#options.voters.includes(voter)) return;
    for (const slot of response.agreed) {
      const tenure = request.tenures.get(slot);
      if (tenure === undefined || tenure !== this.#tenures.get(slot)) continue;
      this.#agreed(tenure, voter, request.sentMs, nowMs);
      const isSample = tenure.state === 'sampling' && !request.preliminary.includes(slot);
      if (isSample) noteVector(tenure.samples, voter, response.vector);
    }
  }

  /**
   * Whether `advance` has to be called, although neither claims nor available nodes have changed. In a quiet cluster,
   * this is rarely the case, so ownership adds nothing to the cost of a message.
   */
  isDue(nowMs: number): boolean {
    return this.#isChanging || this.#requested.size > 0 || nowMs >= this.#wakeAtMs;
  }

  /** Continues with what has changed. Returns the effects to carry out, in order. */
  advance(nowMs: number): OwnershipEffect[] {
    this.#ports.voter.review();
    const level = this.#available.filter((voter) => !this.#lag.isBehind(voter));
    const isBehind = this.#hasQuorum && level.length < majorityOf(this.#options.voters.length);
    this.#behindSinceMs = isBehind ? Math.min(this.#behindSinceMs, nowMs) : Number.POSITIVE_INFINITY;
    do {
      for (const tenure of this.#tenures.values()) this.#review(tenure, nowMs);
      this.#claim(nowMs);
      // This node's own vote can lead to the next step immediately.
    } while (this.#ask(nowMs));
    this.#wakeAtMs = this.#nextWakeMs();
    const isActive = [...this.#tenures.values()].every(({ state }) => state === 'active');
    this.#isChanging = !isActive || this.#ports.voter.isRecovering || this.#isBehind;
    const effects = this.#effects;
    this.#effects = [];
    return effects;
  }

  /** The time of the next `advance`, if nothing happens before. */
  get wakeAtMs(): number {
    return this.#wakeAtMs;
  }

  #nextWakeMs(): number {
    let atMs = this.#isAsking ? this.#nextAskMs : Number.POSITIVE_INFINITY;
    for (const { state, majorityMs } of this.#tenures.values()) {
      if (state === 'waiting') atMs = Math.min(atMs, (majorityMs ?? 0) + this.#waitMs);
    }
    for (const slot of this.#wanted()) atMs = Math.min(atMs, this.#claimableMs(slot));
    return atMs;
  }

  /** Slots that this node should claim. */
  #wanted(): number[] {
    if (!this.mayDecide) return [];
    const preferred = this.#isBehind ? [] : this.#preferred;
    const used = preferred.filter((slot) => this.#ports.board.highest(slot) !== undefined);
    return [...used, ...this.#requested].filter((slot) => !this.#tenures.has(slot));
  }

  /** The earliest time of the next claim to a slot. */
  #claimableMs(slot: number): number {
    const { atMs = 0, pauseMs = 0 } = this.#lastClaims.get(slot) ?? {};
    const doublings = Math.min((this.#vainClaims.get(slot) ?? 1) - 1, maxDoublings);
    return Math.max(atMs + pauseMs * 2 ** doublings, this.#yieldedUntilMs.get(slot) ?? 0);
  }

  get #isBehind(): boolean {
    return Number.isFinite(this.#behindSinceMs);
  }

  get #isAsking(): boolean {
    return this.#tenures.size > 0 || this.#ports.voter.isRecovering || this.#isBehind;
  }

  /**
   * How long a claimant waits after a majority has first agreed to its claim, in milliseconds. By then, every agreement
   * that voters gave to an earlier owner has lapsed, even if that owner's clock is slow.
   */
  get #waitMs(): number {
    return this.#options.voteMs * clockTolerance;
  }

  #agreed(tenure: Tenure, voter: string, sentMs: number, nowMs: number): void {
    const { voters, voteMs } = this.#options;
    tenure.agreedMs.set(voter, Math.max(sentMs, tenure.agreedMs.get(voter) ?? 0));
    const newestFirst = [...tenure.agreedMs.values()].sort((a, b) => b - a);
    const majoritySentMs = newestFirst[majorityOf(voters.length) - 1];
    if (majoritySentMs === undefined) return;
    tenure.majorityMs ??= nowMs;
    tenure.rightUntilMs = majoritySentMs + voteMs;
  }

  #review(tenure: Tenure, nowMs: number): void {
    const { claim, state } = tenure;
    const { board } = this.#ports;
    const highest = board.highest(claim.slot);
    if (highest !== undefined && compareClaims(highest, claim) > 0) {
      this.#giveWay(tenure, highest, nowMs);
    } else if (state !== 'active' && board.isHighest(claim) && board.isTied(claim.slot)) {
      // Another node has claimed the slot with the same epoch, and may have delivered under it. Delivery tokens begin
      // with the epoch, which must differ between owners. So drop this claim, and claim again with a higher epoch.
      this.#tenures.delete(claim.slot);
      this.#lastClaims.delete(claim.slot);
    } else if (state === 'writing' && board.isHighest(claim)) {
      tenure.state = 'claiming';
      this.askNow(nowMs);
    } else if (state === 'writing' && nowMs >= tenure.waitingSinceMs + this.#options.voteMs) {
      // The disk has refused the claim, or is slow. The tenure is kept until `#claim` can make the same claim again, so
      // that whichever of the two copies is written first counts.
      if (nowMs >= this.#claimableMs(claim.slot)) this.#tenures.delete(claim.slot);
    } else if (state === 'claiming' && tenure.majorityMs !== undefined) {
      tenure.state = 'waiting';
      this.#review(tenure, nowMs);
    } else if (state === 'waiting') {
      // A claim with epoch 1 need not wait for an earlier owner. If there were an earlier owner, a majority would know
      // that owner's claim, and the two claims would be tied.
      const isFree = claim.epoch === 1 || board.releaseTo(claim) !== undefined;
      if (!isFree && nowMs < (tenure.majorityMs ?? nowMs) + this.#waitMs) return;
      tenure.state = 'sampling';
      tenure.waitingSinceMs = nowMs;
      this.askNow(nowMs);
    } else if (state === 'sampling' && this.mayDecide && this.#hasMajorityOfData(tenure)) {
      tenure.state = 'active';
      this.#vainClaims.delete(claim.slot);
      this.#effects.push({ type: 'start', claim });
    }
  }

  #hasMajorityOfData({ claim, samples }: Tenure): boolean {
    const { applied, voter } = this.#ports;
    const covered = [...samples.values()].filter((vector) => covers(applied, vector)).length;
    return covered + (voter.agreesTo(claim) ? 1 : 0) >= majorityOf(this.#options.voters.length);
  }

  /**
   * Gives up a slot for which another node has a higher claim. If this node still has the right to deliver, it writes a
   * release, so that the other node need not wait for that right to lapse.
   */
  #giveWay(tenure: Tenure, to: Claim, nowMs: number): void {
    const { slot } = tenure.claim;
    const wasActive = tenure.state === 'active' || tenure.state === 'releasing';
    const hasRight = wasActive && nowMs < tenure.rightUntilMs;
    // The release waits until the pending records are confirmed. The records are then on the disks of a majority, from
    // which the next owner fetches them.
    if (hasRight && this.#ports.isConfirming(slot, nowMs)) {
      tenure.state = 'releasing';
      return;
    }
    this.#tenures.delete(slot);
    const { voteMs } = this.#options;
    const hasStalled = nowMs >= Math.max(tenure.rightUntilMs, tenure.waitingSinceMs + voteMs);
    if (hasRight) this.#yieldedUntilMs.set(slot, nowMs + voteMs);
    else if (hasStalled) this.#yieldedUntilMs.set(slot, nowMs + this.#waitMs + voteMs);
    if (wasActive) this.#effects.push({ type: 'stop', slot, releaseTo: hasRight ? to : undefined });
  }

  #claim(nowMs: number): void {
    const { origin, boot, voteMs } = this.#options;
    const { board, random } = this.#ports;
    const claims: Claim[] = [];
    for (const slot of this.#wanted()) {
      if (nowMs < this.#claimableMs(slot)) continue;
      const claim = { slot, epoch: (board.highest(slot)?.epoch ?? 0) + 1, origin, boot };
      // The next claim needs a pause, or nodes that disagree about who is available would take the slot from each other
      // continuously.
      this.#lastClaims.set(slot, { atMs: nowMs, pauseMs: voteMs * (0.5 + random.float()) });
      this.#vainClaims.set(slot, (this.#vainClaims.get(slot) ?? 0) + 1);
      this.#tenures.set(slot, {
        claim,
        waitingSinceMs: nowMs,
        state: 'writing',
        agreedMs: new Map(),
        majorityMs: undefined,
        rightUntilMs: 0,
        samples: new Map(),
      });
      claims.push(claim);
    }
    this.#requested.clear();
    if (claims.length > 0) this.#effects.push({ type: 'claim', claims });
  }

  /** Makes the next `advance` ask the voters. */
  askNow(nowMs: number): void {
    this.#nextAskMs = nowMs;
    this.#pauseMs = firstPauseMs;
  }

  /** Asks for votes if it is time. Returns whether it did. */
  #ask(nowMs: number): boolean {
    if (nowMs < this.#nextAskMs || !this.#isAsking) return false;
    const { name, voters, voteMs } = this.#options;
    const usualMs = voteMs / requestsPerVote;
    const isDeciding = [...this.#tenures.values()].some(({ state }) => state === 'claiming' || state === 'sampling');
    this.#nextAskMs = nowMs + (isDeciding ? Math.min(this.#pauseMs, usualMs) : usualMs);
    this.#pauseMs *= 2;
    for (const [id, { sentMs }] of this.#requests) if (sentMs < nowMs - voteMs) this.#requests.delete(id);
    const tenures = new Map([...this.#tenures].filter(([, { claim }]) => this.#ports.board.isHighest(claim)));
    const requestId = ++this.#requestId;
    const claims = Array.from(tenures.values(), ({ claim }) => claim);
    const preliminary = [...tenures].flatMap(([slot, { state }]) => (isBeforeSampling(state) ? [slot] : []));
    const request = { requestId, claims, preliminary };
    this.#requests.set(requestId, { sentMs: nowMs, tenures, preliminary });
    const { agreed } = this.#ports.voter.respond(request);
    for (const [slot, tenure] of tenures) if (agreed.includes(slot)) this.#agreed(tenure, name, nowMs, nowMs);
    const others = voters.filter((voter) => voter !== name);
    if (others.length > 0) this.#effects.push({ type: 'ask', voters: others, request });
    return true;
  }
}

function isBeforeSampling(state: TenureState): boolean {
  return state === 'writing' || state === 'claiming' || state === 'waiting';
}
