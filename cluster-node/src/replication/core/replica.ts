import type { SignedHead } from '@grapevine/shared/log/head.ts';
import { HybridClock, hlcFromHex, hlcMs, isFarAhead } from '@grapevine/shared/log/hlc.ts';
import type { LogPosition } from '../../log/log-position.ts';
import type { PrunedRange } from '../../log/segment.ts';
import type { MemberDigest, NodeMessage } from '../../network/wire/messages.ts';
import { AckTracker, type Cluster } from './commits/acks.ts';
import { CommitPipeline } from './commits/commit-pipeline.ts';
import { ErasureGuard } from './commits/erasure-guard.ts';
import { LogTips } from './commits/log-tips.ts';
import { type PublishOrder, Writer } from './commits/writer.ts';
import type { HoldersOrder, MembershipNotice, RejectionCause, ReplicaEffect, ReplicaEvent } from './events.ts';
import { FlushedLog } from './flushed-log.ts';
import { CatchUpCoordinator, type CatchUpProgress } from './gossip/catch-up.ts';
import { Gossip, type GossipOptions } from './gossip/gossip.ts';
import type { Endorsement } from './gossip/peer-knowledge.ts';
import type { ReceivedSegments } from './gossip/puller.ts';
import { HashOnlySenders } from './hash-only-senders.ts';
import { IncompatiblePeers } from './members/incompatible-peers.ts';
import { isMajority } from './members/majority.ts';
import type { Membership } from './members/membership.ts';
import type { CorePorts, LogReader, Now } from './ports.ts';
import { unlessClosed } from './unless-closed.ts';

export interface ReplicaOptions extends GossipOptions {
  /** Bytes of publishes that may wait for a commit. */
  readonly queueBytes: number;
  /**
   * This node streams a peer's logs if it is missing at least this many bytes of those logs. Otherwise it pulls
   * datagrams.
   */
  readonly catchUpBytes: number;
  /** The lowest age in milliseconds at which a retention rule erases bodies. Infinite if no rule depends on age. */
  readonly smallestRetentionMs: number;
  /** Time in milliseconds after which this node prunes erased entries. Absent if it never does. */
  readonly pruneAfterMs?: number | undefined;
  /**
   * Whether this node must keep its origin. The node then writes to its log even if that log ends far in the future.
   */
  readonly keepsOrigin?: boolean;
}

/** Time in milliseconds for which publishes are rejected after a failed commit. Then the disk is tried again. */
const storeRetryMs = 1_000;
/**
 * Time in milliseconds after `storeRetryMs` for which the node still reports the failure. The report has to end without
 * a commit, because a node in trouble may get no more writes. A failure that persists is renewed by the next attempt.
 */
const troubleMs = 10_000;

/**
 * Replication and membership as a state machine: events go in, effects come out. It reads the log through a port and
 * has no clock, no randomness of its own and no I/O. So the same code runs on real sockets and in the simulator.
 *
 * Invariants:
 * - R1: Everything that is advertised (vectors, nudges, heads) has been flushed.
 * - R2: Everything that is committed has been verified: signature, sequence and root.
 * - R3: A publish is settled only after it has been flushed on this node. `heldBy` counts only nodes that reported the
 *   messages themselves.
 * - R4: A node writes only once it knows that its own log is complete (`amnesia-guard.ts`).
 */
export class Replica {
  /** Counts since the start, for metrics. */
  readonly counts = {
    segmentsReceived: 0,
    /** Segments received that this node already had. */
    segmentsKnown: 0,
    segmentsRefused: 0,
    /** Segments rejected because bodies were missing that other nodes should still have. */
    segmentsWithheld: 0,
    commits: 0,
  };
  readonly flushed: FlushedLog;
  readonly #log: LogReader;
  readonly #erasures: ErasureGuard;
  readonly #tips: LogTips;
  readonly #clock: HybridClock;
  readonly #writer: Writer;
  readonly #pipeline: CommitPipeline;
  readonly #acks = new AckTracker();
  readonly #cluster: Cluster = {
    holders: (position) => this.#holders(position),
    isMajority: (nodes) =>
      isMajority(nodes, this.membership.recordsByOrigin().filter(({ state }) => state !== 'left').length),
    settledOrder: () => this.#gossip.settledOrder(),
  };
  readonly #hashOnlySenders = new HashOnlySenders();
  readonly #gossip: Gossip;
  readonly #catchUp: CatchUpCoordinator;
  readonly #incompatible = new IncompatiblePeers();
  #diskFailure: { readonly reason: string; readonly untilMs: number } | undefined;
  #hasRoom = true;
  /** Whether copying is paused because the disk failed recently or has no free space. */
  #isPaused = false;
  /** Whether the clock has observed the entries that were on disk at the start. */
  #hasSeenStoredHeads = false;
  /**
   * Why this node has stopped writing to its log permanently, for example because the log has forked or ends too far in
   * the future.
   */
  #retired: string | undefined;
  readonly #keepsOrigin: boolean;
  #effects: ReplicaEffect[] = [];

  constructor(options: ReplicaOptions, ports: CorePorts) {
    const { log, hash, verifier, signer, random, reports } = ports;
    this.#log = log;
    this.#keepsOrigin = options.keepsOrigin === true;
    this.flushed = new FlushedLog(hash, log.heads(), log.closedLogs);
    // If a pruned range has overtaken this node's copy of a log, the entries that this node needs next are pruned. The
    // log's origin then is treated as unreachable, because it is no source for their bodies.
    const isReachable = (origin: string): boolean =>
      !this.#tips.overtaken.has(origin) && this.#gossip.membership.canPullFrom(origin);
    this.#erasures = new ErasureGuard(options.smallestRetentionMs, isReachable, options.pruneAfterMs);
    this.#tips = new LogTips(hash, verifier, log, this.#erasures);
    this.#clock = new HybridClock();
    this.#writer = new Writer(signer, this.#tips, this.#clock, options.queueBytes);
    this.#pipeline = new CommitPipeline(this.#writer);
    const emit = (effect: ReplicaEffect): void => void this.#effects.push(effect);
    this.#catchUp = new CatchUpCoordinator(options.catchUpBytes, { tips: this.#tips, flushed: this.flushed, emit });
    this.#gossip = new Gossip(options, {
      flushed: this.flushed,
      tips: this.#tips,
      log,
      random,
      send: (to, message, version) => {
        if ('vector' in message) this.#pipeline.requireFlushed(message.vector);
        if ('heads' in message) this.#pipeline.requireFlushed(message.heads);
        emit({ type: 'send', to, message, version });
      },
      notify: (notice) => this.#notify(notice),
      contradicted: (peer) => emit({ type: 'contradicted', peer }),
      writing: () => this.#pipeline.receiving,
      // While the disk fails, received segments would be lost and have to be sent again.
      refusing: (nowMs) => this.#catchUp.isBringing(nowMs) || this.#isPaused,
      isBesideStream: (origin) => this.#catchUp.isBusyWithOtherLogs(origin) && !this.#isPaused,
      recognizedSlots: (origin) => reports?.recognizedSlots(origin) ?? 0n,
      isStreaming: () => this.#catchUp.busy,
      isSlow: () => reports?.isSlow() === true,
      hasDiskTrouble: () => reports?.hasDiskTrouble() === true,
      // Without encryption, anyone could make this node send requests to any address by claiming to be a member there.
      catchUp: (peer, sizes, nowMs) => !options.seedsOnly && this.#catchUp.begin(peer, sizes, signer.origin, nowMs),
    });
  }

  /** Processes one event. Returns the effects to carry out, in order. */
  step(event: ReplicaEvent, now: Now): ReplicaEffect[] {
    if (!this.#hasSeenStoredHeads) for (const head of this.flushed.heads()) this.#updateClock(head, now);
    this.#hasSeenStoredHeads = true;
    this.#erasures.advance(now);
    this.#handle(event, now);
    if (this.#pipeline.mayResume) unlessClosed(() => this.#resumeFromStore());
    this.#endOldTrouble(now);
    this.#isPaused = !this.#hasRoom || this.#isFailing(now);
    this.#gossip.advance(now.monotonicMs);
    this.#retireIfFarAhead(now);
    this.#commit(now);
    this.#catchUp.advance(this.#pipeline.stagedBytes, now.monotonicMs);
    this.#settle(now);
    const effects = this.#effects;
    this.#effects = [];
    return effects;
  }

  /** The monotonic time at which the next `wake` event is due. */
  get wakeAtMs(): number {
    return Math.min(this.#gossip.wakeAtMs, this.#acks.deadlineMs, this.#catchUp.deadlineMs);
  }

  /**
   * Returns the sizes of logs of which the member with this origin has reported more entries than this node has. If the
   * member is gone, no other member can send these entries.
   */
  undeliveredBy(origin: string): ReadonlyMap<string, number> {
    return this.#gossip.knowledge.undelivered(origin, this.flushed.vector);
  }

  /** How many entries of this node's own log the member with this origin has reported as flushed. */
  heldBy(origin: string): number {
    return this.#gossip.knowledge.heldBy(origin);
  }

  /** The size of this node's own log up to the last entry whose writer has asked for replicas. */
  get awaitedSize(): number {
    return this.#gossip.awaitedSize;
  }

  /** The latest endorsement of this node's own log by the member with this origin. */
  endorsementOf(origin: string): Endorsement | undefined {
    return this.#gossip.knowledge.endorsementOf(origin);
  }

  /** Whether the member with this name has lately sent an entry without its message. */
  hasSentOnlyHash(name: string, origin: string, seq: number): boolean {
    return this.members().some(
      (member) => member.name === name && this.#hashOnlySenders.has(member.origin, origin, seq),
    );
  }

  /** The ticket of the oldest publish that is not on this node's disk yet; undefined if there is none. */
  get oldestUnflushedTicket(): number | undefined {
    return this.#pipeline.oldestTicket;
  }

  /** Whether a peer has reported entries that this node is missing. */
  get isBehind(): boolean {
    return this.#gossip.knowledge.aheadPeers().length > 0;
  }

  /** See `LogTips.overtaken`. */
  get overtaken(): ReadonlyMap<string, PrunedRange> {
    return this.#tips.overtaken;
  }

  /** The records of all members, this node first. */
  members(): readonly MemberDigest[] {
    return this.#gossip.membership.records();
  }

  /** The number of messages that the member with this origin last reported. */
  messagesAt(origin: string): number {
    return this.#gossip.knowledge.messages(origin);
  }

  /** The progress of the current catch-up, if there is one. */
  catchUp(nowMs: number): CatchUpProgress | undefined {
    return this.#catchUp.progress(nowMs);
  }

  get catchUpCounts(): CatchUpCoordinator['counts'] {
    return this.#catchUp.counts;
  }

  /** Why the last commit failed. Undefined after a successful commit, a recovery of the store, or `troubleMs`. */
  get trouble(): string | undefined {
    return this.#diskFailure?.reason;
  }

  /** Whether this node knows that its own log is complete. Until then, publishes wait. */
  get mayWrite(): boolean {
    return this.#gossip.mayWrite && this.#retired === undefined;
  }

  /** The earliest timestamp that a new entry of this node can get, in milliseconds since 1970. */
  get lastTimestampMs(): number {
    return hlcMs(this.#clock.last);
  }

  /** Whether this node has been allowed to write before. */
  get hasJoined(): boolean {
    return this.#gossip.hasJoined;
  }

  get membership(): Membership {
    return this.#gossip.membership;
  }

  /** Nodes that have the cluster's key but support no protocol version that this node supports. */
  incompatible(nowMs: number): ReturnType<IncompatiblePeers['list']> {
    return this.#incompatible.list(nowMs);
  }

  /** Whether no data is waiting to be written to disk. */
  get idle(): boolean {
    return this.#pipeline.idle && this.#writer.queueBytes === 0;
  }

  /** Bytes of the segments from peers that are not flushed yet. */
  get unflushedCopyBytes(): number {
    return this.#pipeline.foreignBytes;
  }

  get queueBytes(): number {
    return this.#writer.queueBytes;
  }

  #handle(event: ReplicaEvent, now: Now): void {
    switch (event.type) {
      case 'wake':
        break;
      case 'message':
        this.#receive(event, now);
        break;
      case 'own-request':
        this.#gossip.receiveOwn(event.requestId);
        break;
      case 'publish':
        for (const order of event.orders) this.#publish(order, now);
        break;
      case 'await-holders':
        this.#awaitHolders(event.order, now);
        break;
      case 'committed':
        this.#committed(event.commitId, now.monotonicMs);
        this.#pipeline.ended(event.commitId);
        break;
      case 'commit-failed':
        this.#commitFailed(event.commitId, event.reason, now);
        this.#pipeline.ended(event.commitId);
        break;
      case 'foreign-version':
        this.#foreignVersion(event, now);
        break;
      case 'store-recovered':
        this.#diskFailure = undefined;
        break;
      case 'room':
        this.#hasRoom = event.hasRoom;
        if (!event.hasRoom) this.#catchUp.abandon(now.monotonicMs);
        break;
      case 'seeds':
        this.#gossip.applySeeds(event.seeds);
        break;
      case 'streamed':
        this.#receiveStreamed(event, now);
        break;
      case 'stream-ended':
        this.#catchUp.ended(event.stream, event.isComplete, now.monotonicMs);
        break;
      case 'hold-log':
        this.#tips.hold(event.origin);
        this.#pipeline.drop(event.origin);
        this.#catchUp.abandon(now.monotonicMs);
        break;
      case 'log-replaced':
        this.#logReplaced(event.origin);
        break;
      case 'retire':
        this.#retire(event.reason);
        break;
      case 'forget':
        this.#gossip.forget(event.name, now.monotonicMs);
        break;
      case 'leave':
        // Publishes that wait for responses of peers would delay the stop.
        if (!this.mayWrite) this.#retire('it is stopping');
        this.#catchUp.abandon(now.monotonicMs);
        this.#acks.close();
        this.#gossip.leave();
    }
  }

  #receive(event: Extract<ReplicaEvent, { type: 'message' }>, now: Now): void {
    const { message } = event;
    // While the disk fails, pushed segments would be lost.
    const usable: NodeMessage = message.type === 'push' && this.#isPaused ? { ...message, type: 'nudge' } : message;
    const received = this.#gossip.receive(event.sender, usable, now.monotonicMs);
    this.#stage(received, event.sender, now);
  }

  #receiveStreamed({ stream, segments }: Extract<ReplicaEvent, { type: 'streamed' }>, now: Now): void {
    const peer = this.#catchUp.peerOf(stream);
    if (peer !== undefined) this.#stage(this.#catchUp.receive(segments, now.monotonicMs), peer.origin, now);
  }

  #stage(received: ReceivedSegments, sender: string, now: Now): void {
    this.#catchUp.measure(received.segments);
    this.counts.segmentsReceived += received.segments.length + received.known;
    this.counts.segmentsKnown += received.known;
    this.counts.segmentsRefused += received.refused.length;
    this.counts.segmentsWithheld += received.withheld;
    for (const reason of received.refused) this.#effects.push({ type: 'refused-segment', sender, reason });
    for (const { segment } of received.segments) {
      this.#updateClock(segment.head, now);
      this.#hashOnlySenders.note(sender, segment);
    }
    this.#pipeline.stage(received.segments);
  }

  /**
   * The clock always follows this node's own entries, from its disk or from a peer. The clock follows the entries of
   * other nodes only as far as their time is plausible.
   */
  #updateClock({ origin, hlc }: SignedHead, now: Now): void {
    if (origin === this.membership.self.origin) this.#clock.recall(hlc);
    else this.#clock.observe(hlc, now.wallMs);
  }

  /** Stops writing to a log that ends far in the future, because all later entries would get even later times. */
  #retireIfFarAhead({ wallMs }: Now): void {
    const { last } = this.#clock;
    if (this.#keepsOrigin || this.#writer.queueBytes === 0 || !isFarAhead(last, wallMs)) return;
    this.#retire('its clock was set back');
    this.#effects.push({ type: 'clock-set-back', lastMs: hlcMs(last) });
  }

  #retire(reason: string): void {
    this.#retired ??= reason;
    this.#reject(this.#writer.drain(), 'superseded', reason);
  }

  #foreignVersion({ sender, version }: Extract<ReplicaEvent, { type: 'foreign-version' }>, now: Now): void {
    if (this.#incompatible.note(sender, version, now.monotonicMs)) {
      this.#notify({ kind: 'incompatible', origin: sender, version });
    }
  }

  #notify(notice: MembershipNotice): void {
    this.#effects.push({ type: 'notice', notice });
    if (notice.kind !== 'superseded') return;
    this.#reject(this.#writer.drain(), 'superseded', supersededBy(notice.by));
  }

  #publish({ ticket, drafts, acks, timeoutMs, isRecord = false, window }: PublishOrder, now: Now): void {
    const { superseded } = this.membership;
    const deadlineMs = now.monotonicMs + timeoutMs;
    if (superseded !== undefined) {
      this.#reject([ticket], 'superseded', supersededBy(superseded));
    } else if (this.#retired !== undefined) {
      this.#reject([ticket], 'superseded', this.#retired);
    } else if (this.#diskFailure !== undefined && this.#isFailing(now)) {
      this.#reject([ticket], 'store-refuses', this.#diskFailure.reason);
    } else if (!this.#writer.offer({ ticket, drafts, acks, isRecord, window, deadlineMs })) {
      this.#reject([ticket], 'queue-full', `${this.#writer.queueBytes} bytes are waiting to be committed`);
    }
  }

  #committed(commitId: number, nowMs: number): void {
    if (!this.#pipeline.awaits(commitId)) return;
    const { segments, placed } = this.#pipeline.committed(commitId);
    this.#diskFailure = undefined;
    this.counts.commits++;
    this.flushed.apply(segments);
    const { origin } = this.membership.self;
    for (const { ticket, placements, hasKeys, acks, deadlineMs } of placed) {
      const last = placements.at(-1);
      const keyedHlc = hasKeys && last !== undefined ? hlcFromHex(last.hlc) : undefined;
      this.#acks.add({ ticket, placements, last: [{ origin, seq: last?.seq ?? -1 }], acks, deadlineMs, keyedHlc });
    }
    const isAwaited = placed.some(({ acks, isRecord }) => acks > 1 || isRecord === true);
    this.#gossip.grew(segments, isAwaited, nowMs);
    this.#effects.push({ type: 'advanced' });
  }

  #commitFailed(commitId: number, reason: string, now: Now): void {
    if (!this.#pipeline.awaits(commitId)) return;
    const lost = this.#pipeline.failed();
    this.#diskFailure = { reason, untilMs: now.monotonicMs + storeRetryMs };
    this.#catchUp.abandon(now.monotonicMs);
    this.#gossip.reset();
    this.#reject(lost, 'store-failed', reason);
  }

  /** Whether a commit has failed recently, or it is still unknown what the store contains after that. */
  #isFailing({ monotonicMs }: Now): boolean {
    return this.#pipeline.isHalted || monotonicMs < (this.#diskFailure?.untilMs ?? Number.NEGATIVE_INFINITY);
  }

  #endOldTrouble({ monotonicMs }: Now): void {
    if (this.#diskFailure === undefined || this.#pipeline.isHalted) return;
    if (monotonicMs >= this.#diskFailure.untilMs + troubleMs) this.#diskFailure = undefined;
  }

  /** Continues every log where it ends in the store. That includes commits that succeeded after they were dropped. */
  #resumeFromStore(): void {
    const grown = this.#log.heads().filter(({ origin, size }) => size > this.flushed.size(origin));
    this.#tips.rollBack();
    this.#pipeline.resume();
    for (const head of grown) this.flushed.replace(head.origin, head);
    if (grown.length > 0) this.#effects.push({ type: 'advanced' });
  }

  #logReplaced(origin: string): void {
    const head = this.#log.heads().find((each) => each.origin === origin);
    this.flushed.replace(origin, head);
    this.#tips.replace(origin, head);
    this.#gossip.reset();
    this.#effects.push({ type: 'advanced' });
  }

  #reject(tickets: readonly number[], why: RejectionCause, reason: string): void {
    for (const ticket of tickets) this.#effects.push({ type: 'rejected', ticket, why, reason });
  }

  #commit(now: Now): void {
    const next = (): ReturnType<CommitPipeline['next']> => this.#pipeline.next(now.wallMs, this.mayWrite);
    for (let commit = next(); commit !== undefined; commit = next()) {
      this.#effects.push({ type: 'commit', commitId: commit.commitId, segments: commit.segments });
    }
    this.#reject(this.#writer.takeOutOfTime(), 'out-of-time', outOfTime);
  }

  #awaitHolders({ ticket, positions, keyedHlc, acks, timeoutMs }: HoldersOrder, now: Now): void {
    const deadlineMs = now.monotonicMs + timeoutMs;
    this.#acks.add({ ticket, placements: [], last: positions, acks, deadlineMs, keyedHlc });
    this.#followAwaited();
  }

  /**
   * Each peer reports how much it has of every log. For logs of other nodes, this node remembers these reports only
   * while a publish waits for them.
   */
  #followAwaited(): void {
    const origins = this.#acks.origins();
    origins.delete(this.membership.self.origin);
    this.#gossip.knowledge.follow(origins);
  }

  #settle(now: Now): void {
    for (const { publish, heldBy, acknowledged, keysSettled } of this.#acks.settle(this.#cluster, now.monotonicMs)) {
      const { ticket, placements } = publish;
      this.#effects.push({ type: 'settled', ticket, placements, heldBy, acknowledged, keysSettled });
    }
    if (this.#gossip.knowledge.followed.length > 0) this.#followAwaited();
  }

  /** The number of nodes that have a message that is on this node's disk, this node included. */
  #holders({ origin, seq }: LogPosition): number {
    const isMember = (peer: string): boolean => this.membership.byOrigin(peer) !== undefined;
    const { knowledge } = this.#gossip;
    if (origin === this.membership.self.origin) return 1 + knowledge.holders(seq + 1, isMember);
    return 1 + knowledge.holdersElsewhere(origin, seq + 1, isMember);
  }
}

const outOfTime =
  "its clock or that of the previous owner differs from most members', or a disk or the network is too slow";

/** Describes the later process, so that an operator can find and stop one of the two. */
export function supersededBy({ name, origin, bootEpoch, udp }: MemberDigest): string {
  const since = new Date(bootEpoch).toISOString();
  return `a process that started later, at ${since}, is the member ${name} with the origin ${origin}, at ${udp.host}:${udp.port}`;
}
