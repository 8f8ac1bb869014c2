import type { Now } from '../../../replication/core/ports.ts';
import type { WriteKind } from '../../../store/disk/reserve-shares.ts';
import type { GroupPorts } from '../group-ports.ts';
import type { JobResult } from '../jobs/job-result.ts';
import { newResults } from '../jobs/new-results.ts';
import type { Lease, Message } from '../message.ts';
import type { Confirmed } from '../ownership/confirmations.ts';
import { holdOf } from '../records/lease-records.ts';
import { compareTokens, type Failure, type GroupRecord } from '../records/records.ts';
import type { Backlog } from '../waiting/backlog.ts';
import { applyFailure, retryDelayMs } from '../waiting/retry-delay.ts';
import { decide, type Ended, type FailedMessage, isLastAttempt } from './decision.ts';
import { Leases, leaseMsOf } from './leases.ts';
import { leaseEndedReason, Suspects } from './suspects.ts';

/** Time after which records are written again if the disk refused them, in milliseconds. */
export const rewriteMs = 1_000;

/**
 * The messages of a group that workers have, or about which a record is being written. These messages come from the
 * schedule, and return to it or are settled once a majority of the voters has the record that says so.
 */
export class InFlight {
  readonly leases = new Leases();
  readonly suspects: Suspects;
  readonly #ports: GroupPorts;
  readonly #backlog: Backlog;
  /** Messages in the states `leased` and `deciding`. */
  #size = 0;
  /**
   * How many of the `#size` messages are being settled without a worker, by `drop`. They do not count towards
   * `maxInFlight`, or a steady flow of skipped messages would halt the group.
   */
  #dropping = 0;

  constructor(ports: GroupPorts, backlog: Backlog) {
    this.suspects = new Suspects(ports.state);
    this.#ports = ports;
    this.#backlog = backlog;
  }

  /** The messages that count towards `maxInFlight`. */
  get count(): number {
    return this.#size - this.#dropping;
  }

  get isFull(): boolean {
    return this.count >= this.#ports.state.rules.maxInFlight;
  }

  get isEmpty(): boolean {
    return this.#size === 0;
  }

  leased(): Message[] {
    return [...this.#backlog.messages()].filter(({ state }) => state === 'leased');
  }

  /** Keeps a waiting message from workers while a record about it is written. */
  withhold(message: Message): void {
    message.state = 'deciding';
    message.lease = undefined;
    this.#size++;
  }

  /** Like `withhold`, for a message whose lease `isOver`. */
  takeBack(message: Message): void {
    this.leases.end(message);
    message.lease = undefined;
  }

  /** Gives a waiting message a new lease, which has not started yet. */
  reserve(message: Message, call: string | undefined, { monotonicMs: sinceMs }: Now): Message {
    const token = this.#ports.nextToken();
    const attempt = message.failures + 1;
    this.suspects.leased(message);
    this.withhold(message);
    message.lease = { token, attempt, sinceMs, untilMs: sinceMs + leaseMsOf(this.#ports), call };
    return message;
  }

  /** Adds a message that a worker has already. */
  resume(message: Message, lease: Lease): void {
    this.suspects.leased(message);
    this.#backlog.schedule.occupy(message);
    this.leases.start(message, lease);
    this.#size++;
  }

  /** Returns a message to the schedule without counting an attempt. */
  release(message: Message, now: Now): void {
    this.#size--;
    this.#backlog.schedule.add(message, now);
    const records = this.#holdEnd(message, now);
    if (records.length > 0) this.#ports.write(records, [], () => {});
  }

  /** Forgets a message whose lease has ended. Unless the message is settled, it has to be read again. */
  remove(message: Message, now: Now): void {
    this.#size--;
    this.#backlog.remove(message, now);
  }

  /** Counts a failed attempt for each lease whose time is up. */
  endLeases(now: Now): void {
    const failures: FailedMessage[] = [];
    for (let ended = this.leases.takeEnded(now.monotonicMs); ended !== undefined;) {
      if (this.#ports.state.isSettled(ended.position)) this.remove(ended, now);
      else if (this.#wasReleased(ended)) this.release(ended, now);
      else failures.push(this.failureOf(ended, leaseEndedReason));
      ended = this.leases.takeEnded(now.monotonicMs);
    }
    const { failed, deferred } = this.deferUnreadable(failures, now);
    markOver(deferred);
    this.decide({ failed }, now, (confirmation) => {
      if (confirmation === 'failed') markOver(failed);
    });
  }

  /**
   * Separates the failures whose dead letters cannot be written now, because these letters would make the write of all
   * other failures fail. Their workers keep these messages, as after a failed write.
   */
  deferUnreadable(failures: readonly FailedMessage[], now: Now): Record<'failed' | 'deferred', FailedMessage[]> {
    const { state, canCopy } = this.#ports;
    const { failed = [], deferred = [] } = Object.groupBy(failures, (one) =>
      isLastAttempt(one, state.rules) && !canCopy(one.message.position) ? 'deferred' : 'failed',
    );
    for (const { message } of deferred) this.#restore(message, now);
    return { failed, deferred };
  }

  /** Returns the failure of the current attempt, with the usual delay. */
  failureOf(message: Message, reason: string): FailedMessage {
    const attempts = message.failures + 1;
    const delayMs = retryDelayMs(attempts, this.#ports.options.retryMs, this.#ports.random);
    return { message, attempts, reason, isFinal: false, delayMs };
  }

  /** Writes down what becomes of messages whose leases have ended or that are withheld, and then acts accordingly. */
  decide(
    { gone = [], done = [], failed = [] }: Partial<Ended>,
    now: Now,
    confirmed: Confirmed,
    kind?: WriteKind,
  ): void {
    if (gone.length + done.length + failed.length === 0) {
      confirmed('held', now);
      return;
    }
    const { state } = this.#ports;
    const { replay } = state;
    const decision = decide(this.#ports, this.#backlog.copies, { gone, done, failed }, now);
    const { settled, retried, deadLetters } = decision;
    const holdEnds = failed.flatMap(({ message, isPostponed }) =>
      isPostponed === true ? this.#holdEnd(message, now) : [],
    );
    const records = [...newResults(this.#ports, done, decision), ...decision.records, ...holdEnds];
    const written: Confirmed = (confirmation, then) => {
      if (confirmation === 'held') {
        for (const message of settled) this.remove(message, then);
        for (const { message, failure } of retried) this.#retry(message, failure, then);
        // If a replay came during the write, the records do not apply to the replayed messages, which are due again.
        if (compareTokens(state.replay, replay) !== 0) this.#backlog.readAgain(then);
      } else if (confirmation === 'failed') {
        for (const message of settled) this.#restore(message, then);
        for (const { message } of retried) this.#restore(message, then);
      }
      confirmed(confirmation, then);
    };
    this.#ports.write(records, deadLetters, written, kind);
  }

  /** Settles waiting messages that no worker will get. */
  drop(gone: readonly Message[], now: Now, confirmed: Confirmed): void {
    for (const message of gone) this.withhold(message);
    this.#dropping += gone.length;
    this.decide({ gone }, now, (confirmation, then) => {
      this.#dropping -= gone.length;
      confirmed(confirmation, then);
    });
  }

  /**
   * Writes the records that cancel a message that is waiting or leased. Meanwhile, workers can neither get nor settle
   * it.
   */
  withdraw(message: Message, records: readonly (GroupRecord | JobResult)[], confirmed: Confirmed): void {
    if (message.state === 'leased') this.leases.end(message);
    else {
      this.#backlog.schedule.occupy(message);
      this.withhold(message);
    }
    this.#ports.write(records, [], (confirmation, then) => {
      if (confirmation === 'held' && message.lease !== undefined) message.lease.isCancelled = true;
      if (confirmation !== 'lost') this.#restore(message, then);
      // A waiting message has been removed from memory. Later messages with its key must not stay in memory without it,
      // so the backlog is read again.
      if (confirmation === 'failed') this.#backlog.readAgain(then);
      confirmed(confirmation, then);
    });
  }

  /**
   * If the message's lease was written down, returns the record that ends it. Without that record, the next owner would
   * wait for the end of the lease, and then count a failed attempt.
   */
  #holdEnd(message: Message, now: Now): GroupRecord[] {
    const { state, nextToken } = this.#ports;
    const { lease, position } = message;
    const hold = lease?.isRecorded === true ? holdOf(message, lease, now) : state.hold(position);
    if (hold === undefined || hold.leaseMs === 0) return [];
    const holds = [{ ...hold, token: nextToken(), heldMs: 0, leaseMs: 0 }];
    return [{ kind: 'hold', group: state.group, replay: state.replay, holds }];
  }

  /**
   * Whether an earlier owner has released the message, in a record that arrived after this owner had read the lease.
   */
  #wasReleased({ position, lease }: Message): boolean {
    const hold = this.#ports.state.hold(position);
    return hold?.leaseMs === 0 && lease !== undefined && compareTokens(hold.token, lease.token) > 0;
  }

  #retry(message: Message, failure: Failure, now: Now): void {
    applyFailure(message, failure, now);
    this.#size--;
    this.#backlog.schedule.add(message, now);
  }

  /** Gives a message back to its worker after a write, or removes the message if it has no worker. */
  #restore(message: Message, now: Now): void {
    const { lease } = message;
    if (lease === undefined) this.remove(message, now);
    else this.leases.start(message, { ...lease, untilMs: Math.max(lease.untilMs, now.monotonicMs + rewriteMs) });
  }
}

function markOver(failures: readonly FailedMessage[]): void {
  for (const { message } of failures) if (message.lease !== undefined) message.lease.isOver = true;
}
