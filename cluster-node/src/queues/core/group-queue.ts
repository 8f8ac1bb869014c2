import type { Vector } from '@grapevine/shared/contracts/consistency-token.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import type { Now } from '../../replication/core/ports.ts';
import { Backlog } from './backlog.ts';
import { clockTolerance } from './clock-tolerance.ts';
import type { Confirmed } from './confirmations.ts';
import { asReported, decide, type FailedMessage } from './decision.ts';
import type { DeliveryRates } from './delivery-rates.ts';
import type { DeadLetter, Delivery, QueueEffect, Receipt, Refusal, Settlement, SettlementResult } from './events.ts';
import type { GroupState } from './group-state.ts';
import type { JobResult, ResultReader } from './job-result.ts';
import { holdOf, leaseRecords } from './lease-records.ts';
import { Leases } from './leases.ts';
import type { Lease, Message, MessageReader } from './message.ts';
import { newResults } from './new-results.ts';
import type { PlaceMap } from './place-map.ts';
import { isLastDelivery, leaseEndOf } from './receipt-checks.ts';
import { RecentSettlements } from './recent-settlements.ts';
import {
  compareTokens,
  type Failure,
  type GroupRecord,
  type GroupRules,
  type Hold,
  type Place,
  type Token,
} from './records.ts';
import { RepairWait } from './repair-wait.ts';
import { maxRetryDelayMs, retryDelayMs } from './retry-delay.ts';
import { Schedule } from './schedule.ts';
import { leaseEndedReason, Suspects } from './suspects.ts';
import type { WaitingReason } from './waiting-reason.ts';

export interface LeaseOptions {
  /** How long a worker has a message without an extension, in milliseconds. */
  readonly leaseMs: number;
  /** The longest time for which a worker can have a message with extensions. */
  readonly maxLeaseMs: number;
  /** The delay after the first failed attempt. Each further one doubles it. */
  readonly retryMs: number;
}

export interface GroupQueuePorts {
  readonly state: GroupState;
  readonly reader: MessageReader;
  readonly results: ResultReader;
  readonly random: Random;
  /** Whether a message was erased, or is repeated but has no runs from `runMs` on. Reads from the disk. */
  readonly isGone: (place: Place, runMs: number) => boolean;
  /** Monotonic time at which this owner first read each damaged message. */
  readonly damageFoundMs: PlaceMap<number>;
  readonly rates: DeliveryRates;
  /** The epoch of this owner's claim. */
  readonly epoch: number;
  /** Returns a token that is later than all before. */
  readonly nextToken: () => Token;
  readonly emit: (effect: QueueEffect) => void;
  readonly write: (
    records: readonly (GroupRecord | JobResult)[],
    deadLetters: readonly DeadLetter[],
    confirmed: Confirmed,
  ) => void;
}

/** What the previous owner left. */
export interface Inheritance {
  /** Monotonic time at which this node became the owner. Earlier leases ended at most their own duration later. */
  readonly startedMs: number;
  /** Covers the messages that the previous owner may have delivered without writing it down. */
  readonly unknown: Vector;
  /** Monotonic time at which the leases of these messages have ended. */
  readonly untilMs: number;
}

/** Messages that workers do not have any more. */
interface Ended {
  readonly gone?: readonly Message[];
  readonly done?: readonly Message[];
  readonly failed?: readonly FailedMessage[];
}

/** A worker that waits for messages. */
interface Want {
  readonly ticket: number;
  readonly count: number;
  readonly deadlineMs: number;
  readonly call?: string | undefined;
}

/** Requests of workers that can wait for messages of one group. */
const maxWants = 1_000;
/** Time after which records are written once more if the disk refused them, in milliseconds. */
const rewriteMs = 1_000;
/** Time after which a message that could not be read is tried again, in milliseconds. Repairs take less. */
const rereadMs = 5_000;
/**
 * Runs of a repeated message that were missed for longer are skipped, except the first. Long enough for a failed worker and the restart of a
 * machine; short enough that a job each second has at most 300 runs to make up for.
 */
const catchUpMs = 300_000;

/**
 * What the owner of a group keeps in memory: which messages workers have, and which come next. Only ordered groups write
 * their deliveries down. If the owner of another one dies, the next repeats them, except those that were settled, have failed or were extended.
 */
export class GroupQueue {
  /** The rules of the group when this object was made, whose topics, filter and order it keeps. */
  readonly firstRules: GroupRules;
  readonly #options: LeaseOptions;
  readonly #ports: GroupQueuePorts;
  readonly #backlog: Backlog;
  readonly #schedule: Schedule;
  readonly #leases = new Leases();
  readonly #recent = new RecentSettlements();
  readonly #repairWait: RepairWait;
  readonly #inherited: Inheritance;
  readonly #suspects: Suspects;
  #wants: Want[] = [];
  /** By ticket, the messages that a worker gets once their leases are written down. */
  readonly #promised = new Map<number, readonly Message[]>();
  #hasLoaded = false;
  /** Messages in the states `leased` and `deciding`. */
  #inFlight = 0;
  /** Those of them that no worker has or will get. They do not count for `maxInFlight`, or a steady flow of them would halt the group. */
  #dropping = 0;
  /** Monotonic time at which messages are read again that no worker will get, because the disk refused their settlement. */
  #dropAgainMs = Number.POSITIVE_INFINITY;

  constructor(options: LeaseOptions, ports: GroupQueuePorts, inherited: Inheritance) {
    this.firstRules = ports.state.rules;
    this.#options = options;
    this.#ports = ports;
    this.#inherited = inherited;
    this.#repairWait = new RepairWait(ports.damageFoundMs);
    this.#suspects = new Suspects(ports.state);
    this.#schedule = new Schedule(ports.state.rules.isOrdered);
    this.#backlog = new Backlog(ports.state, ports.reader, this.#schedule);
  }

  get state(): GroupState {
    return this.#ports.state;
  }

  get group(): string {
    return this.#ports.state.group;
  }

  /** Whether no worker has or wants a message, so that nothing is lost with this object. */
  get isIdle(): boolean {
    return this.#wants.length === 0 && this.#inFlight === 0;
  }

  /** Whether the group has records or workers. Otherwise somebody has only asked for its name. */
  get exists(): boolean {
    return !this.state.isEmpty || !this.isIdle;
  }

  /** Requests that wait for messages. */
  get tickets(): number[] {
    return [...this.#wants.map(({ ticket }) => ticket), ...this.#promised.keys()];
  }

  /** There are new messages on the disk. */
  grew(): void {
    this.#backlog.grew();
  }

  /** Forgets the messages that no worker has, and reads the backlog from its start. */
  readAgain(now: Now): void {
    for (const message of [...this.#backlog.messages()]) if (message.state === 'waiting') this.#remove(message, now);
    this.#backlog.restart();
  }

  /** A worker wants messages. Returns whether it can wait for them. */
  want(want: Want): boolean {
    if (this.#wants.length >= maxWants) return false;
    this.#wants.push(want);
    return true;
  }

  cancel(ticket: number, now: Now): void {
    this.#wants = this.#wants.filter((want) => want.ticket !== ticket);
    for (const message of this.#promised.get(ticket) ?? []) this.#release(message, now);
    this.#promised.delete(ticket);
  }

  /** Ends calls whose responses reach no worker, and releases the messages that they got, here or from an earlier owner. */
  abandon(ticket: number, calls: readonly string[], now: Now): void {
    const isAbandoned = (call: string | undefined): boolean => call !== undefined && calls.includes(call);
    const promised = Array.from(this.#promised, ([ticket, [first]]) => ({ ticket, call: first?.lease?.call }));
    for (const want of [...this.#wants, ...promised].filter(({ call }) => isAbandoned(call))) {
      this.cancel(want.ticket, now);
      this.#refuse(want.ticket, 'not-confirmed');
    }
    const own = this.#leased().flatMap((message) =>
      message.lease !== undefined && isAbandoned(message.lease.call) ? [holdOf(message, message.lease, now)] : [],
    );
    const { epoch } = this.#ports;
    const earlier = this.state
      .holds()
      .filter((hold) => hold.token.epoch < epoch && isAbandoned(this.state.callOf(hold)));
    const settlements = [...own, ...earlier].map((receipt) => ({ receipt, outcome: { kind: 'release' } }) as const);
    this.settle(ticket, settlements, now);
  }

  /** Delivers what can be delivered. `mayDeliver`: whether this node has the right to at this moment. `isReplaying`: whether a replay is being written. */
  advance(now: Now, mayDeliver: boolean, isReplaying = false): void {
    // Without the right, another owner may have extended these leases, and a failed attempt would end them there too.
    if (mayDeliver) this.#endLeases(now);
    if (this.#wants.length === 0) return;
    if (now.monotonicMs >= this.#dropAgainMs) {
      this.#dropAgainMs = Number.POSITIVE_INFINITY;
      this.#backlog.restart();
    }
    this.load(now);
    if (mayDeliver && !this.#isHalted(isReplaying)) this.#deliver(now);
    this.#wants = this.#wants.filter(({ ticket, deadlineMs }) => {
      if (deadlineMs > now.monotonicMs) return true;
      if (mayDeliver) this.#ports.emit({ type: 'leased', ticket, deliveries: [] });
      else this.#ports.emit({ type: 'refused', ticket, why: 'no-quorum', owner: undefined });
      return false;
    });
  }

  /** Monotonic time of the next `advance`, if nothing happens before. */
  wakeAtMs(now: Now, mayDeliver: boolean, isReplaying = false): number {
    let atMs = mayDeliver ? this.#leases.wakeAtMs : Number.POSITIVE_INFINITY;
    if (this.#wants.length === 0) return atMs;
    if (this.#backlog.hasMore(now.wallMs)) return now.monotonicMs;
    atMs = Math.min(atMs, this.#dropAgainMs);
    for (const { deadlineMs } of this.#wants) atMs = Math.min(atMs, deadlineMs);
    if (!mayDeliver || this.#isHalted(isReplaying) || this.#isFull) return atMs;
    const limitedUntilMs = this.#ports.rates.waitsUntilMs(this.state, now.monotonicMs);
    if (limitedUntilMs !== undefined) return Math.min(atMs, limitedUntilMs);
    // The confirmation of the promised messages comes first.
    if (this.#rateRoom(now) <= 0) return atMs;
    const skippedMs = now.monotonicMs + this.#backlog.skippedFromMs - now.wallMs;
    return Math.min(atMs, skippedMs, this.#schedule.wakeAtMs(now));
  }

  settle(ticket: number, settlements: readonly Settlement[], now: Now): void {
    const done: Message[] = [];
    const gone: Message[] = [];
    const failed: FailedMessage[] = [];
    const accepted: Settlement[] = [];
    const isAccepted = settlements.map((settlement) => {
      const { receipt, outcome } = settlement;
      const message = this.#held(receipt, now) ?? (outcome.kind === 'done' ? this.#overdue(receipt, now) : undefined);
      if (message === undefined) return false;
      accepted.push(settlement);
      this.#leases.end(message);
      if (outcome.kind === 'done' && message.lease !== undefined) message.lease.result = outcome.result;
      if (outcome.kind === 'release' || outcome.kind === 'unreadable') {
        if (outcome.kind === 'unreadable') message.retryMs = now.monotonicMs + rereadMs;
        this.#release(message, now);
        return true;
      }
      if (outcome.kind === 'done') done.push(message);
      else if (outcome.kind === 'gone' || (outcome.kind === 'retry' && this.#ports.isGone(receipt, message.runMs)))
        gone.push(message);
      else failed.push(asReported(this.#failed(message, outcome.reason), outcome));
      return true;
    });
    this.#decide({ gone, done, failed }, now, (confirmation) => {
      if (confirmation === 'failed') this.#refuse(ticket);
      else if (confirmation === 'lost') {
        this.#ports.emit({ type: 'settled', ticket, results: settlements.map(() => 'late') });
      } else {
        this.#recent.add(accepted);
        const results = settlements.map((one, i) => (isAccepted[i] === true ? 'settled' : this.#earlierResult(one)));
        if (results.every((result) => result !== undefined)) this.#ports.emit({ type: 'settled', ticket, results });
        else this.#refuse(ticket, 'not-confirmed');
      }
    });
  }

  /** Extended leases are written down, so that the next owner respects them. */
  extend(ticket: number, receipts: readonly Receipt[], now: Now): void {
    const { leaseMs, maxLeaseMs } = this.#options;
    const holds: Hold[] = [];
    const untilMs = receipts.map((receipt) => {
      const message = this.#extendable(receipt, now);
      if (message?.lease === undefined) return 0;
      const { lease } = message;
      this.#leases.extend(message, lease, Math.min(now.monotonicMs + leaseMs, lease.sinceMs + maxLeaseMs));
      lease.isRecorded = true;
      holds.push(holdOf(message, lease, now));
      return lease.untilMs;
    });
    const respond: Confirmed = (confirmation, { monotonicMs }) => {
      if (confirmation === 'failed') this.#refuse(ticket);
      // The next owner can still extend them.
      else if (confirmation === 'lost') this.#refuse(ticket, 'no-owner');
      else {
        const leftMs = untilMs.map((atMs) => Math.max(0, atMs - monotonicMs));
        this.#ports.emit({ type: 'extended', ticket, leaseMs: leftMs });
      }
    };
    if (holds.length === 0) respond('held', now);
    else this.#ports.write([{ kind: 'hold', group: this.group, replay: this.state.replay, holds }], [], respond);
  }

  progress(receipt: Receipt, progress: string, now: Now): void {
    const lease = this.#extendable(receipt, now)?.lease;
    if (lease !== undefined) lease.progress = progress;
  }

  /** Returns a message of the group, and reads it if it is not in memory or settled. */
  lookUp(place: Place, now: Now): Message | undefined {
    this.load(now);
    const loaded = this.#backlog.get(place);
    if (loaded !== undefined || this.state.isSettled(place)) return loaded;
    const message = this.#backlog.find(place);
    if (message === undefined) return undefined;
    this.#backlog.adopt(message);
    this.#admit([message], now);
    return message;
  }

  /** Writes the records that cancel a message that is waiting or leased. Meanwhile, workers can neither get nor settle it. */
  withdraw(message: Message, records: readonly (GroupRecord | JobResult)[], confirmed: Confirmed): void {
    if (message.state === 'leased') this.#leases.end(message);
    else {
      this.#schedule.occupy(message);
      this.#withhold(message);
    }
    this.#ports.write(records, [], (confirmation, then) => {
      if (confirmation === 'held' && message.lease !== undefined) message.lease.isCancelled = true;
      if (confirmation !== 'lost') this.#restore(message, then);
      if (confirmation === 'failed') this.#backlog.restart();
      confirmed(confirmation, then);
    });
  }

  /** Leases a waiting message, whatever it waits for. */
  deliverOutOfTurn(message: Message, want: Pick<Want, 'ticket' | 'call'>, now: Now): void {
    this.#schedule.occupy(message);
    this.#promise(want.ticket, [this.#reserve(message, want, now)], now);
  }

  /** Whether workers may have messages from an earlier owner that has not written that down. */
  mayHaveUnknownLeases({ monotonicMs }: Now): boolean {
    return monotonicMs < this.#inherited.startedMs + this.#options.leaseMs * clockTolerance;
  }

  /** Moves those of the messages that no worker has to the dead-letter topic. */
  expire(ticket: number, places: readonly Place[], now: Now): void {
    const expired: FailedMessage[] = [];
    const gone: Message[] = [];
    for (const place of places) {
      const message = this.#ports.state.isSettled(place) ? undefined : this.#backlog.find(place);
      if (message?.state !== 'waiting' || message.position.isDamaged === true) continue;
      const attempts = this.#ports.state.failure(place)?.attempts ?? 0;
      this.#backlog.adopt(message);
      this.#schedule.occupy(message);
      this.#withhold(message);
      if (this.#isForeign(message) || this.#ports.isGone(place, message.runMs)) gone.push(message);
      else expired.push({ message, attempts, reason: 'expired', isFinal: true, endsRepetition: true, delayMs: 0 });
    }
    this.#decide({ gone, failed: expired }, now, (confirmation) => {
      // Others may come before an expired message that have not been read yet.
      if (confirmation === 'failed') this.#backlog.restart();
      const count = confirmation === 'held' ? expired.length + gone.length : 0;
      this.#ports.emit({ type: 'expired', ticket, count });
    });
  }

  /** A message was erased. While it waits for its time, it would keep others with its key waiting. */
  erased(place: Place, now: Now): void {
    const message = this.#backlog.get(place);
    if (message?.state === 'waiting') this.#drop([message], now);
  }

  /** The current leases, for the next owner. `replay`: the last one that it knows with them. */
  leaseRecords(replay: Token, now: Now): GroupRecord[] {
    return leaseRecords(this.group, replay, [...this.#leased(), ...[...this.#promised.values()].flat()], now);
  }

  /** Messages that workers have, or about which a record is being written. */
  get inFlight(): number {
    return this.#inFlight - this.#dropping;
  }

  /** Reads messages if there is room for more. */
  load(now: Now): void {
    if (!this.#hasLoaded && this.state.rules.isOrdered) this.#loadHeld(now);
    this.#hasLoaded = true;
    const loaded = this.#backlog.load(now.wallMs);
    if (loaded.length > 0) this.#admit(loaded, now);
  }

  /** Returns why a message is not delivered now, or undefined if it is settled or does not belong to the group. */
  explain(place: Place, now: Now): WaitingReason | undefined {
    if (this.#ports.state.isSettled(place)) return undefined;
    const message = this.#backlog.get(place);
    if (message === undefined) return this.#backlog.find(place) && { kind: 'backlog' };
    if (message.state === 'deciding') return { kind: 'recording' };
    if (message.state === 'leased') {
      const { untilMs = 0, progress } = message.lease ?? {};
      return { kind: 'in-flight', untilMs: now.wallMs + untilMs - now.monotonicMs, ...(progress && { progress }) };
    }
    if (this.state.rules.isPaused) return { kind: 'paused' };
    const reason = this.#schedule.explain(message, now);
    const awaitsRepair = reason?.kind === 'retry' && message.retryMs === this.#repairWait.untilMs(message.position);
    if (awaitsRepair) return { kind: 'repair', untilMs: reason.atMs };
    if (reason !== undefined) return reason;
    const limitedUntilMs = this.#ports.rates.waitsUntilMs(this.state, now.monotonicMs);
    if (limitedUntilMs !== undefined)
      return { kind: 'rate-limit', untilMs: now.wallMs + limitedUntilMs - now.monotonicMs };
    return { kind: this.#isFull || this.#suspects.isDetained(message) ? 'in-flight-limit' : 'no-worker' };
  }

  /**
   * Workers still wait while the removal of their group is being confirmed, but could not settle a job. A replay would make the leases void that an
   * ordered group writes down meanwhile.
   */
  #isHalted(isReplaying: boolean): boolean {
    const { rules, isRemoved } = this.state;
    return rules.isPaused || isRemoved || (isReplaying && rules.isOrdered);
  }

  /** Whether workers have as many messages as they may have at the same time. */
  get #isFull(): boolean {
    return this.inFlight >= this.state.rules.maxInFlight;
  }

  /** How many messages the rate limit allows now. Those that are promised count once their worker gets them. */
  #rateRoom({ monotonicMs }: Now): number {
    const room = this.#ports.rates.room(this.state, monotonicMs);
    if (room === Number.POSITIVE_INFINITY) return room;
    return this.#promised.values().reduce((left, { length }) => left - length, room);
  }

  #leased(): Message[] {
    return [...this.#backlog.messages()].filter(({ state }) => state === 'leased');
  }

  /** Messages that workers of an earlier owner have block their keys, however far back in the backlog they are. */
  #loadHeld(now: Now): void {
    for (const hold of this.state.holds()) {
      const message = this.#backlog.get(hold) === undefined ? this.#backlog.find(hold) : undefined;
      if (message === undefined || now.monotonicMs >= this.#heldUntilMs(hold)) continue;
      this.#backlog.adopt(message);
      this.#receive(message, now);
    }
  }

  #heldUntilMs({ leaseMs }: Hold): number {
    return this.#inherited.startedMs + leaseMs * clockTolerance;
  }

  /** Whether the filter skips the message, or it was published for another group that reads the same topic. */
  #isForeign({ position: { isSkipped, onlyGroup } }: Message): boolean {
    return isSkipped === true || (onlyGroup !== undefined && onlyGroup !== this.group);
  }

  /** Settles messages that no worker has or will get. */
  #drop(gone: readonly Message[], now: Now): void {
    for (const message of gone) this.#withhold(message);
    this.#dropping += gone.length;
    this.#decide({ gone }, now, (confirmation, { monotonicMs }) => {
      this.#dropping -= gone.length;
      if (confirmation === 'failed') this.#dropAgainMs = Math.min(this.#dropAgainMs, monotonicMs + rewriteMs);
    });
  }

  /** No worker gets the message while a record about it is written. */
  #withhold(message: Message): void {
    message.state = 'deciding';
    message.lease = undefined;
    this.#inFlight++;
  }

  #failed(message: Message, reason: string): FailedMessage {
    const attempts = message.failures + 1;
    const delayMs = retryDelayMs(attempts, this.#options.retryMs, this.#ports.random);
    return { message, attempts, reason, isFinal: false, delayMs };
  }

  #refuse(ticket: number, why: Refusal = 'store-failed'): void {
    this.#ports.emit({ type: 'refused', ticket, why, owner: undefined });
  }

  /** Returns a message without counting an attempt. */
  #release(message: Message, now: Now): void {
    this.#inFlight--;
    this.#schedule.add(message, now);
    const records = this.#holdEnd(message, now);
    if (records.length > 0) this.#ports.write(records, [], () => {});
  }

  /** Returns the record that ends a lease that was written down. The next owner would wait for it, and then count an attempt. */
  #holdEnd(message: Message, now: Now): GroupRecord[] {
    const { lease, position } = message;
    const hold = lease?.isRecorded === true ? holdOf(message, lease, now) : this.state.hold(position);
    if (hold === undefined || hold.leaseMs === 0) return [];
    const holds = [{ ...hold, token: this.#ports.nextToken(), heldMs: 0, leaseMs: 0 }];
    return [{ kind: 'hold', group: this.group, replay: this.state.replay, holds }];
  }

  /** Schedules messages that were just read, and settles those that no worker will get. */
  #admit(loaded: readonly Message[], now: Now): void {
    const foreign = loaded.filter((message) => this.#isForeign(message));
    for (const message of loaded) if (!this.#isForeign(message)) this.#receive(message, now);
    this.#drop(foreign, now);
    const isReplaced = ({ state, position, runMs }: Message): boolean =>
      state === 'waiting' && this.#ports.isGone(position, runMs);
    this.#drop(this.#backlog.repeatedWithKeysOf(loaded).filter(isReplaced), now);
  }

  /** A damaged message is never delivered as it is, because its time, key and group are not known. */
  #reread(damaged: Message, now: Now): void {
    const message = this.#backlog.reread(damaged);
    if (message === undefined) this.#drop([damaged], now);
    else this.#admit([message], now);
    if (message === damaged || !this.state.rules.isOrdered) return;
    this.#repairWait.end(damaged.position);
    this.readAgain(now);
    this.load(now);
  }

  /** Schedules a message with what is written down about it. */
  #receive(message: Message, now: Now): void {
    const { state } = this.#ports;
    const { position } = message;
    if (position.isDamaged === true) {
      if (state.rules.isOrdered) this.#repairWait.begin(position, now.monotonicMs);
      message.retryMs = now.monotonicMs + rereadMs;
      this.#schedule.add(message, now);
      return;
    }
    const failure = state.failure(position);
    if (failure !== undefined) failedBefore(message, failure, now);
    message.retryMs = Math.max(message.retryMs, this.#repairWait.untilMs(position));
    const { startedMs, unknown, untilMs } = this.#inherited;
    const hold = state.hold(position);
    if (hold !== undefined && now.monotonicMs < this.#heldUntilMs(hold)) {
      const { token, attempt, heldMs } = hold;
      // A replay has reset the count, but not for the attempt in progress.
      message.failures = Math.max(message.failures, attempt - 1);
      this.#occupy(message, { token, attempt, sinceMs: startedMs - heldMs, untilMs: this.#heldUntilMs(hold) });
      return;
    }
    const isInherited = now.monotonicMs < untilMs && position.seq < (unknown.get(position.origin) ?? 0);
    if (isInherited) this.#schedule.suspend(message, untilMs);
    this.#schedule.add(message, now);
  }

  #deliver(now: Now): void {
    for (let want = this.#wants[0]; want !== undefined; want = this.#wants[0]) {
      const messages: Message[] = [];
      const count = Math.min(want.count, this.#rateRoom(now));
      while (messages.length < count && !this.#isFull) {
        const message = this.#suspects.take() ?? this.#schedule.take(now);
        if (message === undefined) break;
        // A settlement of the previous owner can arrive late.
        if (this.#ports.state.isSettled(message.position)) this.#remove(message, now);
        else if (message.position.isDamaged === true) this.#reread(message, now);
        else if (!this.#suspects.detain(message)) messages.push(this.#reserve(message, want, now));
      }
      if (messages.length === 0) return;
      this.#wants.shift();
      if (this.state.rules.isOrdered) this.#promise(want.ticket, messages, now);
      else this.#hand(want.ticket, messages, now);
    }
  }

  #reserve(message: Message, { call }: Pick<Want, 'call'>, { monotonicMs: sinceMs }: Now): Message {
    const [token, attempt] = [this.#ports.nextToken(), message.failures + 1];
    this.#suspects.leased(message);
    this.#withhold(message);
    message.lease = { token, attempt, sinceMs, untilMs: sinceMs + this.#options.leaseMs, call };
    return message;
  }

  /** Writes the leases down first. The next owner then knows which keys workers have, and need not wait with the others. */
  #promise(ticket: number, messages: readonly Message[], now: Now): void {
    for (const { lease } of messages) if (lease !== undefined) lease.isRecorded = true;
    this.#promised.set(ticket, messages);
    this.#ports.write(leaseRecords(this.group, this.state.replay, messages, now), [], (confirmation, then) => {
      if (!this.#promised.delete(ticket)) return;
      if (confirmation === 'held') this.#hand(ticket, messages, then);
      else if (confirmation === 'lost') this.#refuse(ticket, 'not-confirmed');
      else {
        for (const message of messages) this.#release(message, then);
        this.#refuse(ticket);
      }
    });
  }

  /** Starts the leases of reserved messages, and responds with them. */
  #hand(ticket: number, messages: readonly Message[], { monotonicMs }: Now): void {
    const { leaseMs } = this.#options;
    const deliveries: Delivery[] = [];
    for (const message of messages) {
      const { lease, position, runMs } = message;
      if (lease === undefined) continue;
      lease.untilMs = monotonicMs + leaseMs;
      this.#leases.start(message, lease);
      const delivery = {
        origin: position.origin,
        seq: position.seq,
        token: lease.token,
        attempt: lease.attempt,
        leaseMs,
      };
      deliveries.push(position.repetition === undefined ? delivery : { ...delivery, runMs });
    }
    this.#ports.rates.delivered(this.state, deliveries.length, monotonicMs);
    this.#ports.emit({ type: 'leased', ticket, deliveries });
  }

  #endLeases(now: Now): void {
    const failed: FailedMessage[] = [];
    for (let ended = this.#leases.takeEnded(now.monotonicMs); ended !== undefined; ) {
      if (this.#ports.state.isSettled(ended.position)) {
        this.#inFlight--;
        this.#remove(ended, now);
      } else failed.push(this.#failed(ended, leaseEndedReason));
      ended = this.#leases.takeEnded(now.monotonicMs);
    }
    this.#decide({ failed }, now, () => {});
  }

  /**
   * Returns the message if the worker still has it. A delivery of the previous owner counts until this one has delivered the
   * message itself. Otherwise each change of the owner would repeat all work in progress.
   */
  #held(receipt: Receipt, now: Now): Message | undefined {
    const { state, epoch } = this.#ports;
    const loaded = this.#backlog.get(receipt);
    if (loaded?.state === 'leased') return this.#stillLeased(loaded, receipt.token, now);
    const failures = loaded?.failures ?? state.failure(receipt)?.attempts ?? 0;
    if (receipt.token.epoch >= epoch || !isLastDelivery(state, receipt, failures)) return undefined;
    const message = loaded ?? this.#backlog.find(receipt);
    return message?.lease === undefined ? this.#resume(message, receipt, failures, now) : undefined;
  }

  /** Like `#held`, for a worker that continues. A cancelled message keeps its key until its worker has stopped. */
  #extendable(receipt: Receipt, now: Now): Message | undefined {
    return this.#backlog.get(receipt)?.lease?.isCancelled === true ? undefined : this.#held(receipt, now);
  }

  /** Returns a message whose lease has ended, if no other worker has it yet. A success then saves the next attempt. */
  #overdue(receipt: Receipt, now: Now): Message | undefined {
    const { state } = this.#ports;
    const failure = leaseEndOf(state, receipt);
    if (failure === undefined) return undefined;
    const hold = state.hold(receipt);
    const isHeldElsewhere =
      hold !== undefined && hold.token.epoch < this.#ports.epoch && now.monotonicMs < this.#heldUntilMs(hold);
    return isHeldElsewhere ? undefined : this.#resume(this.#backlog.find(receipt), receipt, failure.attempts, now);
  }

  /** Gives a waiting message to the worker with the receipt, if that is for its current run. */
  #resume(message: Message | undefined, receipt: Receipt, failures: number, now: Now): Message | undefined {
    if (message?.state !== 'waiting') return undefined;
    const { state } = this.#ports;
    const { token, attempt } = receipt;
    // It may be repeated, and would then be settled for good.
    if (message.position.isDamaged === true) return undefined;
    const runMs = state.failure(receipt)?.runMs ?? message.runMs;
    if (message.position.repetition !== undefined && receipt.runMs !== runMs) return undefined;
    message.runMs = runMs;
    message.failures = failures;
    this.#backlog.adopt(message);
    this.#schedule.suspend(message, 0);
    const { monotonicMs } = now;
    this.#occupy(message, { token, attempt, sinceMs: monotonicMs, untilMs: monotonicMs + this.#options.leaseMs });
    return message;
  }

  /** Returns the message if its lease has this token. One that was settled meanwhile, for example because it was erased, frees its key. */
  #stillLeased(message: Message, token: Token, now: Now): Message | undefined {
    if (message.lease === undefined || compareTokens(message.lease.token, token) !== 0) return undefined;
    if (!this.state.isSettled(message.position)) return message;
    this.#leases.end(message);
    this.#settled(message, now);
    return undefined;
  }

  /** The result for a message that the worker does not have any more. Undefined while the end of its lease is not confirmed. */
  #earlierResult(settlement: Settlement): SettlementResult | undefined {
    if (this.#recent.has(settlement)) return 'settled';
    const { state, lease } = this.#backlog.get(settlement.receipt) ?? {};
    const isSameLease = lease !== undefined && compareTokens(lease.token, settlement.receipt.token) === 0;
    return state !== 'waiting' && isSameLease ? undefined : 'late';
  }

  /** A worker has the message already. */
  #occupy(message: Message, lease: Lease): void {
    this.#suspects.leased(message);
    this.#schedule.occupy(message);
    this.#leases.start(message, lease);
    this.#inFlight++;
  }

  /** Writes down what becomes of messages, and then acts accordingly. */
  #decide({ gone = [], done = [], failed = [] }: Ended, now: Now, confirmed: Confirmed): void {
    if (gone.length + done.length + failed.length === 0) {
      confirmed('held', now);
      return;
    }
    const { state, reader, isGone } = this.#ports;
    const nextRunMs = ({ position, runMs }: Message): number => {
      if (position.repetition === undefined) return Number.POSITIVE_INFINITY;
      const nextMs = reader.nextRunMs(position.repetition, Math.max(runMs, now.wallMs - catchUpMs));
      return isGone(position, nextMs) ? Number.POSITIVE_INFINITY : nextMs;
    };
    const { replay } = state;
    const decision = decide(state, gone, done, failed, now, nextRunMs);
    const { settled, retried, deadLetters } = decision;
    const holdEnds = failed.flatMap(({ message, isPostponed }) =>
      isPostponed === true ? this.#holdEnd(message, now) : [],
    );
    const records = [...newResults(this.#ports, done, decision), ...decision.records, ...holdEnds];
    this.#ports.write(records, deadLetters, (confirmation, then) => {
      if (confirmation === 'held') {
        for (const message of settled) this.#settled(message, then);
        for (const { message, failure } of retried) this.#retry(message, failure, then);
        // The records do not count for messages that were replayed meanwhile.
        if (compareTokens(state.replay, replay) !== 0) this.readAgain(then);
      } else if (confirmation === 'failed') {
        for (const message of settled) this.#restore(message, then);
        for (const { message } of retried) this.#restore(message, then);
      }
      confirmed(confirmation, then);
    });
  }

  #settled(message: Message, now: Now): void {
    this.#inFlight--;
    this.#remove(message, now);
  }

  #remove(message: Message, now: Now): void {
    this.#backlog.remove(message);
    this.#schedule.remove(message, now);
  }

  #retry(message: Message, failure: Failure, now: Now): void {
    failedBefore(message, failure, now);
    this.#inFlight--;
    this.#schedule.add(message, now);
  }

  /** Gives a message back to its worker after a write. One without a worker is forgotten, and has to be read again unless it is settled. */
  #restore(message: Message, now: Now): void {
    const { lease } = message;
    if (lease === undefined) {
      this.#inFlight--;
      this.#remove(message, now);
    } else this.#leases.start(message, { ...lease, untilMs: Math.max(lease.untilMs, now.monotonicMs + rewriteMs) });
  }
}

function failedBefore(message: Message, { runMs, attempts, retryAtMs }: Failure, now: Now): void {
  message.runMs = runMs;
  message.failures = attempts;
  const isNextRun = attempts === 0 && retryAtMs === runMs;
  // A wrong clock must not delay it for longer than any retry.
  message.retryMs = isNextRun ? 0 : now.monotonicMs + Math.min(maxRetryDelayMs, retryAtMs - now.wallMs);
}
