import type { Checkpoint, FullStatement } from '@grapevine/shared/contracts/cluster/audit.ts';
import type { MissingLog } from '@grapevine/shared/contracts/cluster/forget.ts';
import type { DiskUsage } from '@grapevine/shared/contracts/cluster/node-space.ts';
import type { RepairReport, RepairRequest } from '@grapevine/shared/contracts/cluster/repair.ts';
import { signStatement } from '@grapevine/shared/contracts/cluster/statement.ts';
import type { Draft } from '@grapevine/shared/contracts/messages/message.ts';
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
import type { Head, HeadSigner, SignedHead } from '@grapevine/shared/log/head.ts';
import { closedLogsTopic, revocationsTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { release } from '@grapevine/shared/process/release.ts';
import type { ProgressLog } from '@grapevine/shared/progress/progress-log.ts';
import type { Bodies } from '../archive/bodies.ts';
import { signCheckpoint } from '../integrity/checkpoint.ts';
import type { Repairs } from '../integrity/corruption/repairs.ts';
import type { Scrubber } from '../integrity/corruption/scrubber.ts';
import type { ForkWatch } from '../integrity/forks/fork-watch.ts';
import { headToJson } from '../integrity/forks/signed-head.ts';
import type { EntryDraft } from '../log/entry-draft.ts';
import type { CopySource } from '../log/segment-copies.ts';
import type { MessageSchemas } from '../message-schemas/message-schemas.ts';
import type { Admission, AdmittedDraft } from '../publishing/admission.ts';
import { ErasureWriter } from '../publishing/erasure-writer.ts';
import { namesJobAuthor, withoutFalseAuthor } from '../publishing/job-author.ts';
import type { Publication, PublishOutcome, WriteConcern } from '../publishing/publisher.ts';
import { requireRightTimestamps } from '../publishing/require-right-timestamps.ts';
import type { Comparison } from '../reconciliation/comparison/comparison.ts';
import type { Members } from '../reconciliation/members/members.ts';
import type { Pruning } from '../reconciliation/pruning/pruning.ts';
import type { ClockWindow } from '../replication/core/commits/clock-window.ts';
import type { Replica } from '../replication/core/replica.ts';
import { type OwnReport, reportMembers, reportMembership } from '../replication/membership-report.ts';
import { Revocations } from '../revocations/revocations.ts';
import type { DataCorruption } from '../store/corruption.ts';
import type { WriteKind } from '../store/disk/reserve-shares.ts';
import type { LogStore } from '../store/log-store.ts';
import type { Versions } from '../views/erasure/erased-versions.ts';
import type { LoggedRevocations } from '../views/records/logged-revocations.ts';
import type { Views } from '../views/views.ts';
import type { LocalEligibility } from './local-eligibility.ts';
import type { QueueFacts } from './queue-facts.ts';
import type { ReplicaDriver } from './replica-driver.ts';
import type { StoreHealth } from './store-health.ts';

/** What finds and repairs corruption and forks in a node's logs. */
export interface Integrity {
  readonly scrubber: Scrubber;
  readonly repairs: Repairs;
  readonly forks: ForkWatch;
  /** Fetches other nodes' replicas of a segment. */
  readonly copies: CopySource;
  /** The progress of repairs, and of other long-running work. */
  readonly progress: ProgressLog;
}

export interface ClusterNodeParts {
  readonly name: string;
  readonly signer: HeadSigner;
  readonly store: LogStore;
  readonly views: Views;
  readonly bodies: Bodies;
  readonly disk: StoreHealth;
  readonly schemas: MessageSchemas;
  readonly revocations: LoggedRevocations;
  readonly driver: ReplicaDriver;
  readonly eligibility: LocalEligibility;
  readonly integrity: Integrity;
  readonly members: Members;
  readonly comparison: Comparison;
  readonly pruning: Pruning;
  readonly queues: QueueFacts;
  readonly clock: Clock;
  /** The names of the nodes that deliver jobs, for the node's status. */
  readonly voters: readonly string[];
}

/** A running node, as the HTTP layer, the work queues and the background tasks use it. */
export class ClusterNode {
  readonly name: string;
  readonly origin: string;
  readonly log: LogStore;
  readonly views: Views;
  /** The bodies of messages that the views return. */
  readonly bodies: Bodies;
  readonly schemas: MessageSchemas;
  readonly revocations: Revocations;
  readonly driver: ReplicaDriver;
  readonly replica: Replica;
  readonly eligibility: LocalEligibility;
  readonly integrity: Integrity;
  readonly comparison: Comparison;
  readonly pruning: Pruning;
  /** The last measurement, for the node's status. */
  diskUsage: DiskUsage | undefined;
  readonly #parts: ClusterNodeParts;
  readonly #erasures: ErasureWriter;
  /** When the node started, on the monotonic clock. */
  readonly #startedMs: number;

  constructor(parts: ClusterNodeParts) {
    const { views, driver } = parts;
    this.#parts = parts;
    this.#startedMs = parts.clock.monotonicMs();
    this.name = parts.name;
    this.origin = parts.signer.origin;
    this.log = parts.store;
    this.views = views;
    this.bodies = parts.bodies;
    this.schemas = parts.schemas;
    this.driver = driver;
    this.replica = driver.replica;
    this.eligibility = parts.eligibility;
    this.integrity = parts.integrity;
    this.comparison = parts.comparison;
    this.pruning = parts.pruning;
    this.revocations = new Revocations(parts.revocations, {
      write: (record, concern) => this.writeRecord(record, concern),
      members: () => this.members(),
      isFarBehind: () => this.#isStalled || this.catchUp() !== null || (!this.replica.hasJoined && views.count() === 0),
      clock: parts.clock,
    });
    this.#erasures = new ErasureWriter(views, driver.publisher, parts.members.clock);
  }

  /** See `QueueFacts.admission`. */
  get admission(): Admission | undefined {
    return this.#parts.queues.admission();
  }

  /**
   * Publishes the messages in order, all or none. Throws `OVERLOADED` if the queue is full, `RATE_LIMITED` if too many
   * writes of the author wait for replicas, `PAYLOAD_TOO_LARGE` for a body over the limit, `SCHEMA_MISMATCH`,
   * `WRONG_DATE`, and `UNAVAILABLE` if the node does not accept writes.
   */
  async publish(author: string, request: Publication): Promise<PublishOutcome> {
    this.#requireWritable();
    const { admission } = this;
    const preparing = admission?.prepare(request.messages);
    if (preparing !== undefined) await preparing;
    const messages = request.messages.some(namesJobAuthor)
      ? await Promise.all(request.messages.map((message) => withoutFalseAuthor(this, message)))
      : request.messages;
    // This wait comes last, because the cluster's first schema can arrive during the other waits.
    if (this.schemas.loading !== undefined) await this.schemas.loading;
    const outcome = await this.driver.publisher.publish(author, { ...request, messages }, admission);
    // After a pause of this machine, the replicas' acknowledgements can be the first sign that its clock is behind.
    const earliestMs = this.eligibility.members?.clocks.own.earliestTimestampMs;
    if (earliestMs !== undefined) requireRightTimestamps(outcome, earliestMs);
    return outcome;
  }

  /** Applies the rules of `publish` to a new message that is written later, with `append`. Throws like `publish`. */
  async admit(author: string, message: Draft): Promise<AdmittedDraft> {
    const { admission } = this;
    await admission?.prepare([message]);
    const checked = await withoutFalseAuthor(this, message);
    if (this.schemas.loading !== undefined) await this.schemas.loading;
    return this.driver.publisher.admit(author, checked, admission);
  }

  /**
   * Requests that all nodes erase the messages `ids` and their duplicates (`Views.copiesOf`), including nodes that
   * receive these messages later. Once this resolves, this node no longer returns the messages. Nodes that have or
   * receive any of `versions` erase those versions too. If all of `ids` are erased already, the call only waits until
   * the earlier request is replicated. Throws like `publish`.
   */
  async erase(
    requester: string,
    ids: readonly string[],
    concern: WriteConcern,
    versions: readonly Versions[] = [],
  ): Promise<PublishOutcome> {
    this.#requireWritable();
    return this.#erasures.erase(requester, ids, concern, versions);
  }

  /**
   * Appends internal records to this node's own log, all or none, in the order of the calls. Resolves with the size of
   * the log that includes them. Rejects with `DISK_FULL` if there is no free space for their `kind`.
   */
  append(records: readonly EntryDraft[], kind = kindByTopic(records), window?: ClockWindow): Promise<number> {
    return this.driver.publisher.append(records, kind, window);
  }

  /** Writes a schema or a revocation, and waits until it is replicated. Throws like `publish`. */
  async writeRecord(record: EntryDraft, concern: WriteConcern): Promise<PublishOutcome> {
    this.#requireWritable();
    return this.driver.publisher.writeRecord(record, concern, kindByTopic([record]));
  }

  /** Resolves to true once this node has everything that `required` covers, or to false after `timeoutMs`. */
  waitFor(required: Vector, timeoutMs: number): Promise<boolean> {
    return this.driver.waiters.waitFor(required, timeoutMs);
  }

  /**
   * Returns a function that tells whether all writes that have begun so far are on this node's disk, or have failed.
   */
  watchWrites(): () => boolean {
    const { nextTicket } = this.driver.publisher;
    return () => (this.replica.oldestUnflushedTicket ?? nextTicket) >= nextTicket;
  }

  /** Calls back after every commit until the returned function is called. */
  onCommit(listener: () => void): () => void {
    return this.driver.waiters.onCommit(listener);
  }

  /** Returns all members, this node first. */
  members(): readonly Member[] {
    return reportMembers(this.replica, this.#ownReport());
  }

  /** Returns the members, and the reasons why this node cannot communicate with other nodes. */
  membership(): MembersResponse {
    return reportMembership(this.replica, this.#ownReport(), this.#parts.clock.monotonicMs());
  }

  /** Returns the logs of which the member that writes to `origin` has reported more entries than this node has. */
  missingFrom(origin: string): readonly MissingLog[] {
    const { flushed } = this.replica;
    const lacking = [...this.replica.undeliveredBy(origin)];
    return lacking.map(([log, reported]) => ({ origin: log, reported, held: flushed.size(log) }));
  }

  /** Returns a member that gossip no longer lists, but that this node still waits for before it destroys anything. */
  unlistedMember(name: string): Pick<Member, 'name' | 'origin' | 'state'> | undefined {
    const origin = this.#parts.members.roster.originOf(name);
    const isListed = this.replica.members().some((member) => member.name === name);
    return origin === undefined || isListed ? undefined : { name, origin, state: 'dead' };
  }

  /** Removes a member that is dead or has left from the member lists of all nodes, and from this node's roster. */
  async forget(name: string): Promise<void> {
    const { roster } = this.#parts.members;
    this.driver.forget(name);
    roster.forget(name);
    await roster.save();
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

  /** Returns the newest flushed head of an origin. Undefined if this node has no entries of that origin. */
  head(origin: string): SignedHead | undefined {
    return this.replica.flushed.head(origin);
  }

  /** Signs a flushed head of any log as a C2SP checkpoint, with this node's key. */
  checkpoint(head: Head): Checkpoint {
    return signCheckpoint(head, this.#parts.signer);
  }

  /** Signs the members and the flushed heads together with an auditor's nonce. */
  statement(nonce: string): FullStatement {
    const { node, root, heads } = this.heads();
    return { ...signStatement(nonce, { node, root, members: this.members() }, this.#parts.signer), heads };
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

  /** Returns why the node cannot serve reads and writes, or undefined if it can. */
  unready(): string | undefined {
    return this.eligibility.whyIneligible('accept')?.found;
  }

  /** Reports corrupted data that a read found. The node examines the data, takes it out of service and repairs it. */
  suspect(corruption: DataCorruption): void {
    this.integrity.scrubber.suspect(corruption);
  }

  /**
   * Checks the stored data immediately and repairs corruption. Throws `REPAIR_UNDER_WAY` during another repair, or the
   * reason if the disk accepts no writes.
   */
  async repair(request: RepairRequest): Promise<RepairReport> {
    if (!request.dryRun) this.#requireDisk();
    return this.integrity.repairs.repair(request);
  }

  /** Returns every fork that this node remembers, open forks first. */
  forks(): readonly Fork[] {
    return this.integrity.forks.list();
  }

  /** See `ReplicaDriver.stop`. */
  stop(): Promise<void> {
    return this.driver.stop();
  }

  get #isStalled(): boolean {
    return this.driver.stalledMs !== undefined;
  }

  #requireWritable(): void {
    const ineligible = this.eligibility.whyIneligible('accept');
    if (ineligible === undefined) return;
    // Disk trouble has its own error codes. A disk that is merely full may still take revocations and erasures.
    if (ineligible.reason === 'disk-trouble') this.#requireDisk();
    else throw new GrapevineError('UNAVAILABLE', ineligible.found, { retryAfterSeconds: 1 });
  }

  #requireDisk(): void {
    const refusal = this.#parts.disk.refusal;
    if (refusal !== undefined) throw new GrapevineError(refusal.code, refusal.message, { retryAfterSeconds: 1 });
  }

  #ownReport(): OwnReport &
    Pick<Member, 'damage' | 'disk' | 'pruning' | 'agreement' | 'voters' | 'unfitness' | 'progress'> {
    const { quarantined, viewRecords: mendedViews, history: damage } = this.integrity.scrubber.counts;
    const { open: forks } = this.integrity.forks.counts;
    const { clock } = this.#parts;
    const startedMs = Math.round(clock.wallMs() - (clock.monotonicMs() - this.#startedMs));
    return {
      messages: this.views.count(),
      startedMs,
      ...release(),
      catchUp: this.catchUp(),
      progress: this.integrity.progress.running,
      quarantined,
      mendedViews,
      damage,
      forks,
      brokenObjects: this.bodies.brokenObjects(),
      trouble: this.unready() ?? null,
      disk: this.diskUsage,
      pruning: this.pruning.report(),
      agreement: this.comparison.report(),
      voters: this.#parts.voters,
      unfitness: this.eligibility.whyIneligible('own'),
    };
  }
}

/**
 * Returns the `WriteKind` of records whose writer names none. The kind decides how much of the disk's reserved space
 * the records may use.
 */
function kindByTopic(records: readonly EntryDraft[]): WriteKind {
  if (records.every(({ topic }) => topic === revocationsTopic)) return 'revocation';
  return records.every(({ topic }) => topic === closedLogsTopic) ? 'upkeep' : 'new';
}
