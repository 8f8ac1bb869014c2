import type { Random } from '@grapevine/shared/ports/random.ts';
import type { Address, MemberDigest } from '../../../network/wire/messages.ts';
import { areCompatible } from '../../../network/wire/version.ts';
import type { MembershipNotice } from '../events.ts';
import { Dissemination } from './dissemination.ts';
import { LocalHealth } from './local-health.ts';
import { forgottenRecord, isForgotten, isGone, isLaterStart, isSameStart, supersedes } from './member-record.ts';

export interface MembershipOptions {
  /** Time between rounds, in milliseconds. */
  readonly intervalMs: number;
  /** A member that responds to no request for this time is suspect, in milliseconds. */
  readonly suspectAfterMs: number;
  /**
   * A suspect member that neither responds nor refutes the suspicion for this time is dead, in milliseconds. Longer in
   * large clusters.
   */
  readonly deadAfterMs: number;
  /**
   * Members are forgotten after they have been dead or have left for this time, in milliseconds. If an operator tells
   * the cluster to forget a member earlier, its record is only hidden until then.
   */
  readonly forgetAfterMs: number;
}

/**
 * Maximum number of other members in memory. Additional members are ignored, so that a peer with the key cannot exhaust
 * the memory.
 */
export const maxMembers = 4_096;
/** Incarnations are 32 bits on the wire. */
const maxIncarnation = 2 ** 32 - 1;
/**
 * This node never raises its boot epoch to outbid an epoch this high. As a time, the value lies in the year 6429, so
 * such an epoch is forged. The limit leaves space for later epochs within the 48 bits of the field.
 */
const maxBootEpoch = 2 ** 47;
/**
 * Maximum number of times that a node raises its boot epoch above the epoch of another origin with the same name. Once
 * is enough against one earlier process whose clock was ahead; more are needed if records of several such processes
 * appear. A rival that is alive and started later raises its boot epoch in turn, and so has the last word.
 */
const maxBids = 3;
/**
 * Minimum number of unanswered requests before a member is suspect. One or two lost datagrams must not be enough, even
 * if requests are rare.
 */
const minUnanswered = 3;
/** Time after the last message for which a second process with a member's name is treated as alive, in milliseconds. */
const rivalMemoryMs = 60_000;

interface TrackedMember {
  digest: MemberDigest;
  /** The time of the first request since the last message of the member. */
  unansweredSinceMs: number | undefined;
  /** Number of requests since then. */
  unanswered: number;
  /**
   * Number of requests since the member's last response. The member's other messages and the reports of other nodes do
   * not reset this count.
   */
  sinceResponse: number;
  /** The time at which this node first saw the member in its current state. */
  stateSinceMs: number;
  /** The member's previous address. An older process that does not know its successor may still be there. */
  former: Address | undefined;
}

/** Another process with a member's name. The member started later. */
interface Rival {
  readonly origin: string;
  /**
   * The heartbeat in its first message. Only a process whose heartbeat increases is alive; a single value may come from
   * a delayed datagram.
   */
  readonly firstHeartbeat: number;
  isAlive: boolean;
  heardMs: number;
}

/** An address at which a lost member may respond. */
export type LostMember = Pick<MemberDigest, 'udp' | 'versions'>;

/**
 * The members of the cluster, after SWIM (Das, Gupta, Motivala, 2002). Every pull also checks whether the peer
 * responds. Suspicions, deaths and refutations are small records that travel with the gossip. `supersedes` (rules M1 to
 * M5) decides which of two records about one member is newer.
 *
 * M6: If two processes have the same name or origin, the process that started later is the member. The other process
 * learns this from a record that it cannot have created. It is then superseded and must not write any more. If only the
 * name is the same, the other record may be from an earlier process on a lost disk whose clock was ahead. So the node
 * first claims a later start.
 */
export class Membership {
  readonly counts = { suspected: 0, refuted: 0, forgotten: 0 };
  readonly health = new LocalHealth();
  readonly #options: MembershipOptions;
  readonly #random: Random;
  readonly #members = new Map<string, TrackedMember>();
  readonly #byOrigin = new Map<string, TrackedMember>();
  readonly #dissemination = new Dissemination();
  /** At most one rival for each member's name. */
  readonly #rivals = new Map<string, Rival>();
  #self: MemberDigest;
  #superseded: MemberDigest | undefined;
  #bids = 0;

  constructor(self: MemberDigest, options: MembershipOptions, random: Random) {
    this.#self = self;
    this.#options = options;
    this.#random = random;
  }

  get self(): MemberDigest {
    return this.#self;
  }

  /** The record of a later process with this node's name or origin, if there is one. */
  get superseded(): MemberDigest | undefined {
    return this.#superseded;
  }

  /** Whether every member is alive at its only address and has responded, and no record has changed recently. */
  get isSteady(): boolean {
    const isWell = ({ digest, unansweredSinceMs, former }: TrackedMember): boolean =>
      digest.state === 'alive' && unansweredSinceMs === undefined && former === undefined;
    return !this.#dissemination.hasNews && this.#members.values().every(isWell);
  }

  /** Returns the records of all members, this node's first. */
  records(): readonly MemberDigest[] {
    return this.known().filter((digest) => !isForgotten(digest));
  }

  /** Returns `records` and `forgotten`. */
  known(): readonly MemberDigest[] {
    return [this.#self, ...[...this.#members.values()].map((member) => member.digest)];
  }

  /**
   * Returns the last records of members that an operator told the cluster to forget. They are kept to tell other nodes,
   * and because a member that was only cut off may still have messages that sort before newer messages.
   */
  forgotten(): readonly MemberDigest[] {
    return this.known().filter(isForgotten);
  }

  /**
   * Returns one record per origin, this node's first. Includes forgotten members, so that other nodes learn of them.
   */
  recordsByOrigin(): readonly MemberDigest[] {
    return [this.#self, ...[...this.#byOrigin.values()].map((member) => member.digest)];
  }

  /** Returns the record of the member that writes to `origin`, if it is known and not forgotten. */
  byOrigin(origin: string): MemberDigest | undefined {
    const digest = this.#byOrigin.get(origin)?.digest;
    return digest === undefined || isForgotten(digest) ? undefined : digest;
  }

  /**
   * Returns the record of a node that has sent a message, even if it is a forgotten member. Forgotten members get
   * responses too, from which they learn that they were forgotten and have to refute that.
   */
  sender(origin: string): MemberDigest | undefined {
    return this.#byOrigin.get(origin)?.digest;
  }

  /** Returns the origin of another live process with this name, if one was seen recently. */
  rivalOf(name: string): string | undefined {
    const rival = this.#rivals.get(name);
    return rival?.isAlive === true ? rival.origin : undefined;
  }

  /** Returns members that are alive or suspect and support a common protocol version. */
  reachable(): MemberDigest[] {
    const out: MemberDigest[] = [];
    for (const { digest } of this.#members.values()) if (!isGone(digest) && this.understands(digest)) out.push(digest);
    return out;
  }

  /** Whether the member supports a protocol version that this node supports. */
  understands({ versions }: MemberDigest): boolean {
    return areCompatible(this.#self.versions, versions);
  }

  /**
   * Returns live members that have not responded to the last request. They are contacted again until they respond or
   * become suspect.
   */
  unresponsive(): MemberDigest[] {
    const out: MemberDigest[] = [];
    for (const { digest, unansweredSinceMs } of this.#members.values()) {
      if (unansweredSinceMs !== undefined && digest.state === 'alive') out.push(digest);
    }
    return out;
  }

  /**
   * Returns a random member that is dead or has left, or the previous address of a member that has moved. Requests to
   * such addresses reunite the halves of a healed partition, and tell an old process about its successor. Members that
   * left are included: if all members that a node knows restart at once, they may have no seed that leads back to that
   * node.
   */
  someLost(): LostMember | undefined {
    const lost: LostMember[] = [];
    for (const { digest, former } of this.#members.values()) {
      if (isGone(digest)) lost.push(digest);
      if (former !== undefined) lost.push({ udp: former, versions: digest.versions });
    }
    return lost[this.#random.below(Math.max(1, lost.length))];
  }

  /** Raises this node's heartbeat after a round, and sets whether it is far behind. */
  beat(catchingUp: boolean): void {
    this.#self = { ...this.#self, heartbeat: this.#self.heartbeat + 1, catchingUp };
  }

  /** Marks this node as `left`. Peers stop contacting it and do not consider it dead. */
  leave(): void {
    this.#self = { ...this.#self, state: 'left', heartbeat: this.#self.heartbeat + 1 };
  }

  /** Records a request to the member at `origin`. Its timeout counts from `sinceMs`. */
  contacted(origin: string, sinceMs: number): void {
    const member = this.#byOrigin.get(origin);
    if (member === undefined) return;
    member.unansweredSinceMs ??= sinceMs;
    member.unanswered++;
    member.sinceResponse++;
  }

  /** Records a response of the member at `origin` to a pull. */
  responded(origin: string): void {
    const member = this.#byOrigin.get(origin);
    if (member !== undefined) member.sinceResponse = 0;
  }

  /**
   * Whether this node can pull from the member at `origin`. If only the link between the two is broken, the reports of
   * other nodes keep the member alive. So this is also false after as many unanswered rounds as a member takes to die.
   */
  canPullFrom(origin: string): boolean {
    const member = this.#byOrigin.get(origin);
    if (member === undefined || isGone(member.digest) || !this.understands(member.digest)) return false;
    const { intervalMs, suspectAfterMs } = this.#options;
    return member.sinceResponse <= Math.max(minUnanswered, (suspectAfterMs + this.#deadAfterMs()) / intervalMs);
  }

  /** Records an authenticated datagram from the member at `origin`. */
  heardFrom(origin: string): void {
    const member = this.#byOrigin.get(origin);
    if (member !== undefined) clearUnanswered(member);
  }

  /** Marks silent members as suspect and overdue suspects as dead. Forgets members that have been gone for long. */
  sweep(nowMs: number): readonly MembershipNotice[] {
    const notices: MembershipNotice[] = [];
    const deadAfterMs = this.#deadAfterMs();
    for (const member of this.#members.values()) {
      // The origin is free again if a later record with it has been forgotten or replaced.
      this.#claimOrigin(member);
      const inStateMs = nowMs - member.stateSinceMs;
      if (this.#isSilent(member, nowMs)) this.#replace(member, { ...member.digest, state: 'suspect' }, nowMs, notices);
      else if (member.digest.state === 'suspect' && inStateMs > deadAfterMs)
        this.#replace(member, { ...member.digest, state: 'dead' }, nowMs, notices);
      else if (inStateMs > this.#options.forgetAfterMs) {
        if (isGone(member.digest)) this.#forget(member);
        else member.former = undefined;
      }
    }
    for (const [name, { heardMs }] of this.#rivals) if (nowMs - heardMs > rivalMemoryMs) this.#rivals.delete(name);
    return notices;
  }

  /** Resets all timeouts after this process was suspended, because members could not reach it in that time. */
  forgive(nowMs: number): void {
    for (const member of this.#members.values()) {
      clearUnanswered(member);
      if (member.digest.state === 'suspect') member.stateSinceMs = nowMs;
    }
  }

  /**
   * Forgets a member that is dead or has left, and makes the other nodes forget it. The member comes back if it starts
   * again, or if it is still running and learns that it was forgotten. Does nothing if there is no such member.
   */
  forget(name: string, nowMs: number): readonly MembershipNotice[] {
    const notices: MembershipNotice[] = [];
    const member = this.#members.get(name);
    if (member === undefined || !isGone(member.digest) || isForgotten(member.digest)) return notices;
    this.#replace(member, forgottenRecord(member.digest), nowMs, notices);
    return notices;
  }

  /** Merges records that `sender` sent, by the rules M1 to M6. */
  merge(digests: readonly MemberDigest[], sender: string, nowMs: number): readonly MembershipNotice[] {
    const notices: MembershipNotice[] = [];
    for (const digest of digests) {
      const isOurs = digest.name === this.#self.name || digest.origin === this.#self.origin;
      const kept = isOurs ? this.#mergeSelf(digest, notices) : this.#mergeOne(digest, sender, nowMs, notices);
      const isRival = digest.origin === sender && digest.origin !== kept?.origin && digest.name === kept?.name;
      if (isRival) this.#noteRival(digest, kept.origin, nowMs, notices);
    }
    return notices;
  }

  /**
   * Returns this node's record, the records that changed recently, and some of the other records in turn. See
   * `Dissemination`.
   */
  digest(limit: number, maxBytes: number, pairBytes = maxBytes): MemberDigest[] {
    return this.#dissemination.digest(this.#self, limit, maxBytes, pairBytes);
  }

  /**
   * Processes a record with this node's name or origin. It may be this node's own record, a wrong claim about this
   * node, or the record of another process. Returns this node's record.
   */
  #mergeSelf(claim: MemberDigest, notices: MembershipNotice[]): MemberDigest {
    const self = this.#self;
    if (isLaterStart(claim, self)) {
      if (claim.origin !== self.origin && this.#bids < maxBids && claim.bootEpoch < maxBootEpoch) {
        this.#bids++;
        this.#self = { ...self, bootEpoch: claim.bootEpoch + 1 };
        notices.push({ kind: 'outbid', claim, bootEpoch: this.#self.bootEpoch });
        return this.#self;
      }
      if (this.#superseded === undefined) notices.push({ kind: 'superseded', by: claim });
      this.#superseded ??= claim;
    } else if (isSameStart(claim, self) && this.#mustRefute(claim)) {
      this.#self = { ...self, incarnation: claim.incarnation + 1 };
      this.health.accused();
      this.counts.refuted++;
    }
    return this.#self;
  }

  #mustRefute(claim: MemberDigest): boolean {
    const self = this.#self;
    if (this.#superseded !== undefined || self.state === 'left') return false;
    const isWrong = claim.state !== 'alive' || supersedes(claim, self);
    // The highest incarnation cannot be raised. Only a forged record can contain it.
    return isWrong && claim.incarnation >= self.incarnation && claim.incarnation < maxIncarnation;
  }

  /** Returns the record that is now stored. */
  #mergeOne(
    digest: MemberDigest,
    sender: string,
    nowMs: number,
    notices: MembershipNotice[],
  ): MemberDigest | undefined {
    const member = this.#members.get(digest.name);
    if (member === undefined) {
      // Members that are gone are not added. Otherwise nodes would reintroduce forgotten members to each other forever.
      if (!isGone(digest)) this.#add(digest, nowMs, notices);
    } else if (supersedes(digest, member.digest)) {
      if (digest.state === 'alive' && member.unansweredSinceMs !== undefined) restartUnanswered(member, nowMs);
      this.#replace(member, digest, nowMs, notices);
    } else if (digest.origin === sender && isForgotten(member.digest)) {
      // The forgotten member is still running. The next message includes its record, so that it can refute being
      // forgotten.
      this.#dissemination.announce(member, 1);
    }
    return member?.digest;
  }

  #noteRival(digest: MemberDigest, member: string, nowMs: number, notices: MembershipNotice[]): void {
    const { name, origin, heartbeat } = digest;
    const rival = this.#rivals.get(name);
    if (rival?.origin !== origin) {
      this.#rivals.set(name, { origin, firstHeartbeat: heartbeat, isAlive: false, heardMs: nowMs });
      return;
    }
    rival.heardMs = nowMs;
    if (rival.isAlive || heartbeat <= rival.firstHeartbeat) return;
    rival.isAlive = true;
    notices.push({ kind: 'name-conflict', name, member, rival: origin });
  }

  #add(digest: MemberDigest, nowMs: number, notices: MembershipNotice[]): void {
    if (this.#members.size >= maxMembers && !this.#evictLongestGone()) return;
    const member: TrackedMember = {
      digest,
      unansweredSinceMs: undefined,
      unanswered: 0,
      sinceResponse: 0,
      stateSinceMs: nowMs,
      former: undefined,
    };
    this.#members.set(digest.name, member);
    this.#dissemination.add(member, this.#newsRounds());
    this.#claimOrigin(member);
    notices.push({ kind: 'state', name: digest.name, state: digest.state });
  }

  #replace(member: TrackedMember, digest: MemberDigest, nowMs: number, notices: MembershipNotice[]): void {
    const before = member.digest;
    if (digest.state !== before.state || digest.incarnation !== before.incarnation || !isSameStart(digest, before)) {
      this.#dissemination.announce(member, this.#newsRounds());
    }
    if (isForgotten(digest) && !isForgotten(before)) {
      member.stateSinceMs = nowMs;
      this.counts.forgotten++;
      this.#dissemination.announce(member, this.#newsRounds());
      notices.push({ kind: 'forgotten', name: digest.name });
    } else if (digest.state !== before.state) {
      member.stateSinceMs = nowMs;
      if (digest.state === 'suspect') this.counts.suspected++;
      notices.push({ kind: 'state', name: digest.name, state: digest.state });
    }
    if (digest.udp.host !== before.udp.host || digest.udp.port !== before.udp.port) {
      member.former = before.udp;
      member.stateSinceMs = nowMs;
    }
    member.digest = digest;
    if (isSameStart(digest, before)) return;
    this.#releaseOrigin(member, before.origin);
    this.#claimOrigin(member);
  }

  /** If two names have the same origin, the later start counts. A renamed node leaves a record with its old name. */
  #claimOrigin(member: TrackedMember): void {
    const holder = this.#byOrigin.get(member.digest.origin);
    if (holder === undefined || isLaterStart(member.digest, holder.digest)) {
      this.#byOrigin.set(member.digest.origin, member);
    }
  }

  #releaseOrigin(member: TrackedMember, origin: string): void {
    if (this.#byOrigin.get(origin) === member) this.#byOrigin.delete(origin);
  }

  #forget(member: TrackedMember): void {
    this.#members.delete(member.digest.name);
    this.#dissemination.remove(member);
    this.#releaseOrigin(member, member.digest.origin);
    if (!isForgotten(member.digest)) this.counts.forgotten++;
  }

  /** Forgets the member that has been gone for longest. Returns false if there is none. */
  #evictLongestGone(): boolean {
    const gone = [...this.#members.values()].filter(({ digest }) => isGone(digest));
    const [longest] = gone.sort((a, b) => a.stateSinceMs - b.stateSinceMs);
    if (longest !== undefined) this.#forget(longest);
    return longest !== undefined;
  }

  #isSilent(member: TrackedMember, nowMs: number): boolean {
    const { digest, unansweredSinceMs, unanswered } = member;
    if (digest.state !== 'alive') return false;
    // Requests and responses are counted by origin, so they say nothing about the old name of a renamed node.
    if (this.#byOrigin.get(digest.origin) !== member) return true;
    if (unansweredSinceMs === undefined || unanswered < minUnanswered) return false;
    return nowMs - unansweredSinceMs > this.#options.suspectAfterMs * this.health.multiplier;
  }

  /**
   * The suspicion must have time to reach the member, and the refutation to return, before the member is declared dead.
   */
  #deadAfterMs(): number {
    return Math.max(this.#options.deadAfterMs, 2 * this.#newsRounds() * this.#options.intervalMs);
  }

  /**
   * Number of rounds in which news of a member comes first: 3·log2(n). After that, the news has almost certainly
   * reached every node.
   */
  #newsRounds(): number {
    return 3 * Math.ceil(Math.log2(this.#members.size + 2));
  }
}

function clearUnanswered(member: TrackedMember): void {
  member.unansweredSinceMs = undefined;
  member.unanswered = 0;
}

/** Restarts the timeout of a member that other nodes report as alive, but that has not responded to this node. */
function restartUnanswered(member: TrackedMember, nowMs: number): void {
  member.unansweredSinceMs = nowMs;
  member.unanswered = 0;
}
