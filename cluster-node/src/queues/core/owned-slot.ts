import type { LogPosition } from '../../log/log-position.ts';
import type { Now } from '../../replication/core/ports.ts';
import type { Agenda } from './agenda.ts';
import { PositionMap } from './collections/position-map.ts';
import type { AbandonedCalls } from './delivery/abandoned-calls.ts';
import { DeliveryRates } from './delivery/delivery-rates.ts';
import type { DeadLetter, GroupRequest } from './events.ts';
import type { GroupPorts } from './group-ports.ts';
import { GroupQueue } from './group-queue.ts';
import { ChangeWriter } from './groups/change-writer.ts';
import {
  type Change,
  type ChangePlan,
  type ChangePorts,
  isSameReading,
  planChange,
  planRestatement,
} from './groups/group-changes.ts';
import type { GroupState } from './groups/group-state.ts';
import type { PendingChanges } from './groups/pending-changes.ts';
import { cancelJob, leaseJob } from './jobs/job-control.ts';
import type { JobResult } from './jobs/job-result.ts';
import { type JobQuery, type JobStatePorts, JobStates } from './jobs/job-states.ts';
import type { Confirmation, Confirmations, Confirmed } from './ownership/confirmations.ts';
import { Inheritance } from './ownership/inheritance.ts';
import { slotOf } from './ownership/slots.ts';
import { Checkpoints } from './records/checkpoints.ts';
import type { KnownRecords } from './records/known-records.ts';
import type { Claim, GroupRecord, QueueRecord, Token } from './records/records.ts';
import { settlementOf } from './records/settlement.ts';
import { writeKindOf } from './records/write-kind.ts';

/** What the slots of a node share. */
export interface SlotPorts
  extends Pick<GroupPorts, 'options' | 'reader' | 'results' | 'random' | 'effects' | 'canCopy' | 'hasPredecessorsOf'> {
  readonly known: KnownRecords;
  readonly confirmations: Confirmations;
  readonly agenda: Agenda;
  readonly pending: PendingChanges;
  readonly abandoned: AbandonedCalls;
  readonly checkpointEvery: number;
  readonly isGone: (group: string, position: LogPosition, runMs: number) => boolean;
  readonly mayDeliver: (group: string, nowMs: number) => boolean;
  /** Returns a number that is higher than all earlier numbers. */
  readonly nextCounter: () => number;
}

/**
 * Serves the groups of a slot for as long as this node owns the slot under one claim, and keeps the queues of the
 * groups that are in use.
 */
export class OwnedSlot {
  readonly claim: Claim;
  readonly #ports: SlotPorts;
  readonly #queues = new Map<string, GroupQueue>();
  readonly #inherited: Inheritance;
  readonly #checkpoints: Checkpoints;
  readonly #changes: ChangeWriter;
  readonly #rates: DeliveryRates;
  readonly #jobs = new JobStates();
  readonly #corruptionFoundMs = new PositionMap<number>();
  readonly #nextToken = (): Token => ({ epoch: this.claim.epoch, counter: this.#ports.nextCounter() });
  /** Monotonic time at which the leases that earlier owners did not write down have ended, and a record can say so. */
  #accountAtMs: number;

  constructor(claim: Claim, ports: SlotPorts, { monotonicMs }: Now) {
    const { known, options } = ports;
    this.claim = claim;
    this.#ports = ports;
    this.#inherited = new Inheritance(monotonicMs, known.unknownLeasesBefore(claim, options.leaseMs));
    this.#accountAtMs = this.#inherited.endOf(options.leaseMs);
    this.#checkpoints = new Checkpoints(ports.checkpointEvery, known.applied);
    this.#changes = this.#newChangeWriter();
    this.#rates = new DeliveryRates(known.groups.all(), monotonicMs);
    for (const state of known.groups.all()) this.#awaitCheckpoint(state);
  }

  /** The queues that are in memory, by group. */
  get queues(): ReadonlyMap<string, GroupQueue> {
    return this.#queues;
  }

  /**
   * Handles a request about a group of this slot. Only changes are accepted for a removed group. While the group's
   * topics or order are changing, other requests are refused with `no-owner`, so that their senders repeat them.
   */
  serve(request: GroupRequest, now: Now): void {
    const { type, ticket, group } = request;
    const { effects, pending, known } = this.#ports;
    if (type === 'define' || type === 'remove' || type === 'replay') this.#changes.change(request, now);
    else if (this.#changes.isBlocked(group)) effects.refuse(ticket, 'no-owner');
    // `no-group` makes workers stop, so it is sent only once the removal is confirmed. Until then, the next owner may
    // not know of the removal.
    else if (known.groups.find(group)?.isRemoved === true)
      effects.refuse(ticket, pending.has(group) ? 'no-owner' : 'no-group');
    // An empty extension only asks for the owner. Any client can cause such a request for any group name, so the
    // request must take no memory.
    else if (type === 'extend' && request.receipts.length === 0)
      effects.emit({ type: 'extended', ticket, leaseMs: [] });
    else this.#pass(request, this.#use(group), now);
  }

  /** Reads the first messages of a group. Its queue is removed again if it stays without workers. */
  inspect(group: string, now: Now): void {
    if (!this.#changes.isBlocked(group)) this.#use(group).waiting.load(now);
  }

  /**
   * Call this when a message that the group has not settled was erased. If the message is not in memory, no read will
   * find it any more. So if the message has failed before, it is settled here. Its failure would otherwise be counted,
   * and repeated in checkpoints, forever.
   */
  erased(group: string, position: LogPosition, now: Now): void {
    if (this.#changes.isBlocked(group)) return;
    const queue = this.#queues.get(group);
    const state = this.#ports.known.groups.find(group);
    if (queue?.backlog.get(position) !== undefined) queue.waiting.erased(position, now);
    else if (state?.failure(position) !== undefined)
      this.#write(state, [settlementOf(state, [position])], [], () => {});
  }

  /** There may be new messages that the group can deliver. */
  grew(group: string): void {
    if (this.#queues.has(group)) this.#use(group).backlog.grew();
  }

  /**
   * Handles a record of an earlier owner that arrives after this node took over, as unconfirmed records can at any
   * time. A late definition or replay takes effect only if its writer ran release 0.2.0: see `ChangeWriter`.
   */
  arrivedLate(record: Extract<QueueRecord, { kind: 'change' | 'define' | 'replay' }>, now: Now): void {
    if (record.kind === 'change') {
      const isOpen = record.token.epoch < this.claim.epoch && !this.#ports.known.marks.isObsolete(record);
      if (isOpen) this.#changes.arrivedLate(record);
    } else if (this.#queues.has(record.group)) {
      const queue = this.#use(record.group);
      if (record.kind === 'replay') queue.backlog.readAgain(now);
      else if (!isSameReading(queue.firstRules, queue.state.rules)) this.#unload(record.group);
    }
  }

  /** Completes what earlier owners left open. Call it regularly while this node has the right to deliver. */
  completeTakeover(now: Now): void {
    const { known, options, effects } = this.#ports;
    this.#changes.restate(now);
    if (now.monotonicMs < this.#accountAtMs) return;
    this.#accountAtMs = now.monotonicMs + options.leaseMs;
    const claims = known.unaccounted.before(this.claim);
    if (claims.length > 0) effects.write(claims.map((claim) => ({ kind: 'accounted', claim })));
  }

  /** Removes an idle queue from memory, with a checkpoint if one is due. */
  retire(queue: GroupQueue): void {
    this.#write(queue.state, [], [], () => {});
    this.#forget(queue);
  }

  /** Another node owns the slot now, or is about to. `redirect` responds to a worker that waits. */
  stop(releaseTo: Claim | undefined, now: Now, redirect: (ticket: number) => void): void {
    this.#ports.confirmations.stop(this.claim.slot, now);
    const leases: QueueRecord[] = [];
    for (const queue of this.#queues.values()) {
      leases.push(...queue.leaseRecords(queue.state.replay, now));
      for (const ticket of queue.tickets) redirect(ticket);
      this.#forget(queue);
    }
    if (releaseTo === undefined) return;
    const release = { kind: 'release', to: releaseTo } as const;
    const unknown = this.#inherited.remaining(now.monotonicMs);
    // The leases come first: a node that knows of the release also knows the leases.
    this.#ports.effects.write([...leases, unknown === undefined ? release : { ...release, unknown }]);
  }

  /** Passes a request to the part of its queue that handles it. */
  #pass(request: Exclude<GroupRequest, Change>, queue: GroupQueue, now: Now): void {
    const { effects, abandoned, pending, mayDeliver } = this.#ports;
    const { ticket, group } = request;
    switch (request.type) {
      case 'lease': {
        const { count, timeoutMs, calls = [] } = request;
        if (this.#checkpoints.isQuiet(queue.state, now.monotonicMs)) this.#write(queue.state, [], [], () => {});
        if (calls.some((call) => abandoned.has(call))) effects.refuse(ticket, 'abandoned');
        else queue.want({ ticket, count, deadlineMs: now.monotonicMs + timeoutMs, calls });
        break;
      }
      case 'abandon':
        queue.abandon(ticket, request.calls, now);
        break;
      case 'settle':
        queue.reports.settle(ticket, request.settlements, now);
        break;
      case 'extend':
        queue.reports.extend(ticket, request.receipts, now);
        break;
      case 'progress':
        for (const { receipt, progress } of request.reports) queue.reports.progress(receipt, progress, now);
        effects.emit({ type: 'noted', ticket });
        break;
      case 'expire':
        // Without the right to deliver, the workers of another owner may have completed these jobs.
        if (mayDeliver(group, now.monotonicMs)) queue.waiting.expire(ticket, request.positions, now);
        else effects.refuse(ticket, 'no-quorum');
        break;
      case 'read-jobs':
        this.#readJobs(queue, ticket, request.jobs, now);
        break;
      case 'cancel-job':
      case 'lease-job':
        // During a replay, the records of these requests would still name the previous replay, and so be void.
        if (pending.isReplaying(group)) effects.refuse(ticket, 'no-owner');
        else if (!mayDeliver(group, now.monotonicMs)) effects.refuse(ticket, 'no-quorum');
        else if (request.type === 'cancel-job') cancelJob(queue, request, now);
        else if (abandoned.has(request.call)) effects.refuse(ticket, 'abandoned');
        else leaseJob(queue, request, now);
    }
  }

  #readJobs(queue: GroupQueue, ticket: number, jobs: readonly JobQuery[], now: Now): void {
    const { state, exists } = queue;
    // End users can name any group, so the backlog is read only if the group exists.
    if (exists) queue.waiting.load(now);
    const ports: JobStatePorts = {
      ...queue.ports,
      explain: (job, then) => (exists ? queue.explain(job, then) : { kind: 'no-worker' }),
      // These results were accepted before, and are written once more per owner.
      write: (records) => this.#write(state, records, [], () => {}, 'work'),
    };
    const chosen = jobs.map((job) => (job.copies ? { ...job, ...queue.backlog.copies.chosenOf(job.copies) } : job));
    this.#jobs.read(ports, chosen, now, (states) => {
      if (states === undefined) this.#ports.effects.refuse(ticket, 'not-confirmed');
      else this.#ports.effects.emit({ type: 'jobs', ticket, states });
    });
  }

  #newChangeWriter(): ChangeWriter {
    const { known, reader, pending, effects, confirmations } = this.#ports;
    const { slot } = this.claim;
    const portsOf = (group: string): ChangePorts => {
      return { queue: this.#use(group), reader, applied: known.applied, nextToken: this.#nextToken };
    };
    return new ChangeWriter(
      {
        pending,
        effects,
        nextToken: this.#nextToken,
        plan: (change, now) => planChange(change, portsOf(change.group), now),
        planRestatement: (group) => planRestatement(portsOf(group)),
        writeMark: (mark, kind, confirmed) => confirmations.add(effects.write([mark], [], kind), slot, confirmed),
        write: (group, records, kind, confirmed) => this.#write(known.groups.get(group), records, [], confirmed, kind),
        ended: (...change) => this.#changed(...change),
      },
      known.marks.unfinished().filter((group) => slotOf(group) === slot),
    );
  }

  #changed(group: string, changes: ChangePlan['changes'], confirmation: Confirmation, now: Now): void {
    // The messages in memory were read under other rules, or were erased while the change blocked the group.
    if (changes === 'reading' && confirmation !== 'lost') this.#unload(group);
    // Unloading makes the waiting workers ask again, and so learn that the group was removed.
    if (changes === 'existence' && confirmation === 'held') this.#unload(group);
    if (changes === 'progress' && confirmation === 'held') this.#queues.get(group)?.backlog.readAgain(now);
    this.grew(group);
  }

  /** Like `#load`, and the queue advances at the end of the step. */
  #use(group: string): GroupQueue {
    const queue = this.#load(group);
    this.#ports.agenda.touch(queue);
    return queue;
  }

  /** Returns the queue of a group, which is in memory from now on. */
  #load(group: string): GroupQueue {
    const loaded = this.#queues.get(group);
    if (loaded !== undefined) return loaded;
    const { known, agenda, pending, isGone } = this.#ports;
    const state = known.groups.get(group);
    const queue: GroupQueue = new GroupQueue({
      ...this.#ports,
      state,
      epoch: this.claim.epoch,
      inherited: this.#inherited,
      corruptionFoundMs: this.#corruptionFoundMs,
      rates: this.#rates,
      nextToken: this.#nextToken,
      isGone: (position, runMs) => isGone(group, position, runMs),
      isReplaying: () => pending.isReplaying(group),
      write: (records, deadLetters, confirmed, kind) => {
        const advance: Confirmed = (confirmation, now) => {
          confirmed(confirmation, now);
          if (this.#queues.get(group) === queue) agenda.touch(queue);
        };
        this.#write(state, records, deadLetters, advance, kind);
      },
    });
    this.#queues.set(group, queue);
    agenda.added();
    return queue;
  }

  /** Removes a queue from memory. Its waiting workers have to ask again. */
  #unload(group: string): void {
    const queue = this.#queues.get(group);
    if (queue === undefined) return;
    for (const ticket of queue.tickets) this.#ports.effects.refuse(ticket, 'no-owner');
    this.#forget(queue);
    this.#awaitCheckpoint(queue.state);
  }

  #forget(queue: GroupQueue): void {
    this.#queues.delete(queue.state.group);
    this.#ports.agenda.removed(queue);
    this.#ports.known.groups.forget(queue.state);
  }

  /**
   * Loads a group that needs a checkpoint, even if no worker ever comes: `retire` writes the checkpoint when the idle
   * queue leaves memory. Without a checkpoint, the group's records could never be erased.
   */
  #awaitCheckpoint(state: GroupState): void {
    if (this.#ports.agenda.isHalfFull || !this.#checkpoints.isDue(state, true)) return;
    if (slotOf(state.group) === this.claim.slot) this.#use(state.group);
  }

  /**
   * Writes records about a group, and a checkpoint if one is due. Empty `records` mean that the group is idle, which
   * makes a checkpoint due sooner.
   */
  #write(
    state: GroupState,
    records: readonly (GroupRecord | JobResult)[],
    deadLetters: readonly DeadLetter[],
    onConfirmed: Confirmed,
    kind = writeKindOf(records, deadLetters),
  ): void {
    const { effects, confirmations } = this.#ports;
    const checkpoint = this.#checkpoints.next(state, records.length === 0);
    if (records.length === 0 && checkpoint === undefined) return;
    const confirmed = this.#jobs.writing(records, onConfirmed);
    const writeId = effects.write([...records, ...(checkpoint?.summary ?? [])], deadLetters, kind);
    confirmations.add(writeId, this.claim.slot, (confirmation, now) => {
      if (confirmation === 'held' && checkpoint !== undefined) {
        // Until its end is flushed, the group would seem due for another checkpoint.
        confirmations.add(effects.write([checkpoint.end]), this.claim.slot, () => this.#checkpoints.ended(state));
      }
      confirmed(confirmation, now);
    });
  }
}
