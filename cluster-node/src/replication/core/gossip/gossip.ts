import { isClosing } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { maxPayload, nudgeBytes, originSizeBytes, pushBytes } from '../../../network/wire/limits.ts';
import {
  type Address,
  everyOrigin,
  type MemberDigest,
  type NodeMessage,
  type Nudge,
  type OriginSize,
  type PullRequest,
  type PullResponse,
  type Push,
} from '../../../network/wire/messages.ts';
import type { CheckedSegment } from '../../../store/log-store.ts';
import { AmnesiaGuard } from '../commits/amnesia-guard.ts';
import type { MembershipNotice } from '../events.ts';
import { MemberComparison } from '../members/member-comparison.ts';
import { Membership, type MembershipOptions } from '../members/membership.ts';
import { SeedContacts } from '../members/seed-contacts.ts';
import { Lag } from './lag.ts';
import { MessageSender, type MessageSenderOptions, type MessageSenderPorts, type Recipient } from './message-sender.ts';
import { acknowledgesByNudge, NudgeFanout, nudgesAll } from './nudge-fanout.ts';
import { NudgeQueue } from './nudge-queue.ts';
import { PeerKnowledge } from './peer-knowledge.ts';
import { type PullEnd, Puller, type ReceivedSegments } from './puller.ts';
import { Pusher } from './pusher.ts';
import { Rounds } from './rounds.ts';
import { StableClocks } from './stable-clocks.ts';
import { Standstill } from './standstill.ts';

export interface GossipOptions extends MembershipOptions, MessageSenderOptions {
  /** This node's own record. Its boot epoch must exceed the boot epochs of earlier starts under this name. */
  readonly self: MemberDigest;
  /** Whether peers are expected although there are no seeds yet. This node then waits for them before it writes. */
  readonly expectsPeers: boolean;
  /** Peers contacted in each round. */
  readonly fanout: number;
  /** Whether this node's nudges may include its new segments. This node accepts the pushes of peers either way. */
  readonly pushes: boolean;
}

/** Maximum number of seeds contacted in the first round: enough for most lists, and a limit for very long lists. */
const seedsAtStart = 8;
/** Number of rounds between requests to a lost member. These requests reunite the halves of a healed partition. */
const roundsPerLostMember = 5;
/**
 * Maximum number of unresponsive members that are contacted again in one round. If more do not respond, this node
 * itself is probably cut off.
 */
const unresponsivePerRound = 8;
/**
 * A node normally pulls only while it writes no segments of peers, but pushed segments can keep the disk busy all the
 * time. After this many milliseconds, the node pulls anyway, and may then receive again the segments that it is
 * writing.
 */
const longestWritingMs = 500;
/**
 * Longest wait of an acknowledgement that no publish waits for, in milliseconds, to share a datagram with later
 * acknowledgements. The origin pushes to peers that acknowledge within 250 ms.
 */
const acknowledgeWithinMs = 50;
/** Minimum number of messages in which a stopping node says that it leaves, in case datagrams are lost. */
const goodbyes = 8;

/** The parts of the replica that gossip uses. */
export interface GossipPorts extends MessageSenderPorts {
  readonly random: Random;
  readonly notify: (notice: MembershipNotice) => void;
  /** Whether segments from peers are being written to the disk. A request would ask for them again. */
  readonly writing: () => boolean;
  /** Whether pulled segments could not be used, because they arrive in a stream or the disk cannot take them. */
  readonly refusing: (nowMs: number) => boolean;
  /** Whether this log can be pulled although a stream is open, because the stream brings other logs. */
  readonly isBesideStream: (origin: string) => boolean;
  /** Returns the slots whose owner is the node with this origin, for `Nudge.recognizedSlots`. */
  readonly recognizedSlots: (origin: string) => bigint;
  /** Whether a stream of missing segments is open. */
  readonly isStreaming: () => boolean;
  /** Whether this node is too slow as a voter. */
  readonly isSlow: () => boolean;
  readonly hasDiskTrouble: () => boolean;
  /** Reports that a peer has as many entries as this node, but different entries. */
  readonly contradicted: (peer: string) => void;
  /**
   * Starts a stream from a peer that has logs up to `sizes`. Returns false if that is not worthwhile or not possible
   * now.
   */
  readonly catchUp: (peer: MemberDigest, sizes: ReadonlyMap<string, number>, nowMs: number) => boolean;
}

/** Clock values up to which topic order is final: no message that sorts earlier can still arrive. */
export interface SettledOrder {
  readonly byAll: bigint;
  /**
   * Like `byAll`, but only for messages of members that respond and are not far behind. Waiting for the other members
   * would take too long.
   */
  readonly byPrompt: bigint;
}

/** A value above every clock value, because clock values have 64 bits. */
const endOfTime = 2n ** 64n;

/**
 * Pull gossip: chooses peers, and sends requests, responses and nudges. A nudge can include the segments that it is
 * about.
 */
export class Gossip {
  readonly membership: Membership;
  readonly knowledge: PeerKnowledge;
  readonly stableClocks: StableClocks;
  readonly #options: GossipOptions;
  readonly #ports: GossipPorts;
  readonly #messageSender: MessageSender;
  readonly #puller: Puller;
  readonly #nudges = new NudgeQueue();
  readonly #nudgeFanout: NudgeFanout;
  readonly #pusher = new Pusher();
  readonly #rounds: Rounds;
  readonly #lag = new Lag();
  readonly #standstill: Standstill;
  readonly #guard: AmnesiaGuard;
  readonly #comparison: MemberComparison;
  readonly #seedContacts = new SeedContacts();
  /** Seeds that had not responded when they were last checked. */
  #missingSeeds: readonly Address[];
  /** Until this time, a seed that has not responded is treated as a member that is cut off. */
  #seedsCountUntilMs = Number.POSITIVE_INFINITY;
  /** The logs of which the peer of the current pull had more at the time of the request, with its sizes. */
  #expected: ReadonlyMap<string, number> = noEntries;
  /** The peer whose last response was limited by the budget. */
  #unfinished: string | undefined;
  /**
   * For each origin that pushes, the size of its log in its last push, and whether a publish there waits for this
   * node's acknowledgement.
   */
  readonly #pushed = new Map<string, { readonly size: number; readonly isAwaited: boolean }>();
  /** The last time when a pull was possible or in progress. */
  #couldPullMs = Number.NEGATIVE_INFINITY;

  constructor(options: GossipOptions, ports: GossipPorts) {
    this.#options = options;
    this.#ports = ports;
    this.membership = new Membership(options.self, options, ports.random);
    this.#missingSeeds = options.seeds;
    this.#messageSender = new MessageSender(options, ports, this.membership);
    this.#comparison = new MemberComparison(this.membership, options.maxDatagramBytes);
    this.knowledge = new PeerKnowledge(options.self.origin);
    this.stableClocks = new StableClocks(options.self.origin, ports.flushed);
    this.#puller = new Puller(ports.tips, ports.random);
    this.#nudgeFanout = new NudgeFanout(options.fanout);
    this.#rounds = new Rounds(options);
    this.#standstill = new Standstill(options.self.origin, {
      size: (origin) => ports.flushed.size(origin),
      heldBy: (peer) => this.knowledge.heldBy(peer),
      hasDiskTrouble: ports.hasDiskTrouble,
    });
    this.#guard = new AmnesiaGuard(options.expectsPeers || options.seeds.length > 0);
  }

  /** Replaces the seeds after the registry has changed. */
  applySeeds(seeds: readonly Address[]): void {
    this.#messageSender.seeds = seeds;
    this.#seedContacts.keep(seeds);
    this.#missingSeeds = seeds;
  }

  /** The latest time for the next call of `advance`. */
  get wakeAtMs(): number {
    return Math.min(this.#rounds.dueMs, this.#puller.deadlineMs, this.#nudges.deadlineMs, this.#guard.deadlineMs);
  }

  /** Starts rounds, ends and starts pulls, and sends nudges that are due. */
  advance(nowMs: number): void {
    if (nowMs >= this.#rounds.dueMs) this.#doRound(nowMs);
    this.#notePullEnd(this.#puller.finish(nowMs));
    this.#pullBesideStream(nowMs);
    this.#pullNext(nowMs);
    this.#sendNudges(nowMs);
    if (this.#guard.isDue(nowMs)) this.#reviewGuard(nowMs);
  }

  /** Processes a request that this node has sent to itself. A seed can be another name of its own address. */
  receiveOwn(requestId: number): void {
    this.#seedContacts.returned(requestId);
  }

  /** Processes a message of `sender`. Returns the segments that it contains. */
  receive(sender: string, received: NodeMessage, nowMs: number): ReceivedSegments {
    if (received.type === 'pull-response') {
      this.#seedContacts.responded(sender, received.requestId);
      this.membership.responded(sender);
    }
    if ('members' in received) this.#notify(this.membership.merge(received.members, sender, nowMs), nowMs);
    if ('root' in received && !equalBytes(received.root, this.#ports.flushed.root())) this.#rounds.noteChange(nowMs);
    this.membership.heardFrom(sender);
    const peer = this.membership.sender(sender);
    // Replies go only to the address in the sender's member record. Without that record, no address can be trusted.
    if (peer === undefined || !this.#messageSender.maySendTo(peer.udp)) return nothing;
    if (received.type === 'members-request' || received.type === 'members-response') {
      this.#messageSender.send(peer, this.#comparison.receive(received, sender));
      return nothing;
    }
    if (received.type === 'pull-request' && !received.vector.every((one) => this.#isClear(one))) {
      this.#messageSender.respondToNamed(peer, received);
      // After a partition, each side may have closed the other's logs. Neither side could then tell which entries the
      // other side is missing.
      const hasClosing = this.#ports.log.closedLogs.newest !== undefined;
      if (hasClosing) this.#messageSender.requestInFull(peer, this.#puller.newsRequestId());
      return nothing;
    }
    let message = received;
    if (received.type === 'pull-request') {
      const needed = [sender, this.membership.self.origin, ...this.knowledge.followed];
      const { theirs, ours, messages } = this.#ports.flushed.compareWith(received.vector, needed);
      message = { ...received, vector: theirs };
      this.#messageSender.respond(peer, message, ours);
      if (contradicts(message, ours, this.#ports.flushed.root())) this.#ports.contradicted(sender);
      if (isWhole(received)) this.knowledge.noteTotal(sender, peer.bootEpoch, messages);
    }
    const sizes = 'heads' in message ? message.heads : message.vector;
    this.knowledge.note(sender, peer.bootEpoch, sizes, this.#ports.flushed.vector);
    if ('vector' in message) this.#standstill.note(sender, sizes, nowMs);
    if ('recognizedSlots' in message) {
      this.knowledge.noteEndorsement(sender, peer.bootEpoch, sizes, message.recognizedSlots);
    }
    const ownSize = sizeOfOwnLog(message, sender);
    if (ownSize !== undefined) this.stableClocks.note(sender, peer.bootEpoch, ownSize, sizes);
    this.#guard.claim(sizes.find(({ origin }) => origin === this.membership.self.origin)?.size ?? 0);
    if (message.type === 'push') {
      this.#pushed.set(sender, { size: ownSize ?? 0, isAwaited: message.isAwaited });
      return this.#puller.receivePush(message, sender);
    }
    if (message.type !== 'pull-response') return nothing;
    this.#noteOwnLog(message, sender);
    return this.#puller.receive(message, sender, nowMs);
  }

  /**
   * Nudges peers after `segments` have been flushed: peers that may be missing these segments, and the members that
   * wrote the segments, which count how many nodes have their entries. `isAwaited` tells whether a publish waits until
   * other nodes have the segments of this node's own log.
   */
  grew(segments: readonly CheckedSegment[], isAwaited: boolean, nowMs: number): void {
    this.#rounds.noteChange(nowMs);
    const self = this.membership.self.origin;
    const origins = new Set<string>();
    for (const { segment } of segments) {
      origins.add(segment.origin);
      if (segment.origin === self) this.#pusher.flushed(segment, isAwaited, nowMs);
    }
    const reachable = this.membership.reachable();
    // An origin pushes to all peers. If a push is lost and no publish waits for that push, the next push or round makes
    // up for the loss.
    const isUrgent = [...origins].some((origin) => !this.#canWait(origin));
    const count = isUrgent ? this.#nudgeFanout.peerCount(reachable.length, origins.has(self), nowMs) : 0;
    const audience = count < reachable.length ? this.#sample(reachable, count) : reachable;
    for (const { origin } of audience) this.#nudges.add(origin, origins, nowMs);
    for (const origin of origins) {
      this.knowledge.reached(origin, this.#ports.flushed.size(origin));
      this.stableClocks.reached(origin);
      const owner = this.membership.byOrigin(origin);
      if (owner === undefined || !acknowledgesByNudge(reachable.length)) continue;
      this.#nudges.add(origin, [origin, self], this.#canWait(origin) ? nowMs + acknowledgeWithinMs : nowMs);
    }
  }

  get awaitedSize(): number {
    return this.#pusher.awaitedSize;
  }

  /**
   * Whether this node can interpret an entry of a vector: the entry names one log, or a closing that this node knows.
   */
  #isClear(entry: OriginSize): boolean {
    return !isClosing(entry.origin) || this.#ports.log.closedLogs.knows(entry);
  }

  /** Whether this node has received the newest entries of `origin` in a push for which no publish waits. */
  #canWait(origin: string): boolean {
    const pushed = this.#pushed.get(origin);
    return pushed !== undefined && !pushed.isAwaited && pushed.size >= this.#ports.flushed.size(origin);
  }

  /** Returns the clock values up to which this node has every message of the members that it knows. */
  settledOrder(): SettledOrder {
    const [, ...others] = this.membership.recordsByOrigin();
    const order = { byAll: endOfTime, byPrompt: endOfTime };
    for (const { origin, state, catchingUp } of others) {
      const hlc = this.stableClocks.of(origin);
      if (hlc < order.byAll) order.byAll = hlc;
      if (state === 'alive' && !catchingUp && hlc < order.byPrompt) order.byPrompt = hlc;
    }
    // A seed that has not responded may be a node with earlier messages, so no order is final while a seed is missing.
    // If this node has other members, a seed stops counting after `forgetAfterMs`, like a dead member.
    const seedsCount = others.length === 0 || this.#rounds.dueMs < this.#seedsCountUntilMs;
    // This method is called for many publishes, so it checks the seeds again only if some were missing. The next round
    // notices seeds whose members have disappeared.
    if (seedsCount && this.#missingSeeds.length > 0) {
      this.#reviewSeeds();
      if (this.#missingSeeds.length > 0) order.byAll = 0n;
    }
    // When a node is gone permanently or has lost its disk, the rest of its log can only come from other members.
    const isAbandoned = (origin: string): boolean => this.membership.byOrigin(origin) === undefined;
    const isMissingSome = this.knowledge.aheadPeers().some((peer) => {
      return this.knowledge.aheadSizes(peer).keys().some(isAbandoned);
    });
    return isMissingSome ? { byAll: 0n, byPrompt: 0n } : order;
  }

  /** Whether this node knows that its own log is complete and that no other process writes to it. */
  get mayWrite(): boolean {
    return this.#guard.isOpen && this.membership.superseded === undefined;
  }

  /** Whether this node has been able to write before. Later interruptions are short. */
  get hasJoined(): boolean {
    return this.#guard.hasOpened;
  }

  /** Forgets a member that is gone, and tells the other members. */
  forget(name: string, nowMs: number): void {
    this.#notify(this.membership.forget(name, nowMs), nowMs);
  }

  /** Drops pulls that depend on segments that did not reach the disk. */
  reset(): void {
    this.#puller.reset();
  }

  /**
   * Tells some peers that this node leaves. Each peer gets enough repetitions of the message to reach a total of
   * `goodbyes`.
   */
  leave(): void {
    this.membership.leave();
    const peers = this.#sample(this.membership.reachable(), goodbyes);
    for (let sent = 0; sent < goodbyes; sent += Math.max(1, peers.length)) {
      for (const peer of peers) this.#requestNews(peer);
    }
  }

  #reviewGuard(nowMs: number): void {
    const reachable = this.membership.reachable().map(({ origin }) => origin);
    this.#guard.review(this.#ports.flushed.size(this.membership.self.origin), reachable, nowMs);
    for (const origin of this.#guard.due(reachable, nowMs)) this.#requestOwnLog(origin, nowMs);
  }

  #requestOwnLog(peer: string, nowMs: number): void {
    const member = this.membership.byOrigin(peer);
    if (member === undefined) return;
    const requestId = this.#guard.unanswered(peer) ?? this.#puller.newsRequestId();
    this.#guard.requested(peer, requestId, nowMs);
    const parameters = { requestId, budget: 0, partials: [], members: this.#messageSender.members() };
    this.#messageSender.requestLog(member, parameters, this.membership.self.origin);
  }

  /**
   * Tells the `AmnesiaGuard` how much of this node's log a peer has. A response names only logs of which the peer has
   * more than this node, so a log that is absent is treated as having size 0.
   */
  #noteOwnLog({ requestId, index, vector }: PullResponse, sender: string): void {
    if (index !== 0) return;
    const own = this.membership.self.origin;
    const size = vector.find(({ origin }) => origin === own)?.size ?? 0;
    this.#guard.responded(sender, requestId, size);
  }

  #doRound(nowMs: number): void {
    const { intervalMs, suspectAfterMs, fanout } = this.#options;
    const round = ++this.#messageSender.round;
    if (round === 1) this.#seedsCountUntilMs = nowMs + this.#options.forgetAfterMs;
    if (!this.#mayRest()) this.#rounds.noteChange(nowMs);
    const { isCalm } = this.#rounds;
    const { lateMs, restedMs } = this.#rounds.begin(nowMs, this.#ports.random.float());
    this.membership.health.round(lateMs, intervalMs);
    if (lateMs > suspectAfterMs / 2) this.membership.forgive(nowMs);
    if (restedMs + lateMs > suspectAfterMs) this.#wakeUp();
    const standsStill = this.#standstill.review(this.membership.reachable(), nowMs);
    const hasPeers = this.membership.reachable().length > 0;
    const isFarBehind = this.#lag.review({ isStreaming: this.#ports.isStreaming(), hasPeers }, nowMs);
    this.membership.beat(standsStill || isFarBehind || this.#ports.isSlow());
    this.#notify(this.membership.sweep(nowMs), nowMs);
    this.#forgetNonMembers();
    const reachable = this.membership.reachable();
    // Where the origin pushes to everyone, a request for data would often cross a push of the same segments.
    const asksForData = !nudgesAll(reachable.length);
    // A calm node *rests*: it leaves out some rounds (see `Rounds`). That must not delay the detection of a failed
    // member. So the rounds before and after a rest ask every member, and the time of the rest counts towards their
    // timeouts.
    const targets = new Set(isCalm || restedMs > 0 ? reachable : this.#sample(reachable, fanout));
    for (const unresponsive of this.#sample(this.membership.unresponsive(), unresponsivePerRound))
      targets.add(unresponsive);
    for (const peer of targets) {
      this.membership.contacted(peer.origin, nowMs - restedMs);
      if (asksForData && this.#mayPull(nowMs) && !this.#puller.isSlow(peer.origin, nowMs))
        this.#pull(peer, this.#messageSender.members(), nowMs);
      else this.#requestNews(peer);
    }
    const [first] = targets;
    if (first !== undefined) this.#messageSender.send(first, this.#comparison.begin(first.origin));
    const lost = round % roundsPerLostMember === 0 ? this.membership.someLost() : undefined;
    if (lost !== undefined) this.#requestNews(lost);
    // At the start, many seeds are contacted at once: the sooner they respond, the sooner this node can write.
    for (const seed of this.#sample(this.#reviewSeeds(), round === 1 ? seedsAtStart : 1))
      this.#seedContacts.asked(seed, this.#requestNews({ udp: seed }, this.#seedContacts.unanswered(seed)));
  }

  /**
   * Whether this node may leave out rounds while nothing changes. All members have to be healthy, and so few that
   * asking each of them once takes no more requests than the omitted rounds would.
   */
  #mayRest(): boolean {
    const peers = this.membership.reachable().length;
    const areFew = nudgesAll(peers) && peers <= this.#options.fanout * this.#rounds.perRest;
    return areFew && this.membership.isSteady && this.#missingSeeds.length === 0;
  }

  /**
   * Called after this process was suspended for so long that other nodes may consider it dead. The process must contact
   * its peers again before it writes.
   */
  #wakeUp(): void {
    if (this.#messageSender.seeds.length > 0 || this.membership.reachable().length > 0) this.#guard.close();
  }

  #notify(notices: readonly MembershipNotice[], nowMs: number): void {
    if (notices.length > 0) this.#rounds.noteChange(nowMs);
    for (const notice of notices) this.#ports.notify(notice);
  }

  #mayPull(nowMs: number): boolean {
    return !this.#puller.busy && !this.#ports.writing() && !this.#ports.refusing(nowMs);
  }

  #notePullEnd(end: PullEnd | undefined): void {
    if (end === undefined) return;
    // A peer may advertise entries that it cannot send because its copy is corrupted. An immediate retry would not
    // help.
    if (!end.responded) this.knowledge.doubt(end.peer);
    else if (end.isFruitless) this.knowledge.retract(end.peer, this.#expected);
    this.#unfinished = end.more && end.isUseful ? end.peer : undefined;
  }

  /** A stream can take minutes. What other peers write meanwhile must not wait, because their callers do. */
  #pullBesideStream(nowMs: number): void {
    const { isStreaming, isBesideStream, tips, flushed } = this.#ports;
    if (this.#puller.busy || !isStreaming()) return;
    const writtenBy = (peer: string): number => this.knowledge.aheadSizes(peer).get(peer) ?? 0;
    const hasNews = (peer: string): boolean =>
      tips.size(peer) === flushed.size(peer) && writtenBy(peer) > tips.size(peer);
    const writers = this.knowledge
      .aheadPeers()
      .filter((peer) => hasNews(peer) && isBesideStream(peer) && !this.#puller.isSlow(peer, nowMs))
      .flatMap((peer) => this.membership.byOrigin(peer) ?? []);
    const [writer] = this.#sample(writers, 1);
    if (writer === undefined) return;
    const { origin } = writer;
    this.#expected = new Map([[origin, writtenBy(origin)]]);
    const partials = this.#puller.partials().filter((partial) => partial.origin === origin);
    const { requestId, budget } = this.#puller.begin(origin, true, nowMs);
    this.#messageSender.requestLog(writer, { requestId, budget, partials, members: [] }, origin);
  }

  /**
   * Pulls from the peer that had more to send, or from another peer that is ahead. Slow peers come last. A pull from a
   * slow peer is abandoned if another peer has something, because a slow peer may never deliver.
   */
  #pullNext(nowMs: number): void {
    // This runs after every event, usually while a pull is in progress. Return early, because checking all peers is
    // slow in a large cluster.
    const isOverdue = this.#isPullOverdue(nowMs);
    if (!this.#mayPull(nowMs) && !isOverdue && !this.#puller.isPullSlow(nowMs)) return;
    const ahead = isOverdue ? this.#peersWithMore() : this.knowledge.aheadPeers();
    const responsive = ahead.filter((peer) => !this.#puller.isSlow(peer, nowMs));
    if (responsive.length > 0) this.#notePullEnd(this.#puller.abandonSlowPull(nowMs));
    if (!this.#mayPull(nowMs) && !isOverdue) return;
    const last = this.#unfinished;
    const continuesLast = last !== undefined && (responsive.length === 0 || !this.#puller.isSlow(last, nowMs));
    const [next] = continuesLast ? [last] : this.#sample(responsive.length > 0 ? responsive : ahead, 1);
    this.#unfinished = undefined;
    if (next === undefined) return;
    const peer = this.membership.byOrigin(next);
    if (peer === undefined) this.knowledge.doubt(next);
    // A peer responds only to nodes whose member record it has. This peer has told this node that it is ahead, so the
    // peer has this node's record, and the request needs no member records.
    else this.#pull(peer, [], nowMs);
  }

  /** Whether writing the segments of peers, and nothing else, has prevented pulls for `longestWritingMs`. */
  #isPullOverdue(nowMs: number): boolean {
    const isOnlyWriting = this.#ports.writing() && !this.#puller.busy && !this.#ports.refusing(nowMs);
    const isOverdue = isOnlyWriting && nowMs - this.#couldPullMs >= longestWritingMs;
    if (!isOnlyWriting || isOverdue) this.#couldPullMs = nowMs;
    return isOverdue;
  }

  /** Returns the peers that have entries that this node neither has nor is writing to its disk. */
  #peersWithMore(): string[] {
    const { tips } = this.#ports;
    return this.knowledge.aheadPeers().filter((peer) => {
      return this.knowledge
        .aheadSizes(peer)
        .entries()
        .some(([origin, size]) => size > tips.size(origin));
    });
  }

  #pull(peer: MemberDigest, members: readonly MemberDigest[], nowMs: number): void {
    // A stream could outlast a node that is stopping, and write to its closed store.
    const mayStream = this.membership.self.state !== 'left';
    if (mayStream && this.#ports.catchUp(peer, this.knowledge.aheadSizes(peer.origin), nowMs)) {
      this.#requestNews(peer);
      return;
    }
    this.#expected = this.knowledge.aheadBy(peer.origin);
    const { requestId, budget } = this.#puller.begin(peer.origin, this.#expected.size > 0, nowMs);
    const partials = this.#puller.partials();
    this.#messageSender.request(
      peer,
      { requestId, budget, partials, members },
      this.knowledge.aheadOrigin(peer.origin),
    );
  }

  #requestNews(to: Recipient, requestId = this.#puller.newsRequestId()): number {
    this.#messageSender.request(
      to,
      { requestId, budget: 0, partials: [], members: this.#messageSender.members() },
      undefined,
    );
    return requestId;
  }

  #sendNudges(nowMs: number): void {
    const maxHeads = Math.floor((maxPayload(this.#options.maxDatagramBytes) - nudgeBytes) / originSizeBytes);
    for (const { peer, nudge } of this.#nudges.take(this.#ports.flushed.vector, maxHeads, nowMs)) {
      const member = this.membership.byOrigin(peer);
      if (member === undefined) continue;
      const recognizedSlots = this.#ports.recognizedSlots(peer);
      const endorsing = recognizedSlots === 0n ? nudge : { ...nudge, recognizedSlots };
      this.#messageSender.send(member, this.#withSegments(endorsing, member, nowMs));
    }
  }

  /** Adds new segments of this node's own log to a nudge about it, if the peer has everything before them. */
  #withSegments(nudge: Nudge, { origin: peer }: MemberDigest, nowMs: number): Nudge | Push {
    const { heads } = nudge;
    const { self } = this.membership;
    // In large clusters, nothing is pushed, because peers also receive the segments from each other.
    const mayPush = this.#options.pushes && nudgesAll(this.membership.reachable().length);
    if (!mayPush || heads.every(({ origin }) => origin !== self.origin)) return nudge;
    const room = maxPayload(this.#options.maxDatagramBytes) - pushBytes - heads.length * originSizeBytes;
    const held = this.knowledge.heldBy(peer);
    const segments = this.#pusher.take(peer, held, room, nowMs);
    return segments.length === 0
      ? nudge
      : { ...nudge, type: 'push', segments, isAwaited: this.#pusher.isAwaited(held) };
  }

  #forgetNonMembers(): void {
    const known = new Set(this.membership.known().map((record) => record.origin));
    this.knowledge.retain(known);
    this.stableClocks.retain(known);
    this.#puller.retain(known);
    this.#nudges.retain(known);
    this.#pusher.retain(known);
    for (const origin of this.#pushed.keys()) if (!known.has(origin)) this.#pushed.delete(origin);
  }

  /**
   * Returns the seeds at whose addresses no member is or was known. A seed that has led to this node itself is not
   * missing. Such a seed is still returned, because a DNS name can have the addresses of other nodes too.
   */
  #reviewSeeds(): readonly Address[] {
    const unmet = this.#seedContacts.unmet(this.#messageSender.seeds, this.membership.known());
    this.#missingSeeds = unmet.filter((seed) => !this.#seedContacts.isOwn(seed));
    return unmet;
  }

  /** Returns `count` random items, or all if there are fewer. */
  #sample<Item>(items: readonly Item[], count: number): Item[] {
    const rest = [...items];
    const chosen: Item[] = [];
    while (chosen.length < count && rest.length > 0) {
      chosen.push(...rest.splice(this.#ports.random.below(rest.length), 1));
    }
    return chosen;
  }
}

/** Whether the requester has the same sizes of all logs but another root. A node that is behind has other sizes. */
function contradicts(request: PullRequest, ours: ReadonlyMap<string, number>, root: Uint8Array): boolean {
  const { vector } = request;
  if (!isWhole(request) || vector.length !== ours.size || equalBytes(request.root, root)) return false;
  return vector.every(({ origin, size }) => ours.get(origin) === size);
}

function isWhole({ range }: PullRequest): boolean {
  return range.from === everyOrigin.from && range.to === everyOrigin.to;
}

/**
 * Returns the size of the sender's own log according to a message that reports several sizes at one moment. Returns
 * undefined if the message does not contain that size.
 */
function sizeOfOwnLog(message: NodeMessage, sender: string): number | undefined {
  if ('heads' in message) return message.heads.find(({ origin }) => origin === sender)?.size;
  if (message.type !== 'pull-request') return undefined;
  const { range, vector } = message;
  if (sender < range.from || sender > range.to) return undefined;
  // A vector omits empty logs.
  return vector.find(({ origin }) => origin === sender)?.size ?? 0;
}

const nothing: ReceivedSegments = { segments: [], known: 0, refused: [], withheld: 0 };
const noEntries: ReadonlyMap<string, number> = new Map();
