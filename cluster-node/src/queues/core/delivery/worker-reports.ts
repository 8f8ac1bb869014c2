import type { Now } from '../../../replication/core/ports.ts';
import type { Receipt, Settlement, SettlementResult } from '../events.ts';
import type { GroupPorts } from '../group-ports.ts';
import type { Message } from '../message.ts';
import type { Confirmed } from '../ownership/confirmations.ts';
import { holdOf } from '../records/lease-records.ts';
import { compareTokens, type Hold } from '../records/records.ts';
import type { Backlog } from '../waiting/backlog.ts';
import { isAt } from '../waiting/job-copies.ts';
import { rereadMs } from '../waiting/repair-wait.ts';
import { asReported, type FailedMessage } from './decision.ts';
import type { InFlight } from './in-flight.ts';
import { leaseMsOf } from './leases.ts';
import { RecentSettlements } from './recent-settlements.ts';
import { leaseEndedReason } from './suspects.ts';

/**
 * Handles what workers report about their messages, if their receipts are still valid: outcomes, extensions and
 * progress.
 */
export class WorkerReports {
  readonly #ports: GroupPorts;
  readonly #backlog: Backlog;
  readonly #inFlight: InFlight;
  readonly #recent = new RecentSettlements();

  constructor(ports: GroupPorts, backlog: Backlog, inFlight: InFlight) {
    this.#ports = ports;
    this.#backlog = backlog;
    this.#inFlight = inFlight;
  }

  settle(ticket: number, settlements: readonly Settlement[], now: Now): void {
    const { isGone, effects } = this.#ports;
    const done: Message[] = [];
    const gone: Message[] = [];
    const failures: FailedMessage[] = [];
    const accepted = new Map<Settlement, Message>();
    const isAccepted = settlements.map((settlement) => {
      const { receipt, outcome } = settlement;
      const message = this.#held(receipt, now) ?? (outcome.kind === 'done' ? this.#overdue(receipt, now) : undefined);
      if (message === undefined) return false;
      accepted.set(settlement, message);
      this.#inFlight.leases.end(message);
      if (outcome.kind === 'done' && message.lease !== undefined) message.lease.result = outcome.result;
      if (outcome.kind === 'unreadable') message.retryMs = now.monotonicMs + rereadMs;
      if (outcome.kind === 'done') done.push(message);
      else if (outcome.kind === 'release' || outcome.kind === 'unreadable') this.#inFlight.release(message, now);
      else if (outcome.kind === 'gone' || (outcome.kind === 'retry' && isGone(receipt, message.runMs)))
        gone.push(message);
      else failures.push(asReported(this.#inFlight.failureOf(message, outcome.reason), outcome));
      return true;
    });
    const { failed, deferred } = this.#inFlight.deferUnreadable(failures, now);
    const isWritten = (one: Settlement): boolean => !deferred.some(({ message }) => message === accepted.get(one));
    this.#inFlight.decide({ gone, done, failed }, now, (confirmation) => {
      if (confirmation === 'failed') effects.refuse(ticket, 'store-failed');
      else if (confirmation === 'lost')
        effects.emit({ type: 'settled', ticket, results: settlements.map(() => 'late') });
      else {
        this.#recent.add([...accepted.keys()].filter(isWritten));
        const results = settlements.map((one, i) => (isAccepted[i] === true ? 'settled' : this.#earlierResult(one)));
        if (deferred.length > 0) effects.refuse(ticket, 'store-failed');
        else if (results.every((result) => result !== undefined)) effects.emit({ type: 'settled', ticket, results });
        else effects.refuse(ticket, 'not-confirmed');
      }
    });
  }

  /** Extended leases are written down, so that the next owner respects them. */
  extend(ticket: number, receipts: readonly Receipt[], now: Now): void {
    const { state, options, effects, write } = this.#ports;
    const leaseMs = leaseMsOf(this.#ports);
    const holds: Hold[] = [];
    const untilMs = receipts.map((receipt) => {
      const message = this.#extendable(receipt, now);
      if (message?.lease === undefined) return 0;
      const { lease } = message;
      const endMs = Math.min(now.monotonicMs + leaseMs, lease.sinceMs + options.maxLeaseMs);
      this.#inFlight.leases.extend(message, lease, endMs, leaseMs);
      lease.isRecorded = true;
      lease.isOver = false;
      holds.push(holdOf(message, lease, now));
      return lease.untilMs;
    });
    const respond: Confirmed = (confirmation, { monotonicMs }) => {
      if (confirmation === 'failed') effects.refuse(ticket, 'store-failed');
      // This node has lost the slot. The worker can still extend its leases at the next owner.
      else if (confirmation === 'lost') effects.refuse(ticket, 'no-owner');
      else effects.emit({ type: 'extended', ticket, leaseMs: untilMs.map((atMs) => Math.max(0, atMs - monotonicMs)) });
    };
    if (holds.length === 0) respond('held', now);
    else write([{ kind: 'hold', group: state.group, replay: state.replay, holds }], [], respond);
  }

  progress(receipt: Receipt, progress: string, now: Now): void {
    const lease = this.#extendable(receipt, now)?.lease;
    if (lease !== undefined) lease.progress = progress;
  }

  /**
   * Returns the message if the worker still has it. A receipt from the previous owner is valid until this node has
   * delivered the message itself. Otherwise each change of the owner would repeat all work in progress.
   */
  #held(receipt: Receipt, now: Now): Message | undefined {
    const { state, epoch } = this.#ports;
    const loaded = this.#backlog.get(receipt);
    if (loaded?.state === 'leased') return this.#stillLeased(loaded, receipt, now);
    const failures = loaded?.failures ?? state.failure(receipt)?.attempts ?? 0;
    if (receipt.token.epoch >= epoch || !this.#isLastDelivery(receipt, failures)) return undefined;
    const message = loaded ?? this.#backlog.find(receipt);
    return message?.lease === undefined ? this.#resume(message, receipt, failures, now) : undefined;
  }

  /**
   * Returns the message if the receipt is for its current lease. If the message was settled meanwhile, for example
   * because it was erased, ends the lease instead, so that the next message with its key can be delivered.
   */
  #stillLeased(message: Message, receipt: Receipt, now: Now): Message | undefined {
    if (!isLeaseOf(message, receipt)) return undefined;
    if (!this.#ports.state.isSettled(message.position)) return message;
    this.#inFlight.leases.end(message);
    this.#inFlight.remove(message, now);
    return undefined;
  }

  /** Whether no record ends or replaces the delivery. `failures`: the failed attempts of its message. */
  #isLastDelivery(receipt: Receipt, failures: number): boolean {
    const { state } = this.#ports;
    if (state.isSettled(receipt) || receipt.attempt !== failures + 1) return false;
    const hold = state.hold(receipt);
    const order = hold === undefined ? -1 : compareTokens(hold.token, receipt.token);
    // Unless its lease was written down, a delivery from before a replay may have been settled already.
    return order === 0 || (order < 0 && !state.isReplayedAfter(receipt, receipt.token));
  }

  /** Like `#held`, for a worker that continues. A cancelled message keeps its key until its worker has stopped. */
  #extendable(receipt: Receipt, now: Now): Message | undefined {
    return this.#backlog.get(receipt)?.lease?.isCancelled === true ? undefined : this.#held(receipt, now);
  }

  /**
   * For a worker that reports success after its lease has ended: returns the message, if no other worker has it yet and
   * no replay wants it again. Accepting the late success saves another attempt.
   */
  #overdue(receipt: Receipt, now: Now): Message | undefined {
    const { state, epoch, inherited } = this.#ports;
    const failure = state.failure(receipt);
    if (failure?.reason !== leaseEndedReason || receipt.attempt > failure.attempts) return undefined;
    if (state.isSettled(receipt) || state.isReplayedAfter(receipt, receipt.token)) return undefined;
    const other = inherited.leaseOf(state.hold(receipt), now.monotonicMs);
    if (other !== undefined && other.token.epoch < epoch) return undefined;
    return this.#resume(this.#backlog.find(receipt), receipt, failure.attempts, now);
  }

  /** Gives a waiting message to the worker with the receipt, unless the receipt is for another run or copy. */
  #resume(message: Message | undefined, receipt: Receipt, failures: number, now: Now): Message | undefined {
    // A corrupted message may be a repeated message, and would then be settled permanently.
    if (message?.state !== 'waiting' || message.position.isCorrupted === true) return undefined;
    if (!isAt(message.position, receipt)) return undefined;
    const { state, inherited } = this.#ports;
    const runMs = state.failure(receipt)?.runMs ?? message.runMs;
    if (message.position.repetition !== undefined && receipt.runMs !== runMs) return undefined;
    message.runMs = runMs;
    message.failures = failures;
    this.#backlog.adopt(message);
    this.#backlog.schedule.suspend(message, 0);
    const { token, attempt } = receipt;
    const recorded = inherited.leaseOf(state.hold(receipt), now.monotonicMs);
    const isRecorded = recorded !== undefined && compareTokens(recorded.token, token) === 0;
    const sinceMs = isRecorded ? recorded.sinceMs : now.monotonicMs;
    // The group's leases may have been longer when the worker got this lease.
    const untilMs = Math.max(now.monotonicMs + leaseMsOf(this.#ports), isRecorded ? recorded.untilMs : 0);
    this.#inFlight.resume(message, { token, attempt, sinceMs, untilMs });
    return message;
  }

  /**
   * The result for a message that the worker does not have any more. Undefined while the end of its lease is not
   * confirmed.
   */
  #earlierResult(settlement: Settlement): SettlementResult | undefined {
    if (this.#recent.has(settlement)) return 'settled';
    const message = this.#backlog.get(settlement.receipt);
    const isEnding = message !== undefined && message.state !== 'waiting' && isLeaseOf(message, settlement.receipt);
    return isEnding ? undefined : 'late';
  }
}

function isLeaseOf({ lease }: Message, { token }: Receipt): boolean {
  return lease !== undefined && compareTokens(lease.token, token) === 0;
}
