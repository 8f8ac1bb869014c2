import type { Random } from '@grapevine/shared/ports/random.ts';
import type { LogPosition } from '../../log/log-position.ts';
import { majorityOf } from '../../replication/core/members/majority.ts';
import type { Now } from '../../replication/core/ports.ts';
import { Agenda } from './agenda.ts';
import { AbandonedCalls } from './delivery/abandoned-calls.ts';
import { Effects } from './effects.ts';
import type { GroupRequest, QueueEffect, QueueEvent, Refusal } from './events.ts';
import type { GroupPorts, LeaseOptions } from './group-ports.ts';
import type { GroupQueue } from './group-queue.ts';
import type { GroupState } from './groups/group-state.ts';
import { PendingChanges } from './groups/pending-changes.ts';
import type { ResultReader } from './jobs/job-result.ts';
import type { MessageReader } from './message.ts';
import { OwnedSlot, type SlotPorts } from './owned-slot.ts';
import { Confirmations } from './ownership/confirmations.ts';
import { MajoritySync } from './ownership/majority-sync.ts';
import { Ownership, type OwnershipOptions } from './ownership/ownership.ts';
import { slotOf } from './ownership/slots.ts';
import { endorsementIn, Voter } from './ownership/voter.ts';
import type { ConditionalPublish } from './plans/conditions.ts';
import { OwnedPlans } from './plans/owned-plans.ts';
import type { RoundPorts } from './plans/rounds.ts';
import { unlessIneligible } from './plans/unless-ineligible.ts';
import { KnownRecords } from './records/known-records.ts';
import type { Claim, QueueRecord } from './records/records.ts';
import type { WaitingReason } from './waiting/waiting-reason.ts';

export interface QueuesOptions extends OwnershipOptions, LeaseOptions {
  /** Whether this node's disk was lost or restored from a backup since it last voted. */
  readonly hasLostData: boolean;
  /** Records of a group between two checkpoints. */
  readonly checkpointEvery: number;
}

export interface QueuesPorts extends Pick<RoundPorts, 'keys' | 'usualMs'> {
  readonly reader: MessageReader;
  readonly results: ResultReader;
  readonly random: Random;
  /** Whether a message was erased, or is not repeated any more for this group. Reads from the disk. */
  readonly isGone: (group: string, position: LogPosition, runMs: number) => boolean;
  readonly canCopy: GroupPorts['canCopy'];
}

/**
 * The work queues of a node as a state machine, like `Replica`: events go in, effects come out. Times come from `Now`;
 * its monotonic clock also has to advance while the machine is suspended.
 *
 * Every node knows the records and may vote. `Ownership` decides which slots this node owns; an `OwnedSlot` serves the
 * requests about its groups, each with a `GroupQueue`, and `OwnedPlans` the conditional publishes to its topics.
 *
 * A message of a group is delivered until it is settled, and never after a response has called it settled.
 */
export class Queues {
  readonly known: KnownRecords;
  readonly #options: QueuesOptions;
  readonly #effects = new Effects();
  readonly #pending = new PendingChanges();
  readonly #abandoned = new AbandonedCalls();
  readonly #voter: Voter;
  readonly #ownership: Ownership;
  readonly #confirmations: Confirmations;
  readonly #sync: MajoritySync;
  readonly #agenda: Agenda;
  readonly #slotPorts: SlotPorts;
  readonly #slots = new Map<number, OwnedSlot>();
  readonly #plans: OwnedPlans;
  #counter = 0;

  constructor(options: QueuesOptions, ports: QueuesPorts) {
    const { name, voters, hasLostData, checkpointEvery } = options;
    this.known = new KnownRecords(ports.usualMs);
    const { board, applied, plans, refusals } = this.known;
    const mayDeliver = (group: string, nowMs: number): boolean => this.mayDeliver(group, nowMs);
    const isConfirming = (slot: number, nowMs: number): boolean => this.#confirmations.isConfirming(slot, nowMs);
    this.#options = options;
    this.#confirmations = new Confirmations(voters);
    this.#sync = new MajoritySync(voters, applied);
    this.#voter = new Voter(name, voters, hasLostData, board, applied);
    this.#ownership = new Ownership(options, {
      board,
      voter: this.#voter,
      applied,
      random: ports.random,
      isConfirming,
    });
    this.#agenda = new Agenda({ mayDeliver, retire: (queue) => this.#slotOf(queue.state.group)?.retire(queue) });
    const shared = { ...ports, effects: this.#effects, confirmations: this.#confirmations };
    const keys = unlessIneligible(ports.keys, () => this.#ownership.mayDecide);
    this.#plans = new OwnedPlans({ ...shared, keys, name, plans, refusals });
    this.#slotPorts = {
      ...shared,
      options,
      checkpointEvery,
      mayDeliver,
      hasPredecessorsOf: (position) => this.#sync.hasPredecessorsOf(position),
      known: this.known,
      agenda: this.#agenda,
      pending: this.#pending,
      abandoned: this.#abandoned,
      nextCounter: () => ++this.#counter,
    };
  }

  /** Processes one event. Returns the effects to carry out, in order. */
  step(event: QueueEvent, now: Now): QueueEffect[] {
    const isNews = this.#handle(event, now);
    const needsVotes = this.#reviewConfirmations(now);
    if (needsVotes) this.#ownership.askNow(now.monotonicMs);
    if (isNews || needsVotes || this.#ownership.isDue(now.monotonicMs)) this.#updateOwnership(now);
    for (const change of this.#pending.takeDue()) this.#route(change, now);
    if (this.#sync.review()) this.#agenda.touchStalled();
    this.#agenda.advance(now);
    if (this.#sync.needsVotes) {
      this.#ownership.askNow(now.monotonicMs);
      this.#updateOwnership(now);
    }
    this.#plans.advance(now);
    this.known.refusals.advance(now.monotonicMs);
    return this.#effects.take();
  }

  /** The monotonic time at which the next `wake` event is due. */
  get wakeAtMs(): number {
    return Math.min(this.#ownership.wakeAtMs, this.#agenda.wakeAtMs, this.#plans.wakeAtMs, this.#confirmations.askAtMs);
  }

  /** Whether this voter abstains, because it lost data and has not got everything back. */
  get isRecovering(): boolean {
    return this.#voter.isRecovering;
  }

  /** Whether any group has ever had an owner. */
  get isUsed(): boolean {
    return !this.known.board.isEmpty;
  }

  /** Whether this node owns any groups. */
  get isOwner(): boolean {
    return this.#slots.size > 0;
  }

  /**
   * Whether responses wait until more voters have the records of this node. Only then do the voters' replicas matter.
   */
  get isConfirming(): boolean {
    return this.#confirmations.isWaiting;
  }

  /** See `Confirmations`. */
  get heldByMajority(): number {
    return this.#confirmations.heldByMajority;
  }

  /** See `Ownership`. */
  get stalledSinceMs(): number {
    return this.#ownership.stalledSinceMs;
  }

  /** Whether this node can deliver messages of a group at this moment. */
  mayDeliver(group: string, nowMs: number): boolean {
    return this.#ownership.mayDeliver(slotOf(group), nowMs);
  }

  /** Returns the slots of which this voter recognizes the node with this origin as the owner, as bits. */
  recognizedSlots(origin: string): bigint {
    return this.#voter.recognizedSlots(origin);
  }

  /** The groups that the log mentions or that have workers at this node. */
  groups(): readonly string[] {
    const hasWorkers = (group: string) => this.#queueOf(group)?.isIdle === false;
    return this.known.groups.names().filter((group) => this.state(group)?.isEmpty === false || hasWorkers(group));
  }

  /**
   * Returns the origin of the node that owns the group, or is about to own it; undefined if the group has never had an
   * owner.
   */
  ownerOf(group: string): string | undefined {
    return this.known.board.highest(slotOf(group))?.origin;
  }

  /** Returns why a message is not delivered now. Only the owner of the group knows; other nodes return undefined. */
  explain(group: string, position: LogPosition, now: Now): WaitingReason | undefined {
    return this.#queueOf(group)?.explain(position, now);
  }

  /** Whether a worker has the message. Only the owner of the group knows. */
  isWorkedOn(group: string, position: LogPosition): boolean {
    const message = this.#queueOf(group)?.backlog.get(position);
    return message?.lease !== undefined && message.state !== 'waiting' && message.lease.isOver !== true;
  }

  /** Returns how many messages of a group workers have. Only the owner knows; other nodes return undefined. */
  inFlight(group: string): number | undefined {
    const owned = this.#slotOf(group);
    return owned && (owned.queues.get(group)?.inFlight.count ?? 0);
  }

  /** Reads the first messages of a group, so that `explain` knows them. */
  inspect(group: string, now: Now): void {
    if (this.#ownership.mayDecide) this.#slotOf(group)?.inspect(group, now);
  }

  /** What the log says about a group. */
  state(group: string): GroupState | undefined {
    return this.known.groups.find(group);
  }

  /** Returns whether ownership may have to change. */
  #handle(event: QueueEvent, now: Now): boolean {
    switch (event.type) {
      case 'wake':
        this.#agenda.grantRead();
        break;
      case 'flushed':
        return this.#flushed(event, now);
      case 'log-replaced':
        this.#logReplaced(event, now);
        return true;
      case 'erased':
        for (const { topic, ...position } of event.messages) {
          for (const group of this.known.groups.needing(topic, position))
            this.#slotOf(group)?.erased(group, position, now);
        }
        break;
      case 'write-failed':
        this.#confirmations.failed(event.writeId, now);
        break;
      case 'held':
        this.#confirmations.held(event.voter, event.size);
        break;
      case 'endorsed':
        this.#confirmations.endorsed(event.voter, event.endorsement);
        break;
      case 'vote-request':
        this.#effects.emit({ type: 'respond', to: event.from, response: this.#voter.respond(event.request) });
        break;
      case 'vote-response':
        this.#ownership.respond(event.from, event.response, now.monotonicMs);
        this.#confirmations.endorsed(event.from, endorsementIn(event.response, this.#options.origin));
        this.#sync.report(event.from, event.response);
        this.#agenda.touchStalled();
        return true;
      case 'nodes':
        this.#ownership.useNodes(event.available, event.owners);
        this.#confirmations.keepEndorsementsOf(event.available);
        if (event.available.length < majorityOf(this.#options.voters.length)) this.#endWaits(now);
        return true;
      case 'eligibility':
        this.#useEligibility(event.mayDecide, now);
        return true;
      case 'cancel':
        this.#cancel(event, now);
        break;
      case 'publish-if':
        this.#publishIf(event, now);
        break;
      default:
        if (event.type === 'abandon') this.#abandoned.add(event.calls);
        this.#route(event, now);
    }
    return false;
  }

  /** Returns whether the voters have to be asked for endorsements. */
  #reviewConfirmations(now: Now): boolean {
    const { name, origin } = this.#options;
    if (this.#confirmations.isWaiting) {
      const size = this.known.applied.get(origin) ?? 0;
      this.#confirmations.endorsed(name, { size, slots: this.#voter.recognizedSlots(origin) });
    }
    this.#confirmations.review((slot) => this.#ownership.mayConfirm(slot, now.monotonicMs), now);
    return this.#confirmations.takeNeedForVotes(now.monotonicMs);
  }

  #flushed(event: Extract<QueueEvent, { type: 'flushed' }>, now: Now): boolean {
    const { sizes, records, plans = [], topics, written } = event;
    const { applied, groups } = this.known;
    const { origin } = this.#options;
    for (const { origin, size } of sizes) applied.set(origin, size);
    this.#confirmations.held(this.#options.name, applied.get(origin) ?? 0);
    this.known.apply(records);
    for (const { record, origin: writer } of records) {
      if (writer !== origin && (record.kind === 'change' || record.kind === 'define' || record.kind === 'replay'))
        this.#slotOf(record.group)?.arrivedLate(record, now);
    }
    this.known.plans.apply(plans);
    for (const { slot } of plans) {
      const owned = this.#slots.get(slot);
      if (owned !== undefined) this.#plans.takeOver(owned.claim, now);
    }
    for (const { writeId, size } of written) this.#confirmations.written(writeId, size);
    for (const topic of topics) {
      // A group that the log does not mention yet reads the topic with its name.
      this.#slotOf(topic)?.grew(topic);
      for (const { group } of groups.reading(topic)) this.#slotOf(group)?.grew(group);
    }
    return records.some(({ record }) => record.kind === 'claim' || record.kind === 'release');
  }

  /** Reads all backlogs again, because the positions of the replaced log may now contain other messages. */
  #logReplaced({ origin, size }: Extract<QueueEvent, { type: 'log-replaced' }>, now: Now): void {
    this.known.applied.set(origin, size);
    this.#readAgain(now);
  }

  /**
   * Applies a change of this node's eligibility. An ineligible node may have only the hashes of some jobs. It must read
   * no backlog then, because settling a later job would also settle these jobs. Backlogs are read only for waiting
   * workers, so the workers are refused. Once the node is eligible again, it rereads the backlogs, because the missing
   * jobs may have been fetched meanwhile.
   */
  #useEligibility(mayDecide: boolean, now: Now): void {
    this.#ownership.mayDecide = mayDecide;
    if (mayDecide) this.#readAgain(now);
    else this.#endWaits(now);
  }

  #readAgain(now: Now): void {
    for (const queue of this.#loadedQueues()) {
      queue.backlog.readAgain(now);
      this.#agenda.touch(queue);
    }
  }

  /**
   * Refuses the waiting workers when this node is ineligible, replaced or cut off. They would otherwise wait here while
   * another node delivers.
   */
  #endWaits(now: Now, queues = this.#loadedQueues(), why: Refusal = 'no-owner'): void {
    for (const queue of queues) {
      for (const ticket of queue.tickets) {
        queue.cancel(ticket, now);
        this.#effects.refuse(ticket, why);
      }
      this.#agenda.touch(queue);
    }
  }

  #cancel({ ticket, group }: Extract<QueueEvent, { type: 'cancel' }>, now: Now): void {
    const queue = this.#queueOf(group);
    if (queue === undefined) return;
    queue.cancel(ticket, now);
    this.#agenda.touch(queue);
  }

  /** Passes a request to its slot, if this node owns the slot and has capacity for the group. */
  #route(request: GroupRequest, now: Now): void {
    const { type, ticket, group } = request;
    const slot = slotOf(group);
    const owned = this.#servedSlot(slot);
    const needsCapacity = owned?.queues.has(group) !== true;
    // During a replay, the records of an extension would still name the previous replay, and so be void.
    if (type === 'extend' && request.receipts.length > 0 && this.#pending.isReplaying(group))
      this.#effects.refuse(ticket, 'no-owner');
    // End users can read, and must not take the capacity that the groups of workers need.
    else if (type === 'read-jobs' && needsCapacity && this.#agenda.isHalfFull) this.#effects.refuse(ticket, 'too-many');
    else if (owned === undefined || this.#hasSuccessor(owned.claim, request, now)) this.#redirect(ticket, slot);
    else if (needsCapacity && this.#agenda.isFull) this.#effects.refuse(ticket, 'too-many');
    else owned.serve(request, now);
  }

  #publishIf(request: ConditionalPublish, now: Now): void {
    const slot = slotOf(request.group);
    const claim = this.#servedSlot(slot)?.claim;
    if (claim === undefined || !this.known.board.isHighest(claim)) this.#redirect(request.ticket, slot);
    // Otherwise the request would wait here, and could be stored long after its sender has given up.
    else if (!this.#ownership.mayDeliver(slot, now.monotonicMs)) this.#effects.refuse(request.ticket, 'no-quorum');
    else this.#plans.serve(claim, request, now);
  }

  /**
   * Whether another node has taken over the slot. An owner that is cut off does not see the new claim, only receipts
   * with a higher epoch. That owner must refuse such receipts instead of calling them `late`, because the new owner may
   * accept them.
   */
  #hasSuccessor(claim: Claim, request: GroupRequest, { monotonicMs }: Now): boolean {
    if (!this.known.board.isHighest(claim)) return true;
    if (request.type !== 'settle' && request.type !== 'extend') return false;
    if (this.#ownership.mayConfirm(claim.slot, monotonicMs)) return false;
    const receipts = request.type === 'extend' ? request.receipts : request.settlements.map(({ receipt }) => receipt);
    return receipts.some(({ token }) => token.epoch > claim.epoch);
  }

  /** Refuses a request, and names the owner of its slot if that is another node. */
  #redirect(ticket: number, slot: number): void {
    const owner = this.known.board.highest(slot)?.origin;
    this.#ownership.request(slot);
    if (owner === undefined || owner === this.#options.origin) this.#effects.refuse(ticket, 'no-owner');
    else this.#effects.refuse(ticket, 'not-owner', owner);
  }

  #updateOwnership(now: Now): void {
    for (const effect of this.#ownership.advance(now.monotonicMs)) {
      if (effect.type === 'claim') this.#effects.write(effect.claims.flatMap(claimRecords));
      else if (effect.type === 'ask') {
        this.#sync.asked(effect.request.requestId);
        this.#effects.emit(effect);
      } else if (effect.type === 'start') {
        this.#slots.set(effect.claim.slot, new OwnedSlot(effect.claim, this.#slotPorts, now));
        this.#plans.takeOver(effect.claim, now);
      } else {
        for (const ticket of this.#plans.stop(effect.slot)) this.#redirect(ticket, effect.slot);
        this.#slots.get(effect.slot)?.stop(effect.releaseTo, now, (ticket) => this.#redirect(ticket, effect.slot));
        this.#slots.delete(effect.slot);
      }
    }
    for (const [slot, owned] of this.#slots) {
      if (this.#ownership.mayDeliver(slot, now.monotonicMs)) owned.completeTakeover(now);
      else if (this.#ownership.isReplaced(slot, now.monotonicMs))
        this.#endWaits(now, owned.queues.values(), 'no-quorum');
    }
  }

  /** Returns a slot if this node owns it, and is eligible to serve its requests. */
  #servedSlot(slot: number): OwnedSlot | undefined {
    return this.#ownership.mayDecide ? this.#slots.get(slot) : undefined;
  }

  /** Returns the slot of a group if this node owns it. */
  #slotOf(group: string): OwnedSlot | undefined {
    return this.#slots.get(slotOf(group));
  }

  /** Returns the queue of a group if it is in memory. */
  #queueOf(group: string): GroupQueue | undefined {
    return this.#slotOf(group)?.queues.get(group);
  }

  #loadedQueues(): Iterable<GroupQueue> {
    return this.#slots.values().flatMap(({ queues }) => queues.values());
  }
}

/**
 * Returns the records for a new claim. `accounted` comes first, so every node that has the claim also knows that the
 * claimant writes its deliveries down.
 */
function claimRecords(claim: Claim): QueueRecord[] {
  return [
    { kind: 'accounted', claim },
    { kind: 'claim', claim },
  ];
}
