import type { Random } from '@grapevine/shared/ports/random.ts';
import type { Now } from '../../replication/core/ports.ts';
import { AbandonedCalls } from './abandoned-calls.ts';
import { ChangeMarks } from './change-marks.ts';
import { ChangeWriter } from './change-writer.ts';
import { Checkpoints } from './checkpoints.ts';
import { ClaimBoard } from './claim-board.ts';
import { type Confirmation, Confirmations, type Confirmed } from './confirmations.ts';
import { DeliveryRates } from './delivery-rates.ts';
import { Effects } from './effects.ts';
import type { DeadLetter, QueueEffect, QueueEvent } from './events.ts';
import {
  type Change,
  type ChangePlan,
  type ChangePorts,
  isSameReading,
  planChange,
  planRestatement,
} from './group-changes.ts';
import type { LeaseOptions } from './group-ports.ts';
import { GroupQueue } from './group-queue.ts';
import type { GroupState } from './group-state.ts';
import { Groups } from './groups.ts';
import { Inheritance } from './inheritance.ts';
import { cancelJob, leaseJob } from './job-control.ts';
import type { JobResult, ResultReader } from './job-result.ts';
import { type JobStatePorts, JobStates } from './job-states.ts';
import { leaseMsOf } from './leases.ts';
import type { MessageReader } from './message.ts';
import { Ownership, type OwnershipOptions } from './ownership.ts';
import { PendingChanges } from './pending-changes.ts';
import { PlaceMap } from './place-map.ts';
import type { Claim, GroupRecord, Place, PlacedRecord, QueueRecord, Token, UnknownLeases } from './records.ts';
import { slotOf } from './slots.ts';
import { Timers } from './timers.ts';
import { UnaccountedClaims } from './unaccounted-claims.ts';
import { majorityOf, Voter } from './voter.ts';
import type { WaitingReason } from './waiting-reason.ts';

export interface QueuesOptions extends OwnershipOptions, LeaseOptions {
  /** Whether this node's disk was lost or restored from a backup since it last voted. */
  readonly hasLostData: boolean;
  /** Records of a group between two checkpoints. */
  readonly checkpointEvery: number;
}

export interface QueuesPorts {
  readonly reader: MessageReader;
  readonly results: ResultReader;
  readonly random: Random;
  /** Whether a message was erased, or is not repeated any more for this group. Reads from the disk. */
  readonly isGone: (group: string, place: Place, runMs: number) => boolean;
}

/**
 * Groups in memory at the same time. Clients choose their names, so there has to be a limit. An idle group takes a few
 * kilobytes.
 */
const maxQueues = 20_000;
/** Time after which a group without workers is removed from memory. Workers that poll need it again sooner. */
const idleMs = 60_000;

/** A slot that this node owns. */
interface Tenure {
  readonly claim: Claim;
  readonly inherited: Inheritance;
  readonly checkpoints: Checkpoints;
  readonly changes: ChangeWriter;
  readonly jobs: JobStates;
  /** Monotonic time at which the leases that earlier owners did not write down have ended, and a record can say so. */
  accountAtMs: number;
  readonly damageFoundMs: PlaceMap<number>;
  readonly rates: DeliveryRates;
  /** Groups with workers. */
  readonly queues: Map<string, GroupQueue>;
}

/**
 * The work queues of a node as a state machine, like `Replica`: events go in, effects come out. Times are those of `Now`; its
 * monotonic clock also has to advance while the machine is suspended.
 *
 * A message of a group is delivered until it is settled, and never after a response has called it settled.
 */
export class Queues {
  readonly #options: QueuesOptions;
  readonly #ports: QueuesPorts;
  readonly #applied = new Map<string, number>();
  readonly #board = new ClaimBoard();
  readonly #groups = new Groups();
  readonly #changes = new PendingChanges();
  readonly #marks = new ChangeMarks();
  readonly #unaccounted = new UnaccountedClaims();
  readonly #abandoned = new AbandonedCalls();
  readonly #voter: Voter;
  readonly #ownership: Ownership;
  readonly #confirmations: Confirmations;
  readonly #tenures = new Map<number, Tenure>();
  /** Queues in which something may have changed. */
  readonly #touched = new Set<GroupQueue>();
  /** Queues that wait for this node's right to deliver. */
  readonly #stalled = new Set<GroupQueue>();
  readonly #timers = new Timers<GroupQueue>();
  /** When queues without workers were first seen so. */
  readonly #idleSinceMs = new Map<GroupQueue, number>();
  #queueCount = 0;
  #deliveries = 0;
  readonly #effects = new Effects();

  constructor(options: QueuesOptions, ports: QueuesPorts) {
    this.#options = options;
    this.#ports = ports;
    const { name, voters, hasLostData } = options;
    this.#confirmations = new Confirmations(voters);
    this.#voter = new Voter(name, voters, hasLostData, this.#board, this.#applied);
    this.#ownership = new Ownership(options, {
      board: this.#board,
      voter: this.#voter,
      applied: this.#applied,
      random: ports.random,
      isConfirming: (slot) => this.#confirmations.isConfirming(slot),
    });
  }

  /** Applies records that are on disk, before the first event. There can be too many for one event. */
  load(records: readonly PlacedRecord[]): void {
    for (const { record } of records) {
      if (record.kind === 'claim') {
        this.#board.claimed(record.claim);
        this.#unaccounted.claimed(record.claim);
      } else if (record.kind === 'accounted') this.#unaccounted.accounted(record.claim);
      else if (record.kind === 'change') this.#marks.apply(record);
      else if (record.kind === 'release') this.#board.released(record);
      else this.#groups.apply(record);
    }
  }

  /** Processes one event. Returns the effects to carry out, in order. */
  step(event: QueueEvent, now: Now): QueueEffect[] {
    const isNews = this.#handle(event, now);
    this.#confirmations.review((slot) => this.#ownership.mayConfirm(slot, now.monotonicMs), now);
    if (isNews || this.#ownership.isDue(now.monotonicMs)) this.#updateOwnership(now);
    for (const change of this.#changes.takeDue()) this.#change(change, now);
    this.#advanceQueues(now);
    return this.#effects.take();
  }

  /** The monotonic time at which the next `wake` event is due. */
  get wakeAtMs(): number {
    return Math.min(this.#ownership.wakeAtMs, this.#timers.earliestMs);
  }

  /** Whether this voter abstains, because it lost data and has not got everything back. */
  get isRecovering(): boolean {
    return this.#voter.isRecovering;
  }

  /** Whether any group has ever had an owner. */
  get isUsed(): boolean {
    return !this.#board.isEmpty;
  }

  /** Whether this node owns any groups. */
  get isOwner(): boolean {
    return this.#tenures.size > 0;
  }

  /** Whether responses wait until more voters have the records of this node. Only then do `held` events matter. */
  get isConfirming(): boolean {
    return this.#confirmations.isWaiting;
  }

  /** Whether this node can deliver messages of a group at this moment. */
  mayDeliver(group: string, nowMs: number): boolean {
    return this.#ownership.mayDeliver(slotOf(group), nowMs);
  }

  /** The groups that the log mentions or that have workers at this node. */
  groups(): readonly string[] {
    const hasWorkers = (group: string) => this.#queueOf(group)?.isIdle === false;
    return this.#groups.names().filter((group) => this.state(group)?.isEmpty === false || hasWorkers(group));
  }

  /** Returns the origin of the node that owns the group, or is about to own it; undefined if the group has never had an owner. */
  ownerOf(group: string): string | undefined {
    return this.#board.highest(slotOf(group))?.origin;
  }

  /** Returns why a message is not delivered now. Only the owner of the group knows; others return undefined. */
  explain(group: string, place: Place, now: Now): WaitingReason | undefined {
    return this.#queueOf(group)?.explain(place, now);
  }

  /** Returns how many messages of a group workers have. Only the owner knows; others return undefined. */
  inFlight(group: string): number | undefined {
    const tenure = this.#tenures.get(slotOf(group));
    return tenure && (tenure.queues.get(group)?.inFlight.count ?? 0);
  }

  /** Reads the first messages of a group, so that `explain` knows them. */
  inspect(group: string, now: Now): void {
    const tenure = this.#tenures.get(slotOf(group));
    if (tenure === undefined || tenure.changes.isBlocked(group)) return;
    const queue = this.#queueIn(tenure, group);
    queue.waiting.load(now);
    // So that it is removed if it stays without workers.
    this.#touched.add(queue);
  }

  /** The groups that the log mentions and that read a topic. */
  reading(topic: string): Iterable<GroupState> {
    return this.#groups.reading(topic);
  }

  /** Whether a group has to process a message of this topic. Retention must not erase it, but can send `expire` to the owner. */
  isNeeded(topic: string, place: Place): boolean {
    return this.#groups.isNeeded(topic, place);
  }

  /** The names of the groups that have to process a message. */
  needing(topic: string, place: Place): readonly string[] {
    return this.#groups.needing(topic, place);
  }

  /** Whether a record says nothing that later ones do not say, so that it can be erased. */
  isObsolete({ record, ...place }: PlacedRecord): boolean {
    if (record.kind === 'claim' || record.kind === 'accounted') return this.#board.isObsolete(record.claim);
    if (record.kind === 'change') return this.#marks.isObsolete(record);
    if (record.kind === 'release') return this.#board.isObsolete(record.to);
    return this.#groups.find(record.group)?.isReplaced(place) === true;
  }

  /** What the log says about a group. */
  state(group: string): GroupState | undefined {
    return this.#groups.find(group);
  }

  /** Returns whether ownership may have to change. */
  #handle(event: QueueEvent, now: Now): boolean {
    switch (event.type) {
      case 'wake':
        break;
      case 'flushed':
        return this.#flushed(event, now);
      case 'log-replaced':
        this.#logReplaced(event, now);
        return true;
      case 'erased':
        for (const { topic, ...place } of event.messages) this.#erased(topic, place, now);
        break;
      case 'write-failed':
        this.#confirmations.failed(event.writeId, now);
        break;
      case 'held':
        this.#confirmations.held(event.voter, event.size);
        break;
      case 'vote-request':
        this.#effects.emit({ type: 'respond', to: event.from, response: this.#voter.respond(event.request) });
        break;
      case 'vote-response':
        this.#ownership.respond(event.from, event.response, now.monotonicMs);
        for (const queue of this.#stalled) this.#touched.add(queue);
        return true;
      case 'nodes':
        this.#ownership.useNodes(event.available);
        if (event.available.length < majorityOf(this.#options.voters.length)) this.#endWaits(now);
        return true;
      case 'lease':
        this.#lease(event, now);
        break;
      case 'cancel':
        this.#cancel(event, now);
        break;
      case 'abandon':
        this.#abandoned.add(event.calls);
        this.#withQueue(event, (queue) => queue.abandon(event.ticket, event.calls, now));
        break;
      case 'settle':
        this.#withReceipts(event, now, (queue) => queue.reports.settle(event.ticket, event.settlements, now));
        break;
      case 'extend':
        // The records would name the replay before the pending one, which makes them void.
        if (event.receipts.length > 0 && this.#isReplaying(event.group)) this.#effects.refuse(event.ticket, 'no-owner');
        else this.#withReceipts(event, now, (queue) => queue.reports.extend(event.ticket, event.receipts, now));
        break;
      case 'progress':
        this.#withQueue(event, (queue) => {
          for (const { receipt, progress } of event.reports) queue.reports.progress(receipt, progress, now);
          this.#effects.emit({ type: 'noted', ticket: event.ticket });
        });
        break;
      case 'read-jobs':
        this.#readJobs(event, now);
        break;
      case 'cancel-job':
      case 'lease-job':
        this.#controlJob(event, now);
        break;
      case 'define':
      case 'remove':
      case 'replay':
        this.#change(event, now);
        break;
      case 'expire':
        this.#withQueue(event, (queue) => queue.waiting.expire(event.ticket, event.places, now));
    }
    return false;
  }

  #flushed({ sizes, records, topics, written }: Extract<QueueEvent, { type: 'flushed' }>, now: Now): boolean {
    for (const { origin, size } of sizes) this.#applied.set(origin, size);
    this.load(records);
    const { name, origin } = this.#options;
    for (const placed of records) if (placed.origin !== origin) this.#noteLateChange(placed.record, now);
    this.#confirmations.held(name, this.#applied.get(origin) ?? 0);
    for (const { writeId, size } of written) this.#confirmations.written(writeId, size);
    for (const topic of topics) {
      this.#grew(topic);
      for (const { group } of this.#groups.reading(topic)) this.#grew(group);
    }
    return records.some(({ record }) => record.kind === 'claim' || record.kind === 'release');
  }

  /** Records that an earlier owner could not confirm can arrive at any time. Changes among them count only if it ran release 0.2.0. */
  #noteLateChange(record: QueueRecord, now: Now): void {
    if (record.kind === 'change' && !this.#marks.isObsolete(record)) {
      const tenure = this.#tenures.get(slotOf(record.group));
      if (tenure !== undefined && record.token.epoch < tenure.claim.epoch) tenure.changes.arrivedLate(record);
    }
    if (record.kind !== 'define' && record.kind !== 'replay') return;
    const tenure = this.#tenures.get(slotOf(record.group));
    const queue = tenure?.queues.get(record.group);
    if (tenure === undefined || queue === undefined) return;
    this.#touched.add(queue);
    if (record.kind === 'replay') queue.backlog.readAgain(now);
    else if (!isSameReading(queue.firstRules, queue.state.rules)) this.#unload(tenure, record.group);
  }

  /** Other messages are in the places of those that were read. */
  #logReplaced({ origin, size }: Extract<QueueEvent, { type: 'log-replaced' }>, now: Now): void {
    this.#applied.set(origin, size);
    for (const queue of this.#loadedQueues()) {
      queue.backlog.readAgain(now);
      this.#touched.add(queue);
    }
  }

  /** This node may be cut off. Its workers would then wait here while another node delivers. */
  #endWaits(now: Now): void {
    for (const queue of this.#loadedQueues()) {
      for (const ticket of queue.tickets) {
        queue.cancel(ticket, now);
        this.#effects.refuse(ticket, 'no-owner');
      }
      this.#touched.add(queue);
    }
  }

  #loadedQueues(): Iterable<GroupQueue> {
    return this.#tenures.values().flatMap(({ queues }) => queues.values());
  }

  #erased(topic: string, place: Place, now: Now): void {
    for (const group of this.needing(topic, place)) {
      if (this.#tenures.get(slotOf(group))?.changes.isBlocked(group) === false)
        this.#queueOf(group)?.waiting.erased(place, now);
    }
  }

  /** There may be new messages that the group can deliver. */
  #grew(group: string): void {
    const queue = this.#queueOf(group);
    if (queue === undefined) return;
    queue.backlog.grew();
    this.#touched.add(queue);
  }

  #lease({ ticket, group, count, timeoutMs, call }: Extract<QueueEvent, { type: 'lease' }>, now: Now): void {
    this.#withQueue({ ticket, group }, (queue) => {
      const want = { ticket, count, deadlineMs: now.monotonicMs + timeoutMs, call };
      if (this.#abandoned.has(call)) this.#effects.refuse(ticket, 'not-confirmed');
      else queue.want(want);
    });
  }

  #cancel({ ticket, group }: Extract<QueueEvent, { type: 'cancel' }>, now: Now): void {
    const queue = this.#queueOf(group);
    if (queue === undefined) return;
    queue.cancel(ticket, now);
    this.#touched.add(queue);
  }

  #readJobs({ ticket, group, jobs }: Extract<QueueEvent, { type: 'read-jobs' }>, now: Now): void {
    // End users can read, and must not take the room that the groups of workers need.
    if (this.#queueCount >= maxQueues / 2 && this.#queueOf(group) === undefined) {
      this.#effects.refuse(ticket, 'too-many');
      return;
    }
    this.#withQueue({ ticket, group }, (queue, tenure) => {
      const { state, exists } = queue;
      // Loading settles the messages for other groups. That record would start this one, and retention would then wait for it.
      if (exists) queue.waiting.load(now);
      const ports: JobStatePorts = {
        state,
        results: this.#ports.results,
        epoch: tenure.claim.epoch,
        nextToken: () => this.#nextToken(tenure),
        explain: (job, then) => (exists ? queue.explain(job, then) : { kind: 'no-worker' }),
        write: (records) => this.#writeGroup(tenure, state, records, [], () => {}),
      };
      tenure.jobs.read(ports, jobs, now, (states) => {
        if (states === undefined) this.#effects.refuse(ticket, 'not-confirmed');
        else this.#effects.emit({ type: 'jobs', ticket, states });
      });
    });
  }

  #controlJob(event: Extract<QueueEvent, { type: 'cancel-job' | 'lease-job' }>, now: Now): void {
    const { ticket, group } = event;
    this.#withQueue(event, (queue) => {
      // The records would name the replay before the pending one, which makes them void.
      if (this.#isReplaying(group)) this.#effects.refuse(ticket, 'no-owner');
      else if (!this.mayDeliver(group, now.monotonicMs)) this.#effects.refuse(ticket, 'no-quorum');
      else if (event.type === 'cancel-job') cancelJob(queue, event, now);
      else leaseJob(queue, event, now);
    });
  }

  #isReplaying(group: string): boolean {
    return this.#changes.changes(group) === 'progress';
  }

  #change(change: Change, now: Now): void {
    this.#useQueue(change, (_, { changes }) => changes.change(change, now));
  }

  #changeWriter(claim: Claim, tenure: () => Tenure): ChangeWriter {
    const nextToken = (): Token => this.#nextToken(tenure());
    const portsOf = (group: string): ChangePorts => {
      const queue = this.#queueIn(tenure(), group);
      this.#touched.add(queue);
      return { queue, reader: this.#ports.reader, applied: this.#applied, nextToken };
    };
    return new ChangeWriter(
      {
        pending: this.#changes,
        plan: (change, now) => planChange(change, portsOf(change.group), now),
        planRestatement: (group) => planRestatement(portsOf(group)),
        nextToken,
        writeMark: (mark, confirmed) => {
          const writeId = this.#effects.write([mark]);
          if (confirmed !== undefined) this.#confirmations.add(writeId, claim.slot, confirmed);
        },
        write: (group, records, confirmed) =>
          this.#writeGroup(tenure(), this.#groups.get(group), records, [], confirmed),
        ended: (...change) => this.#changed(tenure(), ...change),
        effects: this.#effects,
      },
      this.#marks.unfinished().filter((group) => slotOf(group) === claim.slot),
    );
  }

  #changed(tenure: Tenure, group: string, changes: ChangePlan['changes'], confirmation: Confirmation, now: Now): void {
    // What was read so far followed other rules, or lacks the erasures of the meantime.
    if (changes === 'reading' && confirmation !== 'lost') this.#unload(tenure, group);
    // Workers that wait ask once more, and learn of it.
    if (changes === 'existence' && confirmation === 'held') this.#unload(tenure, group);
    if (changes === 'progress' && confirmation === 'held') tenure.queues.get(group)?.backlog.readAgain(now);
    this.#grew(group);
  }

  #unload(tenure: Tenure, group: string): void {
    const queue = tenure.queues.get(group);
    if (queue === undefined) return;
    for (const ticket of queue.tickets) this.#effects.refuse(ticket, 'no-owner');
    tenure.queues.delete(group);
    this.#forget(queue);
    this.#awaitCheckpoint(tenure, queue.state);
  }

  /** An idle queue ends with a checkpoint, also if no worker ever comes. Its records could not be erased otherwise. */
  #awaitCheckpoint(tenure: Tenure, state: GroupState): void {
    const hasRoom = this.#queueCount < maxQueues / 2;
    if (!hasRoom || !tenure.checkpoints.isDue(state, true) || slotOf(state.group) !== tenure.claim.slot) return;
    this.#touched.add(this.#queueIn(tenure, state.group));
  }

  /** An owner that is cut off does not know of its successor, and would call the receipts of that one late. */
  #withReceipts(
    event: Extract<QueueEvent, { type: 'settle' | 'extend' }>,
    { monotonicMs }: Now,
    use: (queue: GroupQueue) => void,
  ): void {
    const slot = slotOf(event.group);
    if (!this.#ownership.mayConfirm(slot, monotonicMs)) {
      const receipts = event.type === 'extend' ? event.receipts : event.settlements.map(({ receipt }) => receipt);
      const epoch = this.#tenures.get(slot)?.claim.epoch ?? 0;
      if (receipts.some(({ token }) => token.epoch > epoch)) {
        this.#refuseElsewhere(event.ticket, slot);
        return;
      }
    }
    this.#withQueue(event, use);
  }

  /** Refuses requests about a group that was removed. Those during a change of its topics or order have to be repeated. */
  #withQueue(
    request: { readonly ticket: number; readonly group: string },
    use: (queue: GroupQueue, tenure: Tenure) => void,
  ): void {
    this.#useQueue(request, (queue, tenure) => {
      if (tenure.changes.isBlocked(request.group)) this.#effects.refuse(request.ticket, 'no-owner');
      else if (!queue.state.isRemoved) use(queue, tenure);
      // `no-group` ends workers, and the next owner may not know a removal that is not confirmed.
      else this.#effects.refuse(request.ticket, this.#changes.has(request.group) ? 'no-owner' : 'no-group');
    });
  }

  #useQueue(
    { ticket, group }: { readonly ticket: number; readonly group: string },
    use: (queue: GroupQueue, tenure: Tenure) => void,
  ): void {
    const slot = slotOf(group);
    const tenure = this.#tenures.get(slot);
    if (tenure === undefined || !this.#board.isHighest(tenure.claim)) {
      this.#refuseElsewhere(ticket, slot);
      return;
    }
    if (this.#queueCount >= maxQueues && !tenure.queues.has(group)) {
      this.#effects.refuse(ticket, 'too-many');
      return;
    }
    const queue = this.#queueIn(tenure, group);
    use(queue, tenure);
    this.#touched.add(queue);
  }

  #refuseElsewhere(ticket: number, slot: number): void {
    const owner = this.#board.highest(slot)?.origin;
    this.#ownership.request(slot);
    if (owner === undefined || owner === this.#options.origin) this.#effects.refuse(ticket, 'no-owner');
    else this.#effects.refuse(ticket, 'not-owner', owner);
  }

  #updateOwnership(now: Now): void {
    for (const effect of this.#ownership.advance(now.monotonicMs)) {
      if (effect.type === 'claim') this.#effects.write(effect.claims.flatMap(claimRecords));
      else if (effect.type === 'ask') this.#effects.emit(effect);
      else if (effect.type === 'start') this.#start(effect.claim, now);
      else this.#stop(effect.slot, effect.releaseTo, now);
    }
    for (const tenure of this.#tenures.values()) {
      if (!this.#ownership.mayDeliver(tenure.claim.slot, now.monotonicMs)) continue;
      tenure.changes.restate(now);
      if (now.monotonicMs < tenure.accountAtMs) continue;
      tenure.accountAtMs = now.monotonicMs + this.#options.leaseMs;
      const claims = this.#unaccounted.before(tenure.claim);
      if (claims.length > 0) this.#effects.write(claims.map((claim) => ({ kind: 'accounted', claim })));
    }
  }

  #start(claim: Claim, { monotonicMs }: Now): void {
    const inherited = new Inheritance(monotonicMs, this.#unknownLeases(claim));
    const tenure: Tenure = {
      claim,
      inherited,
      checkpoints: new Checkpoints(this.#options.checkpointEvery, this.#applied),
      changes: this.#changeWriter(claim, () => tenure),
      jobs: new JobStates(),
      accountAtMs: inherited.endOf(this.#options.leaseMs),
      damageFoundMs: new PlaceMap(),
      rates: new DeliveryRates(this.#groups.all(), monotonicMs),
      queues: new Map(),
    };
    this.#tenures.set(claim.slot, tenure);
    for (const state of this.#groups.all()) this.#awaitCheckpoint(tenure, state);
  }

  /** Without a release, an owner that does not write its deliveries down may have delivered any message. */
  #unknownLeases(claim: Claim): UnknownLeases | undefined {
    const release = this.#board.releaseTo(claim);
    if (this.#unaccounted.before(claim).length === 0) return undefined;
    if (release !== undefined) return release.unknown;
    return { messages: new Map(this.#applied), leaseMs: this.#options.leaseMs };
  }

  /** Another node owns the slot now, or is about to. */
  #stop(slot: number, releaseTo: Claim | undefined, now: Now): void {
    const tenure = this.#tenures.get(slot);
    if (tenure === undefined) return;
    this.#confirmations.stop(slot, now);
    const records: QueueRecord[] = [];
    for (const queue of tenure.queues.values()) {
      records.push(...queue.leaseRecords(queue.state.replay, now));
      for (const ticket of queue.tickets) this.#refuseElsewhere(ticket, slot);
      this.#forget(queue);
    }
    this.#tenures.delete(slot);
    if (releaseTo === undefined) return;
    const release = { kind: 'release', to: releaseTo } as const;
    const unknown = tenure.inherited.remaining(now.monotonicMs);
    // The leases come first: a node that knows of the release also knows them.
    this.#effects.write([...records, unknown === undefined ? release : { ...release, unknown }]);
  }

  #forget(queue: GroupQueue): void {
    this.#queueCount--;
    this.#touched.delete(queue);
    this.#stalled.delete(queue);
    this.#timers.delete(queue);
    this.#idleSinceMs.delete(queue);
    this.#groups.forget(queue.state);
  }

  /** Returns the queue of a group if it is in memory. */
  #queueOf(group: string): GroupQueue | undefined {
    return this.#tenures.get(slotOf(group))?.queues.get(group);
  }

  #queueIn(tenure: Tenure, group: string): GroupQueue {
    const known = tenure.queues.get(group);
    if (known !== undefined) return known;
    const state = this.#groups.get(group);
    const queue = new GroupQueue({
      ...this.#ports,
      options: { ...this.#options, leaseMs: leaseMsOf(group, this.#options.leaseMs) },
      state,
      isGone: (place, runMs) => this.#ports.isGone(group, place, runMs),
      isReplaying: () => this.#isReplaying(group),
      inherited: tenure.inherited,
      damageFoundMs: tenure.damageFoundMs,
      rates: tenure.rates,
      epoch: tenure.claim.epoch,
      nextToken: () => this.#nextToken(tenure),
      effects: this.#effects,
      write: (records, deadLetters, confirmed) =>
        this.#writeGroup(tenure, state, records, deadLetters, (confirmation, now) => {
          confirmed(confirmation, now);
          if (tenure.queues.get(group) === queue) this.#touched.add(queue);
        }),
    });
    tenure.queues.set(group, queue);
    this.#queueCount++;
    return queue;
  }

  #nextToken({ claim: { epoch } }: Tenure): Token {
    return { epoch, counter: ++this.#deliveries };
  }

  #advanceQueues(now: Now): void {
    for (const queue of this.#timers.take(now.monotonicMs)) this.#touched.add(queue);
    if (this.#touched.size === 0) return;
    for (const queue of this.#touched) {
      const mayDeliver = this.mayDeliver(queue.state.group, now.monotonicMs);
      queue.advance(now, mayDeliver);
      if (mayDeliver) this.#stalled.delete(queue);
      else this.#stalled.add(queue);
      this.#timers.set(queue, queue.isIdle ? this.#idleUntilMs(queue, now) : queue.wakeAtMs(now, mayDeliver));
      if (!queue.isIdle) this.#idleSinceMs.delete(queue);
    }
    this.#touched.clear();
  }

  /** Removes a queue that has been idle for long. Returns when to check again. */
  #idleUntilMs(queue: GroupQueue, { monotonicMs }: Now): number {
    const sinceMs = this.#idleSinceMs.get(queue) ?? monotonicMs;
    this.#idleSinceMs.set(queue, sinceMs);
    if (monotonicMs < sinceMs + idleMs) return sinceMs + idleMs;
    const tenure = this.#tenures.get(slotOf(queue.state.group));
    if (tenure !== undefined) this.#writeGroup(tenure, queue.state, [], [], () => {});
    tenure?.queues.delete(queue.state.group);
    this.#forget(queue);
    return Number.POSITIVE_INFINITY;
  }

  /** Writes records about a group, and a checkpoint if one is due. Without records, the group is idle. */
  #writeGroup(
    { claim: { slot }, checkpoints, jobs }: Tenure,
    state: GroupState,
    records: readonly (GroupRecord | JobResult)[],
    deadLetters: readonly DeadLetter[],
    onConfirmed: Confirmed,
  ): void {
    const checkpoint = checkpoints.next(state, records.length === 0);
    if (records.length === 0 && checkpoint === undefined) return;
    const confirmed = jobs.writing(records, onConfirmed);
    const writeId = this.#effects.write([...records, ...(checkpoint?.summary ?? [])], deadLetters);
    this.#confirmations.add(writeId, slot, (confirmation, now) => {
      if (confirmation === 'held' && checkpoint !== undefined) {
        this.#effects.write([checkpoint.end]);
        checkpoints.ended(state);
      }
      confirmed(confirmation, now);
    });
  }
}

/** A node that has the claim also knows that its owner writes deliveries down. */
function claimRecords(claim: Claim): QueueRecord[] {
  return [
    { kind: 'accounted', claim },
    { kind: 'claim', claim },
  ];
}
