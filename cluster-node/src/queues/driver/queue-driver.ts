import type { Ineligibility } from '@grapevine/shared/contracts/cluster/ineligibility.ts';
import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { erasuresTopic, queuesTopic } from '@grapevine/shared/log/internal-topics.ts';
import type { Clock, Timer } from '@grapevine/shared/ports/clock.ts';
import type { Cpu } from '@grapevine/shared/ports/cpu.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import type { Logger } from 'pino';
import type { Bodies } from '../../archive/bodies.ts';
import type { EntryDraft } from '../../log/entry-draft.ts';
import type { LogPosition } from '../../log/log-position.ts';
import type { MemberDigest } from '../../network/wire/messages.ts';
import { hasHashOnlyEntries } from '../../reconciliation/comparison/hash-only-entries.ts';
import type { ClockWindow } from '../../replication/core/commits/clock-window.ts';
import type { Endorsement } from '../../replication/core/gossip/peer-knowledge.ts';
import type { Now } from '../../replication/core/ports.ts';
import { DataCorruption, unlessCorrupted } from '../../store/corruption.ts';
import type { WriteKind } from '../../store/disk/reserve-shares.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import type { CheckedSegment } from '../../store/log-store.ts';
import { erasedBy } from '../../views/erasure/requested-erasures.ts';
import type { Views } from '../../views/views.ts';
import type { OwnerRequest, QueueEffect, QueueEvent } from '../core/events.ts';
import type { MessageReader } from '../core/message.ts';
import { Progress } from '../core/ownership/progress.ts';
import { preferredOwner } from '../core/ownership/slots.ts';
import type { VoteResponse } from '../core/ownership/voter.ts';
import type { StoredPlan } from '../core/plans/plan.ts';
import { planIn } from '../core/plans/plan-bytes.ts';
import { refusalDrafts } from '../core/plans/refusals.ts';
import { Queues, type QueuesPorts } from '../core/queues.ts';
import { decodeRecord, encodeRecord } from '../core/records/record-bytes.ts';
import type { PlacedRecord } from '../core/records/records.ts';
import { DeadLetterDrafts } from './dead-letter-drafts.ts';
import { JobChanges } from './job-changes.ts';
import { MajorityWait } from './majority-wait.ts';
import { type NewFailure, newFailuresIn } from './new-failures.ts';
import { QueueCounts } from './queue-counts.ts';
import { isGone } from './reading/gone-messages.ts';
import type { RecentMessages } from './reading/recent-messages.ts';
import { readPlans, readQueueRecords } from './reading/stored-records.ts';
import type { StoredResults } from './reading/stored-results.ts';
import { type AskVoter, type Rank, rankOf, type Vote, type VoteQuestion, Voters } from './voters.ts';

export interface QueueDriverOptions {
  readonly name: string;
  readonly origin: string;
  /** The boot epoch of this process. */
  readonly boot: number;
  /** Names of the nodes that vote. */
  readonly voters: readonly string[];
  readonly leaseMs: number;
  /** Whether this node may have forgotten what it voted on. */
  readonly hasLostVotes: boolean;
}

/** The node as the queues see it. */
export interface QueueNode {
  /** Whether this node knows that its own log is complete. */
  hasJoined(): boolean;
  /** Whether its disk accepts writes. */
  canWrite(): boolean;
  /** Why this node should not own slots. */
  ineligibility(): Ineligibility | undefined;
  /** What is on disk of each log. */
  flushed(): Vector;
  members(): readonly MemberDigest[];
  /** How many entries of this node's log the member with this origin has on disk. */
  heldBy(origin: string): number;
  endorsementOf(origin: string): Endorsement | undefined;
  /** The size of this node's log up to the last entry whose writer has asked for replicas. */
  awaitedSize(): number;
  /**
   * Appends entries to this node's log, all or none, in the order of the calls. Resolves with the size of the log that
   * includes the entries. Rejects with `DISK_FULL` if there is no free space for their `kind`.
   */
  append(drafts: readonly EntryDraft[], kind: WriteKind, window?: ClockWindow): Promise<number>;
  suspect(corruption: DataCorruption): void;
  readonly bodies: Bodies;
}

export interface QueueDriverParts extends Pick<QueuesPorts, 'keys' | 'usualMs'> {
  readonly options: QueueDriverOptions;
  readonly node: QueueNode;
  /** Everything that is flushed. */
  readonly store: KeyValueReader;
  readonly views: Pick<Views, 'entry' | 'locate' | 'hasEnded'>;
  readonly reader: MessageReader;
  readonly results: StoredResults;
  /** The cache from which `reader` takes new messages. */
  readonly recent: Pick<RecentMessages, 'add' | 'logReplaced' | 'clear'>;
  readonly askVoter: AskVoter;
  /** Called when this node votes again after a loss of its data. Throws if the disk fails. */
  readonly onVotesRecovered: () => void;
  /** This clock has to advance while the machine is suspended. */
  readonly clock: Clock;
  readonly random: Random;
  readonly cpu: Cpu;
  readonly logger: Logger;
}

/**
 * How long the agreement of a voter lasts, in milliseconds. With a shorter time, other nodes would take over sooner
 * after a crash, but a node would lose its groups whenever it pauses briefly.
 */
const voteMs = 2_000;
/** The longest time for which a worker can have a message. */
const maxLeaseMs = 12 * 3_600_000;
/** The delay after the first failed attempt. */
const retryMs = 1_000;
/**
 * Records of a group between two checkpoints. More frequent checkpoints would be expensive, because each repeats the
 * records of all unsettled messages.
 */
const checkpointEvery = 1_000;
/** Time between two reviews of the members. Noticing a dead node takes two seconds, so more reviews would not help. */
const reviewMs = 200;
/**
 * For how long the readiness of a starting voter waits for it to become eligible, in milliseconds. That usually takes a
 * moment, and the next voter should not be stopped before. Copying a long history must not delay the start.
 */
const becomeEligibleMs = 3_000;
/** A smaller change of the wall clock, in milliseconds, can wait for the next review. */
const clockStepMs = 1_000;
/** Time after which records that could not be read are tried again. Repairs take seconds. */
const reloadMs = 5_000;
/** Longest time for handing over all groups: claims, votes and releases take a few tenths of a second. */
const handOverMs = 1_500;
const handOverCheckMs = 20;

type WithoutTicket<Event> = Event extends OwnerRequest ? Omit<Event, 'ticket'> : never;
/** What a worker or a conditional publish wants. */
export type QueueRequest = WithoutTicket<OwnerRequest>;
type WriteEffect = Extract<QueueEffect, { readonly writeId: number }>;
export type QueueResponse = Extract<QueueEffect, { readonly ticket: number }> & {
  /** Set if the request was refused because a write has failed, and its sender has to learn why. */
  readonly failure?: GrapevineError;
};

/** Connects the core of the work queues to the node: its log, its peers and its clock. */
export class QueueDriver {
  readonly counts = new QueueCounts();
  readonly progress = new Progress();
  readonly clock: Clock;
  readonly jobChanges: JobChanges;
  readonly voters: Voters;
  /** Called for each failed attempt, once its record is on this node's disk. */
  onFailure: ((failure: NewFailure) => void) | undefined;
  readonly #parts: QueueDriverParts;
  readonly #deadLetters: DeadLetterDrafts;
  readonly #majorityWait: MajorityWait;
  readonly #ownSizeAtStart: number;
  /**
   * Whether this node's disk was restored from a backup, which shows in its own log having grown by entries from peers.
   * This is decided only once, when the node has joined, because its own writes make the log grow afterwards.
   */
  #wasRestored: boolean | undefined;
  /** Undefined until this node knows that its own log is complete and has read all records. */
  #queues: Queues | undefined;
  /** The future `#queues`, while the records are being read. */
  #loading: Queues | undefined;
  /** The size of each log, as far as the core has been told. */
  readonly #applied = new Map<string, number>();
  /** How many entries of this node's log each voter had when the queues were last told. */
  readonly #held = new Map<string, number>();
  /** The endorsement of each voter that the queues were last told. */
  readonly #endorsements = new Map<string, Endorsement>();
  readonly #open = new Map<number, (response: QueueResponse) => void>();
  readonly #stop = new AbortController();
  #ticket = 0;
  #vote: VoteResponse | undefined;
  #available: readonly string[] = [];
  #owners: readonly string[] = [];
  #ineligibility: Ineligibility | undefined;
  /**
   * Until when readiness waits for this voter to become eligible. Undefined until this voter has found out which voters
   * are available. Before that, it would claim the groups of other voters.
   */
  #eligibleByMs: number | undefined;
  /** Whether a request has asked for the first owner of a slot. */
  #isWanted = false;
  #reviewAtMs = 0;
  /** The wall clock minus the monotonic clock, when that last changed by a step. */
  #clockOffsetMs = 0;
  #loadAtMs = 0;
  #timer: Timer | undefined;
  #timerAtMs = Number.POSITIVE_INFINITY;
  #isLeaving = false;

  constructor(parts: QueueDriverParts) {
    const { options, node, askVoter } = parts;
    this.#parts = parts;
    this.clock = parts.clock;
    this.jobChanges = new JobChanges(parts.clock, parts.random);
    this.#deadLetters = new DeadLetterDrafts(parts.views, node.bodies, parts.clock, (corruption) =>
      node.suspect(corruption),
    );
    this.#majorityWait = new MajorityWait(() => this.#heldByMajority(), parts.clock);
    this.#ownSizeAtStart = node.flushed().get(options.origin) ?? 0;
    this.voters = new Voters({
      name: options.name,
      voters: options.voters,
      members: () => node.members(),
      canWrite: () => node.canWrite(),
      rank: () => this.#rank,
      isUsed: () => this.#isWanted || this.#queues?.isUsed === true,
      clock: parts.clock,
      isRecovering: () => this.#queues?.isRecovering ?? false,
      ask: (voter, request, timeoutMs) => {
        const { name, boot } = options;
        return askVoter(voter, this.#isLeaving ? { ...request, leaving: { name, boot } } : request, timeoutMs);
      },
      onResponse: (from, response) => this.#step({ type: 'vote-response', from, response }),
    });
  }

  get nodeName(): string {
    return this.#parts.options.name;
  }

  get hasStarted(): boolean {
    return this.#queues !== undefined;
  }

  /**
   * Whether this voter still reads the records, asks the other voters for the first time, or is about to become
   * eligible. Until that ends, no other voter should be restarted.
   */
  get isAboutToVote(): boolean {
    const { name, voters } = this.#parts.options;
    // A voter whose records are corrupted (`#loadAtMs` is set) does not count. The repair may need other nodes, so
    // their start must not wait for this voter.
    if (this.#loadAtMs !== 0 || !voters.includes(name)) return false;
    return this.#eligibleByMs === undefined || this.clock.monotonicMs() < this.#eligibleByMs;
  }

  /** The core, for reading its state. Throws `UNAVAILABLE` while this node is starting. */
  get queues(): Queues {
    if (this.#queues !== undefined) return this.#queues;
    throw new GrapevineError('UNAVAILABLE', 'The work queues of this node are starting.', { retryAfterSeconds: 1 });
  }

  /** The voters that run and take part. */
  get available(): readonly string[] {
    return this.#available;
  }

  /** Whether any voter may own slots, as far as this node knows. */
  get hasOwners(): boolean {
    return this.#owners.length > 0;
  }

  /** Returns the voter that should claim a slot without an owner. From now on, this node watches the other voters. */
  firstOwnerOf(slot: number): string | undefined {
    this.#isWanted = true;
    const owner = preferredOwner(slot, this.#owners);
    // This node may doubt that voter, but the other voters do not watch each other yet, and would never agree with that
    // doubt. So the slot goes to whichever voter claims it, and that claim makes the voters watch each other.
    return owner !== undefined && this.voters.assessment().doubts.includes(owner) ? undefined : owner;
  }

  /** Whether this node reaches enough voters that do not abstain. */
  get hasQuorum(): boolean {
    return this.voters.isMajority(this.#available);
  }

  /** Whether this node delivers the messages of a group, or could soon. Otherwise workers should not wait here. */
  isWorthWaiting(group: string): boolean {
    const isEligible = this.#available.includes(this.nodeName) && this.hasQuorum;
    return isEligible || this.queues.mayDeliver(group, this.now().monotonicMs);
  }

  /** Explains for operators why too few voters are available. */
  get missingVoters(): string {
    return this.voters.explainMissing(this.#available);
  }

  now(): Now {
    return { wallMs: this.clock.wallMs(), monotonicMs: this.clock.monotonicMs() };
  }

  /** Call this after every step of the node. It costs next to nothing while no records wait for voters. */
  review(): void {
    if (this.#stop.signal.aborted) return;
    this.#majorityWait.review();
    if (this.#queues?.isConfirming === true || this.progress.isWaiting) this.#noteHolders();
    const nowMs = this.clock.monotonicMs();
    if (this.#queues === undefined) {
      if (this.#loading === undefined && nowMs >= this.#loadAtMs && this.#parts.node.hasJoined()) void this.#start();
      return;
    }
    if (nowMs < this.#reviewAtMs) return;
    this.#reviewProgress(nowMs);
    this.#reviewEligibility();
    const { name } = this.#parts.options;
    const available = this.voters.available().filter((voter) => !this.#isLeaving || voter !== name);
    if (this.#eligibleByMs === undefined && !this.voters.hasTriedAll) return;
    const isPassing = ['asking', 'behind', 'unchecked-holes'].includes(this.#ineligibility?.reason ?? '');
    this.#eligibleByMs = isPassing ? (this.#eligibleByMs ?? nowMs + becomeEligibleMs) : 0;
    this.#reviewAtMs = nowMs + reviewMs;
    const owners = this.voters.owners(available);
    if (available.join() === this.#available.join() && owners.join() === this.#owners.join()) return;
    this.#available = available;
    this.#owners = owners;
    this.#step({ type: 'nodes', available, owners });
  }

  /** Call this when the node's eligibility may have changed. */
  reviewNow(): void {
    this.#reviewAtMs = 0;
    this.review();
  }

  /** Call this with the segments of every commit. */
  committed(segments: readonly CheckedSegment[]): void {
    if (this.#queues === undefined && this.#loading === undefined) return;
    const records: PlacedRecord[] = [];
    const plans: StoredPlan[] = [];
    const topics = new Set<string>();
    for (const { entries } of segments) {
      for (const entry of entries) {
        if (entry === undefined) continue;
        const { topic, body } = entry;
        const record = topic === queuesTopic && body !== undefined ? decodeRecord(body) : undefined;
        const plan = planIn(entry);
        if (record !== undefined) records.push({ origin: entry.origin, seq: entry.seq, record });
        else if (plan !== undefined) plans.push(plan);
        else topics.add(topic);
      }
    }
    if (this.#loading !== undefined) {
      this.#loading.known.apply(records);
      this.#loading.known.plans.apply(plans);
      return;
    }
    // Hash-only entries can make this node ineligible. The queues must learn that at once, or they would mistake those
    // entries for absent messages.
    if (segments.some(({ segment }) => hasHashOnlyEntries(segment))) this.#reviewEligibility();
    this.#parts.recent.add(segments);
    const sizes = segments
      .map(({ segment: { origin, head } }) => ({ origin, size: head.size }))
      .filter(({ origin, size }) => size > (this.#applied.get(origin) ?? 0));
    for (const { origin, size } of sizes) this.#applied.set(origin, size);
    this.#step({ type: 'flushed', sizes, records, plans, topics: [...topics], written: [] });
    for (const { record } of records) this.jobChanges.noteRecord(record);
    if (topics.has(erasuresTopic)) this.#noteErasures(segments);
  }

  /**
   * Call this when the end of a forked log was removed. `adopted` are the segments that replace that end, which are
   * part of no commit.
   */
  logReplaced(origin: string, adopted: readonly CheckedSegment[]): void {
    this.#parts.recent.logReplaced(origin);
    this.committed(adopted);
    const size = this.#parts.node.flushed().get(origin) ?? 0;
    this.#applied.set(origin, size);
    this.#step({ type: 'log-replaced', origin, size });
  }

  /** Responds to another node that claims groups. Throws `UNAVAILABLE` while this node is starting. */
  vote({ leaving, wantsGroups, ...request }: VoteQuestion): Vote {
    if (leaving !== undefined) this.voters.noteLeaving(leaving.name, leaving.boot);
    this.#vote = undefined;
    this.#step({ type: 'vote-request', from: '', request });
    const vote = this.#vote as VoteResponse | undefined;
    if (vote !== undefined) {
      const groups = wantsGroups && this.queues.known.groups.topicsOfAll();
      return { ...vote, ...this.voters.assessment(), waitMs: this.progress.waitMs, groups };
    }
    throw new GrapevineError('UNAVAILABLE', 'This node does not vote yet, because it is starting.', {
      retryAfterSeconds: 1,
    });
  }

  /**
   * Resolves with the response of the core. If one of the signals is aborted before, a worker that waits for messages
   * gets no messages.
   */
  request(request: QueueRequest, ...signals: readonly AbortSignal[]): Promise<QueueResponse> {
    const ticket = ++this.#ticket;
    const { promise, resolve } = Promise.withResolvers<QueueResponse>();
    this.#open.set(ticket, resolve);
    this.#step({ ...request, ticket });
    // Most requests have their response by now, and listening to the signals would cost more than the request itself.
    if (!this.#open.has(ticket) || signals.length === 0) return promise;
    const cancel = (): void => {
      if (!this.#open.delete(ticket)) return;
      this.#step({ type: 'cancel', ticket, group: request.group });
      resolve({ type: 'leased', ticket, deliveries: [] });
    };
    if (signals.some(({ aborted }) => aborted)) cancel();
    for (const signal of signals) signal.addEventListener('abort', cancel, { once: true });
    return promise.finally(() => {
      for (const signal of signals) signal.removeEventListener('abort', cancel);
    });
  }

  /**
   * Resolves with whether a majority of the voters has the jobs that this node has stored for publishers who wait for
   * replicas. Until then, no worker may get these jobs: a publisher that gets no acknowledgements tries another node,
   * and the next owner would deliver that copy under another id. The wait ends when the voters' agreement to this owner
   * would have lapsed.
   */
  awaitReplicasOf(jobs: readonly LogPosition[]): Promise<boolean> {
    const { options, node } = this.#parts;
    const awaited = jobs.filter(({ origin, seq }) => origin === options.origin && seq < node.awaitedSize());
    return this.#majorityWait.until(Math.max(0, ...awaited.map(({ seq }) => seq + 1)), voteMs);
  }

  /**
   * Lets other voters take over the groups of this node, which is about to stop. Their workers keep their jobs and
   * hardly notice.
   */
  async handOver(): Promise<void> {
    if (this.#queues?.isOwner !== true || this.#available.length < 2) return;
    this.#isLeaving = true;
    this.#reviewAtMs = 0;
    this.voters.ask(this.#available, { requestId: 0, claims: [] });
    const deadlineMs = this.clock.monotonicMs() + handOverMs;
    // If all voters are stopping, no node can take over the groups.
    const mayEnd = (): boolean => this.#queues?.isOwner !== true || this.#available.length === 0;
    while (!mayEnd() && this.clock.monotonicMs() < deadlineMs) await pause(handOverCheckMs, undefined, this.clock);
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    this.#timer?.close();
  }

  async #start(): Promise<void> {
    const { node, store, logger } = this.#parts;
    const queues = this.#newQueues();
    this.#loading = queues;
    try {
      for await (const records of readQueueRecords(store, this.#stop.signal)) queues.known.apply(records);
      for await (const plans of readPlans(store, this.#stop.signal)) queues.known.plans.apply(plans);
    } catch (error) {
      if (!(error instanceof DataCorruption)) throw error;
      node.suspect(error);
      this.#loadAtMs = this.clock.monotonicMs() + reloadMs;
      logger.error({ err: error }, 'the records of the work queues cannot be read; waiting for their repair');
      return;
    } finally {
      this.#loading = undefined;
    }
    if (this.#stop.signal.aborted) return;
    this.#queues = queues;
    const sizes = Array.from(node.flushed(), ([origin, size]) => ({ origin, size }));
    for (const { origin, size } of sizes) this.#applied.set(origin, size);
    this.#step({ type: 'flushed', sizes, records: [], topics: [], written: [] });
    this.review();
  }

  get #rank(): Rank {
    return rankOf(this.#ineligibility);
  }

  #reviewProgress(nowMs: number): void {
    const { options, usualMs, cpu } = this.#parts;
    const othersMs = this.voters.waitsOfOthers(this.#available);
    this.progress.review(this.queues.stalledSinceMs, othersMs, nowMs, cpu.isBusy);
    const takesPart = this.#available.includes(options.name) && this.#rank !== 'unfit';
    if (!takesPart || !this.progress.needsProbe(othersMs, nowMs)) return;
    // The probe is a record with an empty list of refusals, because that has no effect, and all releases erase it. A
    // probe that fails is simply repeated.
    void this.#appendTimed(refusalDrafts([], usualMs(), options.name), 'new');
  }

  /** Like `QueueNode.append`, and tells `progress` of the write. */
  #appendTimed(drafts: readonly EntryDraft[], kind: WriteKind, window?: ClockWindow): Promise<number> {
    const appended = this.#parts.node.append(drafts, kind, window);
    const bytes = drafts.reduce((sum, { body }) => sum + body.length, 0);
    const write = this.progress.begin(bytes, this.clock.monotonicMs());
    appended.then(
      (size) => {
        write.size = size;
        this.progress.held(this.queues.heldByMajority, this.clock.monotonicMs());
      },
      () => this.progress.failed(write, this.clock.monotonicMs()),
    );
    return appended;
  }

  #reviewEligibility(): void {
    const couldDecide = this.#rank !== 'unfit';
    this.#ineligibility = this.#parts.node.ineligibility();
    const mayDecide = this.#rank !== 'unfit';
    if (mayDecide === couldDecide) return;
    // Messages that were fetched again meanwhile were part of no commit, so they are missing from the cache.
    if (mayDecide) this.#parts.recent.clear();
    this.#step({ type: 'eligibility', mayDecide });
  }

  /** A clock that has stepped can make this node ineligible. The queues must learn that before they use its time. */
  #reviewClock({ wallMs, monotonicMs }: Now): void {
    const offsetMs = wallMs - monotonicMs;
    if (Math.abs(offsetMs - this.#clockOffsetMs) <= clockStepMs) return;
    this.#clockOffsetMs = offsetMs;
    this.#reviewEligibility();
  }

  #newQueues(): Queues {
    const { options, node, reader, results, keys, usualMs, random } = this.#parts;
    // If other nodes had entries of this node's own log that were missing from its disk, this node was restored from a
    // backup.
    this.#wasRestored ??= (node.flushed().get(options.origin) ?? 0) > this.#ownSizeAtStart;
    const times = { voteMs, leaseMs: options.leaseMs, maxLeaseMs, retryMs, checkpointEvery };
    return new Queues(
      { ...options, ...times, hasLostData: options.hasLostVotes || this.#wasRestored },
      {
        reader,
        results,
        keys,
        usualMs,
        random,
        isGone: (group, position, runMs) => isGone(this.#parts, group, position, runMs),
        canCopy: (position) => this.#deadLetters.canCopy(position),
      },
    );
  }

  /** `failure`: the cause of a `write-failed` event, for the requests that waited for the write. */
  #step(event: QueueEvent, failure?: GrapevineError): void {
    const queues = this.#queues;
    if (queues === undefined || this.#stop.signal.aborted) return;
    const now = this.now();
    this.#reviewClock(now);
    const wasRecovering = queues.isRecovering;
    for (const effect of queues.step(event, now)) this.#carryOut(effect, failure);
    if (this.progress.isWaiting) this.progress.held(queues.heldByMajority, now.monotonicMs);
    if (wasRecovering && !queues.isRecovering) this.#noteRecovery();
    this.#scheduleWake(queues.wakeAtMs);
  }

  #noteRecovery(): void {
    try {
      this.#parts.onVotesRecovered();
    } catch (error) {
      this.#parts.logger.warn({ err: error }, 'this voter will abstain once more after its next start');
    }
  }

  /** A timer that fires too early is harmless, so a later time needs no new timer. */
  #scheduleWake(atMs: number): void {
    if (atMs >= this.#timerAtMs) return;
    this.#timer?.close();
    this.#timerAtMs = atMs;
    const wake = (): void => {
      this.#timerAtMs = Number.POSITIVE_INFINITY;
      this.#step({ type: 'wake' });
    };
    const delayMs = Math.ceil(atMs - this.now().monotonicMs);
    this.#timer = this.clock.setTimer(wake, Math.max(1, delayMs));
  }

  #carryOut(effect: QueueEffect, failure: GrapevineError | undefined): void {
    this.counts.note(effect);
    if (effect.type === 'write' || effect.type === 'append') this.#write(effect);
    else if (effect.type === 'ask') this.voters.ask(effect.voters, effect.request);
    else if (effect.type === 'respond') this.#vote = effect.response;
    else {
      const respond = this.#open.get(effect.ticket);
      this.#open.delete(effect.ticket);
      respond?.(failure !== undefined && effect.type === 'refused' ? { ...effect, failure } : effect);
    }
  }

  #write(effect: WriteEffect): void {
    const { writeId } = effect;
    const failures = effect.type === 'write' ? newFailuresIn(effect, this.queues) : [];
    this.#append(effect).then(
      (size) => {
        if (effect.type === 'write') this.counts.noteWritten(failures.length, effect.deadLetters.length);
        for (const failure of failures) this.onFailure?.(failure);
        this.#step({ type: 'flushed', sizes: [], records: [], topics: [], written: [{ writeId, size }] });
      },
      (error: unknown) => {
        // Two failures are passed on to the callers instead of being logged: a full disk, which `DiskReserve` logs
        // once, and a failed write for conditional publishes (`append`), which is retried often.
        const isPassedOn = error instanceof GrapevineError && (error.code === 'DISK_FULL' || effect.type === 'append');
        if (!isPassedOn) this.#parts.logger.warn({ err: error }, 'records of the work queues were not written');
        this.#step({ type: 'write-failed', writeId }, isPassedOn ? error : undefined);
      },
    );
  }

  /** Has to call `append` before it returns, because the records must be in the order of the effects. */
  async #append(effect: WriteEffect): Promise<number> {
    const { options, results } = this.#parts;
    if (effect.type === 'append') return await this.#appendTimed(effect.drafts, effect.kind, effect.window);
    const { records, deadLetters, kind } = effect;
    const drafts = deadLetters.length === 0 ? [] : this.#deadLetters.draftsOf(deadLetters);
    const author = `node:${options.name}`;
    for (const record of records) {
      if (record.kind === 'result') {
        drafts.push(results.draftOf(record, author));
        continue;
      }
      for (const body of encodeRecord(record)) {
        drafts.push({ topic: queuesTopic, author, contentType: 'application/octet-stream', headers: {}, body });
      }
    }
    return await this.#appendTimed(drafts, kind);
  }

  #noteErasures(segments: readonly CheckedSegment[]): void {
    const erased = segments.flatMap(({ entries }) =>
      entries.flatMap((entry) => (entry === undefined ? [] : erasedBy(entry))),
    );
    const messages = erased.flatMap(({ id, topic }) => {
      const position = unlessCorrupted(() => this.#parts.views.locate(id));
      return position === undefined ? [] : [{ ...position, topic }];
    });
    this.#step({ type: 'erased', messages });
    this.jobChanges.noteErased(messages);
  }

  #heldByMajority(): number {
    this.#noteHolders();
    return this.queues.heldByMajority;
  }

  #noteHolders(): void {
    for (const { name, origin } of this.voters.others()) {
      const endorsement = this.#parts.node.endorsementOf(origin);
      if (endorsement !== undefined && endorsement !== this.#endorsements.get(name)) {
        this.#endorsements.set(name, endorsement);
        this.#held.set(name, Math.max(endorsement.size, this.#held.get(name) ?? 0));
        this.#step({ type: 'endorsed', voter: name, endorsement });
      }
      const size = this.#parts.node.heldBy(origin);
      if (size <= (this.#held.get(name) ?? 0)) continue;
      this.#held.set(name, size);
      this.#step({ type: 'held', voter: name, size });
    }
  }
}
