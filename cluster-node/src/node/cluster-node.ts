import { EventEmitter } from 'node:events';
import type { Checkpoint, FullStatement } from '@grapevine/shared/contracts/cluster/audit.ts';
import type { MissingLog } from '@grapevine/shared/contracts/cluster/forget.ts';
import type { DiskUsage } from '@grapevine/shared/contracts/cluster/node-space.ts';
import type { RepairReport, RepairRequest } from '@grapevine/shared/contracts/cluster/repair.ts';
import { signStatement } from '@grapevine/shared/contracts/cluster/statement.ts';
import type { PublishRequest } from '@grapevine/shared/contracts/messages/publish.ts';
import type {
  CatchUp,
  Fork,
  HeadsResponse,
  Member,
  MembersResponse,
  RootResponse,
} from '@grapevine/shared/contracts/node-api.ts';
import { encodeToken, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Head, SignedHead } from '@grapevine/shared/log/head.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Stoppable } from '@grapevine/shared/process/lifecycle.ts';
import { release } from '@grapevine/shared/process/release.ts';
import type { Logger } from 'pino';
import { signCheckpoint } from '../integrity/checkpoint.ts';
import type { Repairs } from '../integrity/damage/repairs.ts';
import type { Scrubber } from '../integrity/damage/scrubber.ts';
import type { ForkWatch } from '../integrity/forks/fork-watch.ts';
import { headToJson } from '../integrity/forks/signed-head.ts';
import { MessageSchemas } from '../message-schemas/message-schemas.ts';
import type { Admission } from '../publishing/admission.ts';
import { namesJobAuthor, withoutFalseAuthor } from '../publishing/job-author.ts';
import type { PublishOutcome } from '../publishing/publisher.ts';
import { Publisher, type WriteConcern } from '../publishing/publisher.ts';
import type { ReplicaEffect, ReplicaEvent } from '../replication/core/events.ts';
import type { CorePorts } from '../replication/core/ports.ts';
import { Replica, type ReplicaOptions, supersededBy } from '../replication/core/replica.ts';
import type { AheadVerifier } from '../replication/crypto/ahead-verifier.ts';
import { logNotice, type OwnReport, reportMembers, reportMembership } from '../replication/membership-report.ts';
import { clockSetBack } from '../replication/own-origin.ts';
import { type CatchUpEffect, CatchUpStream, type SegmentSource } from '../replication/peers/catch-up-stream.ts';
import type { SealedTransport } from '../replication/transport/sealed-transport.ts';
import type { EntryDraft } from '../replication/wire/entry-draft.ts';
import type { Address } from '../replication/wire/messages.ts';
import type { CopySource } from '../replication/wire/segment-copies.ts';
import { Revocations } from '../revocations/revocations.ts';
import type { Bodies } from '../storage/archive/bodies.ts';
import type { DiskReserve } from '../storage/disk-reserve.ts';
import type { Pruning } from '../storage/pruning/pruning.ts';
import type { DataDamage } from '../storage/store/damage.ts';
import type { CheckedSegment, LogStore } from '../storage/store/log-store.ts';
import type { StoreHealth } from '../storage/store-health.ts';
import { endRecord } from '../storage/views/ended-repetitions.ts';
import { type Versions, versionsRecord } from '../storage/views/erased-versions.ts';
import type { LoggedRevocations } from '../storage/views/logged-revocations.ts';
import { erasureRecord, withCopies } from '../storage/views/requested-erasures.ts';
import type { TopicSchemas } from '../storage/views/topic-schemas.ts';
import type { Views } from '../storage/views/views.ts';
import type { NodeFacade } from './node-facade.ts';

/** What finds and repairs damage and forks in a node's logs. */
export interface Integrity {
  readonly scrubber: Scrubber;
  readonly repairs: Repairs;
  readonly forks: ForkWatch;
  /** The copies that other nodes have of a segment. */
  readonly copies: CopySource;
}

interface NodeEvents {
  /** A commit has been flushed. The replica learns of it afterwards. */
  committed: [segments: readonly CheckedSegment[]];
  /** The replica has processed an event. */
  stepped: [];
  /** See `resumeLog`. */
  logReplaced: [origin: string, adopted: readonly CheckedSegment[]];
  /** The node has stopped writing for good, and needs a new origin. */
  retired: [reason: string];
}

export interface ClusterNodeParts {
  readonly options: ReplicaOptions;
  readonly ports: Omit<CorePorts, 'log' | 'verifier'>;
  readonly verifier: AheadVerifier;
  /** Streams a peer's segments for a catch-up. */
  readonly segments: SegmentSource;
  readonly store: LogStore;
  readonly views: Views;
  readonly bodies: Bodies;
  readonly schemas: TopicSchemas;
  readonly revocations: LoggedRevocations;
  /** Called once, before the node's first step. */
  readonly integrity: (node: ClusterNode) => Integrity;
  /** The health of the store's disk. Absent if the store has none. */
  readonly disk?: StoreHealth;
  /** Absent if the store has no disk. */
  readonly reserve?: DiskReserve;
  readonly transport: SealedTransport;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Makes the boot epoch of every later start greater than `epoch`. */
  readonly raiseBootEpoch: (epoch: number) => void;
  /** Largest message body in bytes. */
  readonly maxBodyBytes: number;
}

/** Maximum number of reads that wait for this node to catch up. Further ones do not wait. */
const maxWaiters = 10_000;

interface Waiter {
  readonly required: Vector;
  readonly resolve: (reached: boolean) => void;
  readonly timer: NodeJS.Timeout;
}

/** A running node. Connects the replica core to a store, a transport and a clock, and serves the HTTP layer. */
export class ClusterNode implements NodeFacade, Stoppable {
  readonly name: string;
  readonly origin: string;
  readonly log: LogStore;
  readonly views: Views;
  readonly bodies: Bodies;
  readonly schemas: MessageSchemas;
  readonly revocations: Revocations;
  readonly replica: Replica;
  readonly integrity: Integrity;
  readonly events = new EventEmitter<NodeEvents>();
  /** Set by the work queues, which are opened after the node. */
  admission: Admission | undefined;
  /** Set once the node exists, because it needs the replica. */
  pruning: Pruning | undefined;
  /** The last measurement, for the node's status. */
  diskUsage: DiskUsage | undefined;
  readonly #parts: ClusterNodeParts;
  readonly #publisher: Publisher;
  /** The start on the monotonic clock. */
  readonly #startedMs: number;
  readonly #listeners = new Set<() => void>();
  readonly #waiters = new Set<Waiter>();
  #timer: NodeJS.Timeout | undefined;
  #timerAtMs = Number.POSITIVE_INFINITY;
  #catchUp: CatchUpStream | undefined;
  #stopping = false;
  #retired: string | undefined;

  constructor(parts: ClusterNodeParts) {
    const { options, ports, verifier, store, views, transport } = parts;
    this.#parts = parts;
    this.#startedMs = parts.clock.monotonicMs();
    this.name = options.self.name;
    this.origin = ports.signer.origin;
    this.log = store;
    this.views = views;
    this.bodies = parts.bodies;
    this.replica = new Replica(options, { ...ports, verifier, log: store });
    this.schemas = new MessageSchemas(parts.schemas, (record, concern) => this.#writeRecord(record, concern));
    this.revocations = new Revocations(parts.revocations, {
      write: (record, concern) => this.#writeRecord(record, concern),
      members: () => this.members(),
      isFarBehind: () => this.catchUp() !== null || (!this.replica.hasJoined && views.count() === 0),
      clock: parts.clock,
    });
    this.#publisher = new Publisher({
      origin: this.origin,
      views,
      maxBodyBytes: parts.maxBodyBytes,
      schemas: this.schemas,
      step: (event) => this.#step(event),
      after: (delayMs, run) => {
        // Node keeps its list of such timers when the last one is cleared, and need not build another for the next
        // publish.
        const timer = setTimeout(run, delayMs).unref();
        return () => clearTimeout(timer);
      },
    });
    this.integrity = parts.integrity(this);
    transport.onMessage((message, sender) => this.#step({ type: 'message', sender, message }));
    transport.onForeignVersion((version, sender) => this.#step({ type: 'foreign-version', sender, version }));
    parts.disk?.onRecovered(() => this.#step({ type: 'store-recovered' }));
    this.#step({ type: 'wake' });
  }

  async publish(author: string, request: PublishRequest): Promise<PublishOutcome> {
    this.#requireWritable();
    this.#parts.reserve?.requireRoom();
    if (this.schemas.loading !== undefined) await this.schemas.loading;
    const { admission } = this;
    const preparing = admission?.prepare(request.messages);
    if (preparing !== undefined) await preparing;
    if (!request.messages.some(namesJobAuthor)) return await this.#publisher.publish(author, request, admission);
    const messages = await Promise.all(request.messages.map((message) => withoutFalseAuthor(this, message)));
    return await this.#publisher.publish(author, { ...request, messages }, admission);
  }

  async erase(
    requester: string,
    ids: readonly string[],
    concern: WriteConcern,
    versions: readonly Versions[] = [],
  ): Promise<PublishOutcome> {
    const messages = withCopies(this.views, ids);
    const ends = messages.flatMap(({ id }) => endRecord(this.views, requester, id) ?? []);
    const records = [...ends, ...versions.map(versionsRecord)];
    // The erasure follows them in the same log, so every node that has it has them too.
    await Promise.all(records.map((record) => this.#writeRecord(record, { acks: 1, timeoutMs: 0 })));
    return this.#writeRecord(erasureRecord(requester, messages), concern);
  }

  /**
   * Appends records of the nodes to this node's own log, all or none, in the order of the calls. Resolves with the size
   * of the log that includes them.
   */
  append(records: readonly EntryDraft[]): Promise<number> {
    return this.#publisher.append(records);
  }

  waitFor(required: Vector, timeoutMs: number): Promise<boolean> {
    if (this.#covers(required)) return Promise.resolve(true);
    if (timeoutMs <= 0 || this.#stopping || this.#waiters.size >= maxWaiters) return Promise.resolve(false);
    return new Promise((resolve) => {
      const timer = setTimeout(() => this.#release(waiter, false), timeoutMs);
      const waiter = { required, resolve, timer };
      this.#waiters.add(waiter);
    });
  }

  onCommit(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  members(): readonly Member[] {
    return reportMembers(this.replica, this.#ownReport());
  }

  membership(): MembersResponse {
    return reportMembership(this.replica, this.#ownReport(), this.#parts.clock.monotonicMs());
  }

  missingFrom(origin: string): readonly MissingLog[] {
    const { flushed } = this.replica;
    const lacking = [...this.replica.lackingOf(origin)];
    return lacking.map(([log, reported]) => ({ origin: log, reported, held: flushed.size(log) }));
  }

  forget(name: string): void {
    this.#step({ type: 'forget', name });
  }

  /** Returns the progress of the current catch-up, or null. */
  catchUp(): CatchUp | null {
    const progress = this.replica.catchUp(this.#parts.clock.monotonicMs());
    if (progress === undefined) return null;
    const { from, entries, of, bytes, elapsedMs } = progress;
    return { from, entries, of, bytesPerSecond: Math.round((bytes * 1_000) / Math.max(1, elapsedMs)) };
  }

  heads(): HeadsResponse {
    const heads = this.replica.flushed.heads().map(headToJson);
    return { node: this.name, root: toHex(this.replica.flushed.root()), heads };
  }

  head(origin: string): SignedHead | undefined {
    return this.replica.flushed.head(origin);
  }

  checkpoint(head: Head): Checkpoint {
    return signCheckpoint(head, this.#parts.ports.signer);
  }

  statement(nonce: string): FullStatement {
    const { node, root, heads } = this.heads();
    return { ...signStatement(nonce, { node, root, members: this.members() }, this.#parts.ports.signer), heads };
  }

  root(): RootResponse {
    const { vector } = this.replica.flushed;
    return {
      node: this.name,
      origin: this.origin,
      root: toHex(this.replica.flushed.root()),
      messages: this.views.count(),
      origins: vector.size,
      token: encodeToken(this.replica.flushed.summary()),
    };
  }

  get canWrite(): boolean {
    return this.#diskTrouble() === undefined;
  }

  unready(): string | undefined {
    const trouble = this.#diskTrouble();
    if (trouble !== undefined) return `This node cannot write to its disk: ${trouble}`;
    return this.#rejectionReason();
  }

  /** Replaces the seeds after the registry has changed. */
  applySeeds(seeds: readonly Address[]): void {
    this.#step({ type: 'seeds', seeds });
  }

  suspect(damage: DataDamage): void {
    this.integrity.scrubber.suspect(damage);
  }

  async repair(request: RepairRequest): Promise<RepairReport> {
    if (!request.dryRun) this.#requireDisk();
    return this.integrity.repairs.repair(request);
  }

  forks(): readonly Fork[] {
    return this.integrity.forks.list();
  }

  /** Accepts no segments for the log of `origin` until `resumeLog` is called. The log must be another node's. */
  holdLog(origin: string): void {
    this.#step({ type: 'hold-log', origin });
  }

  /**
   * Continues a log that was held, in its current state in the store, which ends with `adopted`. No commit of it may be
   * in progress.
   */
  resumeLog(origin: string, adopted: readonly CheckedSegment[]): void {
    this.#step({ type: 'log-replaced', origin });
    this.events.emit('logReplaced', origin, adopted);
  }

  /** Stops writing to this node's log for good. Publishes are rejected with `reason`. */
  retire(reason: string): void {
    if (this.#retired !== undefined) return;
    this.#retired = reason;
    this.#step({ type: 'retire', reason });
    this.events.emit('retired', reason);
  }

  /**
   * Stops accepting publishes, tells the peers that this node leaves, and waits until pending publishes are flushed.
   * The store and the transport stay open.
   */
  async stop(): Promise<void> {
    this.#stopping = true;
    for (const waiter of this.#waiters) this.#release(waiter, false);
    this.#step({ type: 'leave' });
    await this.#publisher.drain();
    clearTimeout(this.#timer);
  }

  async #writeRecord(record: EntryDraft, concern: WriteConcern): Promise<PublishOutcome> {
    this.#requireWritable();
    return this.#publisher.writeRecord(record, concern);
  }

  #diskTrouble(): string | undefined {
    return this.#parts.disk?.refusal?.message ?? this.replica.trouble;
  }

  #requireWritable(): void {
    const reason = this.#rejectionReason();
    if (reason !== undefined) throw new GrapevineError('UNAVAILABLE', reason, { retryAfterSeconds: 1 });
    this.#requireDisk();
  }

  #requireDisk(): void {
    const refusal = this.#parts.disk?.refusal;
    if (refusal !== undefined) throw new GrapevineError(refusal.code, refusal.message, { retryAfterSeconds: 1 });
  }

  /** Returns why publishes are rejected, apart from problems with the disk. */
  #rejectionReason(): string | undefined {
    if (this.#stopping) return 'This node is stopping.';
    if (this.#retired !== undefined) return `This node no longer accepts writes: ${this.#retired}.`;
    const { superseded } = this.replica.membership;
    if (superseded !== undefined) return `This node no longer accepts writes: ${supersededBy(superseded)}.`;
    return this.replica.hasJoined ? undefined : 'This node is asking its peers whether its log is complete.';
  }

  #ownReport(): OwnReport & Pick<Member, 'disk' | 'pruning'> {
    const { quarantined, viewRecords: mendedViews } = this.integrity.scrubber.counts;
    const { open: forks } = this.integrity.forks.counts;
    const { clock } = this.#parts;
    const startedMs = Math.round(clock.wallMs() - (clock.monotonicMs() - this.#startedMs));
    return {
      messages: this.views.count(),
      startedMs,
      ...release(),
      catchUp: this.catchUp(),
      quarantined,
      mendedViews,
      forks,
      brokenObjects: this.bodies.brokenObjects(),
      trouble: this.unready() ?? null,
      disk: this.diskUsage,
      pruning: this.pruning?.report(),
    };
  }

  #step(event: ReplicaEvent): void {
    const { clock } = this.#parts;
    const now = { wallMs: clock.wallMs(), monotonicMs: clock.monotonicMs() };
    for (const effect of this.replica.step(event, now)) this.#apply(effect);
    this.#scheduleWake(this.replica.wakeAtMs, now.monotonicMs);
    this.events.emit('stepped');
  }

  /**
   * Sets a timer only if it is due earlier than the current one. A timer that fires too early is harmless, and a new
   * timer for every datagram would cost more than most datagrams do.
   */
  #scheduleWake(atMs: number, nowMs: number): void {
    if (this.#stopping || atMs >= this.#timerAtMs) return;
    clearTimeout(this.#timer);
    this.#timerAtMs = atMs;
    const wake = (): void => {
      this.#timerAtMs = Number.POSITIVE_INFINITY;
      this.#step({ type: 'wake' });
    };
    this.#timer = setTimeout(wake, Math.max(0, Math.ceil(atMs - nowMs)));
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
        this.#advanced();
        break;
      case 'settled':
      case 'rejected':
        this.#publisher.finish(effect);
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
        this.integrity.forks.suspect(effect.sender);
        break;
      case 'contradicted':
        this.integrity.forks.suspect(effect.peer);
        break;
      case 'clock-set-back':
        this.retire(clockSetBack(effect.lastMs));
        break;
      case 'notice':
        logNotice(effect.notice, this.#parts.logger);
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
        if (this.#parts.disk?.trouble === undefined) this.#parts.logger.error({ err: error }, 'a commit failed');
        this.#step({ type: 'commit-failed', commitId, reason });
      },
    );
  }

  #openStream(effect: CatchUpEffect): CatchUpStream {
    const { verifier, segments: source, logger } = this.#parts;
    logger.info({ peer: effect.peer.name, origins: effect.origins.length }, 'catching up');
    return new CatchUpStream(effect, { source, verifier, logger, step: (event) => this.#step(event) });
  }

  #advanced(): void {
    for (const waiter of this.#waiters) {
      if (this.#covers(waiter.required)) this.#release(waiter, true);
    }
    for (const listener of this.#listeners) listener();
  }

  /** Whether this node has flushed everything that `required` covers. */
  #covers(required: Vector): boolean {
    return this.log.closedLogs.covers(this.replica.flushed.vector, required);
  }

  #release(waiter: Waiter, reached: boolean): void {
    clearTimeout(waiter.timer);
    this.#waiters.delete(waiter);
    waiter.resolve(reached);
  }
}
