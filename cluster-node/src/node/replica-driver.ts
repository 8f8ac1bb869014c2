import { EventEmitter } from 'node:events';
import type { Clock, Timer } from '@grapevine/shared/ports/clock.ts';
import type { Logger } from 'pino';
import type { EarlyVerifier } from '../network/crypto/ahead-verifier.ts';
import type { SealedTransport } from '../network/transport/sealed-transport.ts';
import type { Address } from '../network/wire/messages.ts';
import { Publisher, type PublisherParts } from '../publishing/publisher.ts';
import { type CatchUpEffect, CatchUpStream, type SegmentSource } from '../reconciliation/peers/catch-up-stream.ts';
import type { ReplicaEffect, ReplicaEvent } from '../replication/core/events.ts';
import { type Replica, supersededBy } from '../replication/core/replica.ts';
import { logNotice } from '../replication/membership-report.ts';
import { clockSetBack } from '../replication/own-origin.ts';
import type { DiskReserve } from '../store/disk/disk-reserve.ts';
import type { CheckedSegment, LogStore } from '../store/log-store.ts';
import { CommitWaiters } from './commit-waiters.ts';
import type { StoreHealth } from './store-health.ts';

interface NodeEvents {
  /** A commit has been flushed. The replica learns of it afterwards. */
  committed: [segments: readonly CheckedSegment[]];
  /** The replica has processed an event. */
  stepped: [];
  /** A member has appeared, or changed its state. */
  membersChanged: [];
  /** The logs of a peer seem to contradict the logs of this node. */
  forkSuspected: [peer: string];
  /** See `resumeLog`. */
  logReplaced: [origin: string, adopted: readonly CheckedSegment[]];
  /** The node has stopped writing permanently, and needs a new origin. */
  retired: [reason: string];
}

/**
 * The node is treated as stalled once it has had no free space for other nodes' segments for longer than this many
 * milliseconds. Shorter shortages come from bursts of writes.
 */
const shortestStallMs = 2_000;
const stallReason = 'It copies no messages of other nodes until there is free space.';

export interface ReplicaDriverParts {
  readonly replica: Replica;
  readonly publishing: Omit<PublisherParts, 'reserve' | 'step' | 'after'>;
  readonly verifier: EarlyVerifier;
  /** Streams a peer's segments for a catch-up. */
  readonly segments: SegmentSource;
  readonly store: LogStore;
  readonly disk: StoreHealth;
  readonly reserve: DiskReserve;
  readonly transport: SealedTransport;
  readonly clock: Clock;
  /** Returns the time for new entries while this machine's clock may be ahead, and otherwise undefined. */
  readonly safeTimeMs: () => number | undefined;
  readonly logger: Logger;
  /** Makes the boot epoch of every later start greater than `epoch`. */
  readonly raiseBootEpoch: (epoch: number) => void;
}

/** Connects the replica core to a store, a transport and a clock: passes events in, and carries out its effects. */
export class ReplicaDriver {
  readonly replica: Replica;
  readonly publisher: Publisher;
  readonly waiters: CommitWaiters;
  readonly events = new EventEmitter<NodeEvents>();
  readonly #parts: ReplicaDriverParts;
  #timer: Timer | undefined;
  #timerAtMs = Number.POSITIVE_INFINITY;
  #catchUp: CatchUpStream | undefined;
  #stopping = false;
  #retired: string | undefined;
  #hasRoom = true;
  /** Monotonic time since which this node has been behind without free space for other nodes' segments. */
  #stalledSinceMs: number | undefined;

  constructor(parts: ReplicaDriverParts) {
    const { publishing, store, clock } = parts;
    this.#parts = parts;
    this.replica = parts.replica;
    this.waiters = new CommitWaiters(
      (required) => store.closedLogs.covers(this.replica.flushed.vector, required),
      clock,
    );
    this.publisher = new Publisher({
      ...publishing,
      reserve: parts.reserve,
      step: (event) => this.#step(event),
      after: (delayMs, run) => {
        // With `unref`, Node.js keeps its list of timers of this duration when the last timer is cleared, and need not
        // build a new list for the next publish.
        const timer = clock.setTimer(run, delayMs).unref();
        return () => timer.close();
      },
    });
  }

  /** Begins to receive datagrams and to gossip. Call it once. */
  start(): void {
    const { transport, disk } = this.#parts;
    transport.onMessage((message, sender) => this.#step({ type: 'message', sender, message }));
    transport.onForeignVersion((version, sender) => this.#step({ type: 'foreign-version', sender, version }));
    transport.onOwnRequest((requestId) => this.#step({ type: 'own-request', requestId }));
    disk.onRecovered(() => this.#step({ type: 'store-recovered' }));
    this.#step({ type: 'wake' });
  }

  /** Replaces the seeds after the registry has changed. */
  applySeeds(seeds: readonly Address[]): void {
    this.#step({ type: 'seeds', seeds });
  }

  /** Removes a member that is dead or has left from the member lists of all nodes. */
  forget(name: string): void {
    this.#step({ type: 'forget', name });
  }

  /** Accepts no segments for the log of `origin` until `resumeLog` is called. The log must be another node's. */
  holdLog(origin: string): void {
    this.#step({ type: 'hold-log', origin });
  }

  /**
   * Continues a log that was held, in its current state in the store, which ends with `adopted`. No commit to that log
   * may be in progress.
   */
  resumeLog(origin: string, adopted: readonly CheckedSegment[]): void {
    this.#step({ type: 'log-replaced', origin });
    this.events.emit('logReplaced', origin, adopted);
  }

  /** Stops writing to this node's log permanently. Publishes are rejected with `reason`. */
  retire(reason: string): void {
    if (this.#retired !== undefined) return;
    this.#retired = reason;
    this.#step({ type: 'retire', reason });
    this.events.emit('retired', reason);
  }

  /** For how long this node has been behind its peers without free space to copy their logs; undefined if it is not. */
  get stalledMs(): number | undefined {
    const ms = this.#stalledSinceMs === undefined ? 0 : this.#parts.clock.monotonicMs() - this.#stalledSinceMs;
    return ms > shortestStallMs ? ms : undefined;
  }

  /** Why this node cannot write to its disk; undefined if it can. */
  get diskTrouble(): string | undefined {
    const stall = this.stalledMs === undefined ? undefined : stallReason;
    return this.#parts.disk.refusal?.message ?? this.replica.trouble ?? stall;
  }

  /** Returns why publishes are rejected, apart from problems with the disk. */
  rejectionReason(): string | undefined {
    if (this.#stopping) return 'This node is stopping.';
    if (this.#retired !== undefined) return `This node no longer accepts writes: ${this.#retired}.`;
    const { superseded } = this.replica.membership;
    if (superseded !== undefined) return `This node no longer accepts writes: ${supersededBy(superseded)}.`;
    return this.replica.hasJoined ? undefined : 'This node is asking its peers whether its log is complete.';
  }

  /**
   * Stops accepting publishes, tells the peers that this node leaves, and waits until pending publishes are flushed.
   * The store and the transport stay open.
   */
  async stop(): Promise<void> {
    this.#stopping = true;
    this.waiters.stop();
    this.#step({ type: 'leave' });
    await this.publisher.drain();
    this.#timer?.close();
  }

  #step(event: ReplicaEvent): void {
    const { clock, reserve, safeTimeMs } = this.#parts;
    const now = { wallMs: safeTimeMs() ?? clock.wallMs(), monotonicMs: clock.monotonicMs() };
    const hasRoom = !reserve.stopsReplication(this.replica.unflushedCopyBytes);
    if (hasRoom !== this.#hasRoom) {
      this.#hasRoom = hasRoom;
      for (const effect of this.replica.step({ type: 'room', hasRoom }, now)) this.#apply(effect);
    }
    for (const effect of this.replica.step(event, now)) this.#apply(effect);
    if (hasRoom) this.#stalledSinceMs = undefined;
    else if (this.replica.isBehind) this.#stalledSinceMs ??= now.monotonicMs;
    this.#scheduleWake(this.replica.wakeAtMs, now.monotonicMs);
    this.events.emit('stepped');
  }

  /**
   * Sets a timer only if it is due earlier than the current timer. A timer that fires too early is harmless, and a new
   * timer for every datagram would cost more than most datagrams do.
   */
  #scheduleWake(atMs: number, nowMs: number): void {
    if (this.#stopping || atMs >= this.#timerAtMs) return;
    this.#timer?.close();
    this.#timerAtMs = atMs;
    const wake = (): void => {
      this.#timerAtMs = Number.POSITIVE_INFINITY;
      this.#step({ type: 'wake' });
    };
    this.#timer = this.#parts.clock.setTimer(wake, Math.max(0, Math.ceil(atMs - nowMs)));
  }

  #apply(effect: ReplicaEffect): void {
    switch (effect.type) {
      case 'send':
        this.#parts.transport.send(effect.to, effect.message, effect.version);
        break;
      case 'commit':
        this.#commit(effect);
        break;
      case 'advanced':
        this.waiters.advanced();
        break;
      case 'settled':
      case 'rejected':
        this.publisher.finish(effect);
        break;
      case 'catch-up':
        this.#catchUp = this.#openStream(effect);
        break;
      case 'catch-up-next':
        this.#catchUp?.next();
        break;
      case 'catch-up-end':
        this.#catchUp?.end();
        break;
      case 'refused-segment':
        this.#parts.logger.warn({ sender: effect.sender, reason: effect.reason }, 'refused a segment');
        // The signature does not tell whether this is a fork, so compare the logs.
        this.events.emit('forkSuspected', effect.sender);
        break;
      case 'contradicted':
        this.events.emit('forkSuspected', effect.peer);
        break;
      case 'clock-set-back':
        this.retire(clockSetBack(effect.lastMs));
        break;
      case 'notice':
        logNotice(effect.notice, this.#parts.logger);
        if (effect.notice.kind === 'state') this.events.emit('membersChanged');
        if (effect.notice.kind === 'outbid') this.#parts.raiseBootEpoch(effect.notice.bootEpoch);
        break;
    }
  }

  #commit({ commitId, segments }: Extract<ReplicaEffect, { type: 'commit' }>): void {
    this.#parts.store.commit(segments).then(
      () => {
        this.events.emit('committed', segments);
        this.#step({ type: 'committed', commitId });
      },
      (error: unknown) => {
        const reason = error instanceof Error ? error.message : String(error);
        // Problems of the disk have already been logged.
        if (this.#parts.disk.trouble === undefined) this.#parts.logger.error({ err: error }, 'a commit failed');
        this.#step({ type: 'commit-failed', commitId, reason });
      },
    );
  }

  #openStream(effect: CatchUpEffect): CatchUpStream {
    const { verifier, segments: source, logger } = this.#parts;
    logger.info({ peer: effect.peer.name, origins: effect.origins.length }, 'catching up');
    return new CatchUpStream(effect, { source, verifier, logger, step: (event) => this.#step(event) });
  }
}
