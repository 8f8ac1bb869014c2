import type { LogPosition } from '../../log/log-position.ts';
import type { Now } from '../../replication/core/ports.ts';
import { InFlight } from './delivery/in-flight.ts';
import { WorkerReports } from './delivery/worker-reports.ts';
import type { Delivery } from './events.ts';
import type { GroupPorts } from './group-ports.ts';
import type { GroupState } from './groups/group-state.ts';
import type { Message } from './message.ts';
import { holdOf, leaseRecords } from './records/lease-records.ts';
import type { GroupRecord, GroupRules, Token } from './records/records.ts';
import { Backlog } from './waiting/backlog.ts';
import { WaitingMessages } from './waiting/waiting-messages.ts';
import type { WaitingReason } from './waiting/waiting-reason.ts';

/** A worker that waits for messages. */
interface Want {
  readonly ticket: number;
  readonly count: number;
  readonly deadlineMs: number;
  /** The id for each message, or one for all. */
  readonly calls: readonly string[];
}

/** The most requests of workers that can wait for messages of one group. */
const maxWants = 1_000;
/**
 * Milliseconds for which a request outlasts its deadline while the next job waits only for its predecessors. That
 * usually takes one round trip, and a worker that does not wait must not conclude that the group is empty meanwhile.
 */
const predecessorsMs = 1_000;

/**
 * Delivers the messages of a group to the workers that wait for them. A message is read into the `backlog`, is
 * `waiting` until its turn, and is then `inFlight` until its worker `reports` or its lease ends.
 *
 * Only ordered groups write all deliveries down. If the owner of an unordered group dies, the next owner delivers the
 * messages in flight again, except messages that were settled, have failed or had their leases extended.
 */
export class GroupQueue {
  readonly ports: GroupPorts;
  readonly state: GroupState;
  /** The group's rules when this object was created. The object keeps the topics, filter and order of these rules. */
  readonly firstRules: GroupRules;
  readonly backlog: Backlog;
  readonly waiting: WaitingMessages;
  readonly inFlight: InFlight;
  readonly reports: WorkerReports;
  #wants: Want[] = [];
  /** Whether a worker has asked for messages since the last `advance`. */
  #hasNewWant = false;
  /** By ticket, the messages that a worker gets once their leases are written down. */
  readonly #promised = new Map<number, readonly Message[]>();

  constructor(ports: GroupPorts) {
    this.ports = ports;
    this.state = ports.state;
    this.firstRules = ports.state.rules;
    this.backlog = new Backlog(ports.state, ports.reader);
    this.inFlight = new InFlight(ports, this.backlog);
    this.waiting = new WaitingMessages(ports, this.backlog, this.inFlight, () => this.exists);
    this.reports = new WorkerReports(ports, this.backlog, this.inFlight);
  }

  /** Whether no worker has or wants a message, so that nothing is lost with this object. */
  get isIdle(): boolean {
    return this.#wants.length === 0 && this.inFlight.isEmpty;
  }

  /** Whether the group has records or workers. Otherwise somebody has only asked for its name. */
  get exists(): boolean {
    return !this.state.isEmpty || !this.isIdle;
  }

  /** Requests that wait for messages. */
  get tickets(): number[] {
    return [...this.#wants.map(({ ticket }) => ticket), ...this.#promised.keys()];
  }

  /** A worker wants messages. */
  want(want: Want): void {
    this.#hasNewWant = true;
    if (this.#wants.length < maxWants) this.#wants.push(want);
    else this.ports.effects.refuse(want.ticket, 'too-many');
  }

  /** The worker does not wait any more. */
  cancel(ticket: number, now: Now): void {
    this.#wants = this.#wants.filter((want) => want.ticket !== ticket);
    for (const message of this.#promised.get(ticket) ?? []) this.inFlight.release(message, now);
    this.#promised.delete(ticket);
  }

  /**
   * Ends calls whose responses reach no worker, and releases the messages that these calls got, here or from an earlier
   * owner.
   */
  abandon(ticket: number, calls: readonly string[], now: Now): void {
    const { state, epoch, effects } = this.ports;
    const isAbandoned = (call: string | undefined): boolean => call !== undefined && calls.includes(call);
    const promised = Array.from(this.#promised, ([ticket, messages]) => ({
      ticket,
      calls: messages.map(({ lease }) => lease?.call),
    }));
    for (const want of [...this.#wants, ...promised].filter((one) => one.calls.some(isAbandoned))) {
      this.cancel(want.ticket, now);
      effects.refuse(want.ticket, 'abandoned');
    }
    const leased = this.inFlight.leased();
    const own = leased.flatMap((message) =>
      message.lease !== undefined && isAbandoned(message.lease.call) ? [holdOf(message, message.lease, now)] : [],
    );
    const earlier = state.holds().filter((hold) => hold.token.epoch < epoch && isAbandoned(state.callOf(hold)));
    const settlements = [...own, ...earlier].map((receipt) => ({ receipt, outcome: { kind: 'release' } }) as const);
    this.reports.settle(ticket, settlements, now);
  }

  /**
   * Delivers what can be delivered. `mayDeliver`: whether this node has the right to deliver at this moment. `hasTurn`:
   * whether it is this queue's turn to read more of a long backlog.
   */
  advance(now: Now, mayDeliver: boolean, hasTurn: boolean): void {
    // Without the right to deliver, another owner may have extended these leases, and a failed attempt would end the
    // leases at that owner too.
    if (mayDeliver) this.inFlight.endLeases(now);
    if (this.#wants.length === 0) return;
    // A new request always gets one read, because its worker may not wait for a turn.
    if (hasTurn || this.#hasNewWant || !this.backlog.isCatchingUp) this.waiting.refill(now);
    this.#hasNewWant = false;
    if (mayDeliver && !this.#isHalted) this.#deliver(now);
    this.#wants = this.#wants.filter(({ ticket, deadlineMs }) => {
      if (deadlineMs + this.#graceMs > now.monotonicMs) return true;
      if (mayDeliver) this.ports.effects.emit({ type: 'leased', ticket, deliveries: [] });
      else this.ports.effects.refuse(ticket, 'no-quorum');
      return false;
    });
  }

  /** Whether workers wait, and more of the backlog should be read for them. */
  hasMoreToRead(now: Now): boolean {
    return this.#wants.length > 0 && this.backlog.hasMore(now.wallMs);
  }

  /** Monotonic time of the next `advance`, if nothing happens before, apart from turns to read. */
  wakeAtMs(now: Now, mayDeliver: boolean): number {
    let atMs = mayDeliver ? this.inFlight.leases.wakeAtMs : Number.POSITIVE_INFINITY;
    if (this.#wants.length === 0) return atMs;
    atMs = Math.min(atMs, this.waiting.refillAtMs);
    if (atMs <= now.monotonicMs) return atMs;
    for (const { deadlineMs } of this.#wants) atMs = Math.min(atMs, deadlineMs + this.#graceMs);
    if (!mayDeliver || this.#isHalted || this.inFlight.isFull) return atMs;
    const limitedUntilMs = this.ports.rates.waitsUntilMs(this.state, now.monotonicMs);
    if (limitedUntilMs !== undefined) return Math.min(atMs, limitedUntilMs);
    // If promised messages use up the rate limit, no timer is needed: their confirmation advances the queue.
    return this.#rateAllowance(now) <= 0 ? atMs : Math.min(atMs, this.backlog.nextDueMs(now));
  }

  /** Leases a waiting message, whatever it waits for. */
  deliverOutOfTurn(message: Message, ticket: number, call: string | undefined, now: Now): void {
    this.backlog.schedule.occupy(message);
    this.#promise(ticket, [this.inFlight.reserve(message, call, now)], now);
  }

  /** Returns records of the current leases, for the next owner. `replay`: the last replay, which the records name. */
  leaseRecords(replay: Token, now: Now): GroupRecord[] {
    const messages = [...this.inFlight.leased(), ...[...this.#promised.values()].flat()];
    return leaseRecords(this.state.group, replay, messages, now);
  }

  /** Returns why a message is not delivered now, or undefined if it is settled or does not belong to the group. */
  explain(position: LogPosition, now: Now): WaitingReason | undefined {
    if (this.state.isSettled(position)) return undefined;
    const message = this.backlog.find(position);
    if (message === undefined) return undefined;
    if (this.backlog.get(message.position) === undefined) return { kind: 'backlog' };
    if (message.state === 'deciding') return { kind: 'recording' };
    if (message.state === 'leased') {
      const { untilMs = 0, progress } = message.lease ?? {};
      return { kind: 'in-flight', untilMs: now.wallMs + untilMs - now.monotonicMs, ...(progress && { progress }) };
    }
    if (this.state.rules.isPaused) return { kind: 'paused' };
    const reason = this.waiting.explain(message, now);
    if (reason !== undefined) return reason;
    const limitedUntilMs = this.ports.rates.waitsUntilMs(this.state, now.monotonicMs);
    if (limitedUntilMs !== undefined)
      return { kind: 'rate-limit', untilMs: now.wallMs + limitedUntilMs - now.monotonicMs };
    const { isFull, suspects } = this.inFlight;
    return { kind: isFull || suspects.isDetained(message) ? 'in-flight-limit' : 'no-worker' };
  }

  /**
   * Whether the group must deliver nothing now, because:
   * - it is paused;
   * - it is removed: workers still wait until the removal is confirmed, but could not settle a job;
   * - it is ordered and a replay is being written, which would void the leases that are written down meanwhile.
   */
  get #isHalted(): boolean {
    const { rules, isRemoved } = this.state;
    return rules.isPaused || isRemoved || (rules.isOrdered && this.ports.isReplaying());
  }

  get #graceMs(): number {
    return this.waiting.awaitsPredecessors ? predecessorsMs : 0;
  }

  /**
   * How many messages the rate limit allows now. Promised messages are subtracted here, because the limit counts them
   * only once their worker gets them.
   */
  #rateAllowance({ monotonicMs }: Now): number {
    const room = this.ports.rates.room(this.state, monotonicMs);
    if (room === Number.POSITIVE_INFINITY) return room;
    return this.#promised.values().reduce((left, { length }) => left - length, room);
  }

  #deliver(now: Now): void {
    for (let want = this.#wants[0]; want !== undefined; want = this.#wants[0]) {
      const messages: Message[] = [];
      const count = Math.min(want.count, this.#rateAllowance(now));
      while (messages.length < count) {
        const message = this.waiting.take(now);
        if (message === undefined) break;
        messages.push(this.inFlight.reserve(message, want.calls[messages.length] ?? want.calls[0], now));
      }
      if (messages.length === 0) return;
      this.#wants.shift();
      // The next owner has to know which copy of a job its worker has got.
      const needsRecord = this.state.rules.isOrdered || messages.some(({ copies }) => copies !== undefined);
      if (needsRecord) this.#promise(want.ticket, messages, now);
      else this.#hand(want.ticket, messages, now);
    }
  }

  /**
   * Writes the leases down before the worker gets the messages. The next owner then knows which keys workers have, and
   * can deliver messages with other keys at once.
   */
  #promise(ticket: number, messages: readonly Message[], now: Now): void {
    const { state, effects, write } = this.ports;
    for (const { lease } of messages) if (lease !== undefined) lease.isRecorded = true;
    this.#promised.set(ticket, messages);
    write(leaseRecords(state.group, state.replay, messages, now), [], (confirmation, then) => {
      if (!this.#promised.delete(ticket)) return;
      if (confirmation === 'held') this.#hand(ticket, messages, then);
      else if (confirmation === 'lost') effects.refuse(ticket, 'not-confirmed');
      else {
        for (const message of messages) this.inFlight.release(message, then);
        effects.refuse(ticket, 'store-failed');
      }
    });
  }

  /** Starts the leases of reserved messages, and responds with them. */
  #hand(ticket: number, messages: readonly Message[], { monotonicMs }: Now): void {
    const deliveries: Delivery[] = [];
    for (const message of messages) {
      const { lease, position, runMs } = message;
      if (lease === undefined) continue;
      // The next owner knows only the length that was reserved, even if the group has another lease length by now.
      const leaseMs = Math.round(lease.untilMs - lease.sinceMs);
      lease.untilMs = monotonicMs + leaseMs;
      this.inFlight.leases.start(message, lease);
      const { origin, seq, repetition } = position;
      const delivery = { origin, seq, token: lease.token, attempt: lease.attempt, leaseMs };
      deliveries.push(repetition === undefined ? delivery : { ...delivery, runMs });
    }
    this.ports.rates.delivered(this.state, deliveries.length, monotonicMs);
    this.ports.effects.emit({ type: 'leased', ticket, deliveries });
  }
}
