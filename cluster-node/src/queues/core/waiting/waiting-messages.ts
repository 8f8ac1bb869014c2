import type { LogPosition } from '../../../log/log-position.ts';
import type { Now } from '../../../replication/core/ports.ts';
import type { FailedMessage } from '../delivery/decision.ts';
import { type InFlight, rewriteMs } from '../delivery/in-flight.ts';
import type { GroupPorts } from '../group-ports.ts';
import type { Message } from '../message.ts';
import type { Confirmed } from '../ownership/confirmations.ts';
import { settlementOf } from '../records/settlement.ts';
import type { Backlog } from './backlog.ts';
import { isAt } from './job-copies.ts';
import { RepairWait, rereadMs } from './repair-wait.ts';
import { applyFailure } from './retry-delay.ts';
import type { WaitingReason } from './waiting-reason.ts';

/**
 * The messages of a group from the disk to their delivery. Schedules them with what the records say about them, and
 * settles the messages that no worker will get: skipped, erased, replaced and expired messages, and copies of finished
 * jobs.
 */
export class WaitingMessages {
  /**
   * Whether the last `take` has left the next message waiting, because earlier messages with its key may be missing.
   */
  awaitsPredecessors = false;
  readonly #ports: GroupPorts;
  readonly #backlog: Backlog;
  readonly #inFlight: InFlight;
  readonly #repairWait: RepairWait;
  readonly #groupExists: () => boolean;
  /** Messages that were read before this node was sure to have their predecessors, which may have come since. */
  readonly #readEarly = new WeakSet<Message>();
  #hasLoaded = false;
  /** Monotonic time at which messages are read again that no worker will get, but that could not be settled. */
  #dropAgainMs = Number.POSITIVE_INFINITY;

  constructor(ports: GroupPorts, backlog: Backlog, inFlight: InFlight, groupExists: () => boolean) {
    this.#groupExists = groupExists;
    this.#ports = ports;
    this.#backlog = backlog;
    this.#inFlight = inFlight;
    this.#repairWait = new RepairWait(ports.corruptionFoundMs);
  }

  /** Reads messages if more fit into memory. */
  load(now: Now): void {
    // A message that a worker still has must block its key.
    if (!this.#hasLoaded && this.#ports.state.rules.isOrdered) this.loadHeld(now);
    this.#hasLoaded = true;
    const loaded = this.#backlog.load(now.wallMs);
    for (const message of loaded) if (this.#mayMissPredecessors(message)) this.#readEarly.add(message);
    if (loaded.length > 0) this.#admit(loaded, now);
  }

  /** Loads the messages that workers still have from an earlier owner, however far back in the backlog they are. */
  loadHeld(now: Now): void {
    const { state, inherited } = this.#ports;
    for (const hold of state.holds()) {
      const message = inherited.leaseOf(hold, now.monotonicMs) && this.#backlog.find(hold);
      if (message === undefined || !isAt(message.position, hold) || this.#backlog.get(hold) !== undefined) continue;
      this.#backlog.adopt(message);
      this.#schedule(message, now);
    }
  }

  /** Like `load`, and reads the messages again that could not be settled. */
  refill(now: Now): void {
    if (now.monotonicMs >= this.#dropAgainMs) {
      this.#dropAgainMs = Number.POSITIVE_INFINITY;
      this.#backlog.restart();
    }
    this.load(now);
  }

  /** Monotonic time at which `refill` has to read the messages again that could not be settled. */
  get refillAtMs(): number {
    return this.#dropAgainMs;
  }

  /** Takes the next message that can be delivered now, if one more may be in flight. */
  take(now: Now): Message | undefined {
    const { suspects } = this.#inFlight;
    this.awaitsPredecessors = false;
    while (!this.#inFlight.isFull && !this.awaitsPredecessors) {
      const message = suspects.take() ?? this.#backlog.schedule.take(now);
      if (message === undefined) break;
      // A settlement of the previous owner can arrive late.
      if (this.#ports.state.isSettled(message.position)) this.#backlog.remove(message, now);
      else if (message.position.isCorrupted === true) this.#reread(message, now);
      else if (this.#mayMissPredecessors(message)) {
        this.#backlog.schedule.add(message, now);
        this.awaitsPredecessors = true;
      } else if (this.#readEarly.delete(message) && this.#backlog.mayHaveUnreadBefore(message)) {
        this.#backlog.readAgain(now);
        this.load(now);
      } else if (!suspects.detain(message)) return message;
    }
    return undefined;
  }

  /** Returns why a waiting message is not due, or undefined if it is. */
  explain(message: Message, now: Now): WaitingReason | undefined {
    const reason = this.#backlog.schedule.explain(message, now);
    const awaitsRepair = reason?.kind === 'retry' && message.retryMs === this.#repairWait.untilMs(message.position);
    return awaitsRepair ? { kind: 'repair', untilMs: reason.atMs } : reason;
  }

  /** Returns the job of a message of the group, and reads it if it is not in memory or settled. */
  lookUp(position: LogPosition, now: Now): Message | undefined {
    this.load(now);
    const message = this.#backlog.find(position);
    if (message === undefined || this.#backlog.get(message.position) !== undefined) return message;
    if (this.#ports.state.isSettled(message.position)) return undefined;
    this.#backlog.adopt(message);
    this.#admit([message], now);
    return message;
  }

  /**
   * Moves the expired messages to the dead-letter topic, except messages that a worker has. Each job gets one letter.
   */
  expire(ticket: number, positions: readonly LogPosition[], now: Now): void {
    const { state, isGone, canCopy, effects, write } = this.#ports;
    const expired: FailedMessage[] = [];
    const gone: Message[] = [];
    /** Messages that only need a settlement: erased messages, and hidden copies that lead to no unsettled job. */
    const jobless: LogPosition[] = [];
    for (const named of positions) {
      if (state.isSettled(named)) continue;
      const message = this.#backlog.find(named);
      if (message === undefined ? this.#isErasedOrHidden(named) : state.isSettled(message.position)) {
        jobless.push(named);
        continue;
      }
      if (message === undefined || message.position.isCorrupted === true || !this.#prepare(message, now)) continue;
      const { position } = message;
      const needsLetter = !this.#needsNoWorker(message) && !isGone(position, message.runMs);
      if ((needsLetter && !canCopy(position)) || !this.#withhold(message)) continue;
      const attempts = state.failure(position)?.attempts ?? 0;
      if (!needsLetter) gone.push(message);
      else expired.push({ message, attempts, reason: 'expired', isFinal: true, endsRepetition: true, delayMs: 0 });
    }
    const decided = expired.length + gone.length;
    const confirmed: Confirmed = (confirmation, then) => {
      // The expired messages have been removed from memory. Later messages with their keys must not stay in memory
      // without them, so the backlog is read again.
      if (confirmation === 'failed') this.#backlog.readAgain(then);
      effects.emit({ type: 'expired', ticket, count: confirmation === 'held' ? decided + jobless.length : 0 });
    };
    // There can be two writes. Only the last gets `confirmed`, so that the request gets exactly one response.
    if (jobless.length > 0) write([settlementOf(state, jobless)], [], decided > 0 ? () => {} : confirmed, 'freeing');
    if (decided > 0 || jobless.length === 0)
      this.#inFlight.decide({ gone, failed: expired }, now, confirmed, 'freeing');
  }

  /**
   * Settles an erased message at once. If it waited for its time first, it would keep other messages with its key
   * waiting.
   */
  erased(position: LogPosition, now: Now): void {
    const message = this.#backlog.get(position);
    if (message?.state === 'waiting') this.#drop([message], now);
  }

  #mayMissPredecessors({ position }: Message): boolean {
    const { state, hasPredecessorsOf } = this.#ports;
    return state.rules.isOrdered && position.key !== undefined && !hasPredecessorsOf(position);
  }

  #isErasedOrHidden(position: LogPosition): boolean {
    const { isGone, reader } = this.#ports;
    const { origin, seq } = position;
    return isGone(position, 0) || reader.hiddenIn([{ origin, ranges: [[seq, seq + 1]] }]).length > 0;
  }

  /**
   * Applies the recorded failures to a message that is not in memory, without scheduling the message. Returns false if
   * a worker still has the message from an earlier owner.
   */
  #prepare(message: Message, now: Now): boolean {
    const { state, inherited } = this.#ports;
    const { position } = message;
    if (this.#backlog.get(position) !== undefined) return true;
    const failure = state.failure(position);
    if (failure !== undefined) applyFailure(message, failure, now);
    return inherited.leaseOf(state.hold(position), now.monotonicMs) === undefined;
  }

  /**
   * Keeps a message from workers, unless a worker has it or a record about it is being written. Returns whether it did.
   */
  #withhold(message: Message): boolean {
    if (message.state === 'leased' && message.lease?.isOver === true) {
      this.#inFlight.takeBack(message);
      return true;
    }
    if (message.state !== 'waiting') return false;
    this.#backlog.adopt(message);
    this.#backlog.schedule.occupy(message);
    this.#inFlight.withhold(message);
    return true;
  }

  /** Schedules messages that were just read, and settles the messages that no worker will get. */
  #admit(loaded: readonly Message[], now: Now): void {
    const unwanted = loaded.filter((message) => this.#needsNoWorker(message));
    for (const message of loaded) if (!this.#needsNoWorker(message)) this.#schedule(message, now);
    this.#drop(unwanted, now);
    const isReplaced = ({ state, position, runMs }: Message): boolean =>
      state === 'waiting' && this.#ports.isGone(position, runMs);
    this.#drop(this.#backlog.repeatedWithKeysOf(loaded).filter(isReplaced), now);
  }

  /** Schedules a message with what is written down about it. */
  #schedule(message: Message, now: Now): void {
    const { state, inherited } = this.#ports;
    const { schedule } = this.#backlog;
    const { position } = message;
    if (position.isCorrupted === true) {
      if (state.rules.isOrdered) this.#repairWait.begin(position, now.monotonicMs);
      message.retryMs = now.monotonicMs + rereadMs;
      schedule.add(message, now);
      return;
    }
    const failure = state.failure(position);
    if (failure !== undefined) applyFailure(message, failure, now);
    message.retryMs = Math.max(message.retryMs, this.#repairWait.untilMs(position));
    const lease = inherited.leaseOf(state.hold(position), now.monotonicMs);
    if (lease !== undefined) {
      // A replay may have reset the count of failures, but the attempt in progress keeps its number.
      message.failures = Math.max(message.failures, lease.attempt - 1);
      this.#inFlight.resume(message, lease);
      return;
    }
    const untilMs = inherited.unknownUntilMs(position, now.monotonicMs);
    if (untilMs !== undefined) schedule.suspend(message, untilMs);
    schedule.add(message, now);
  }

  /** A corrupted message is never delivered as it is, because its time, key and group are not known. */
  #reread(corrupted: Message, now: Now): void {
    const message = this.#backlog.reread(corrupted);
    if (message === undefined) this.#drop([corrupted], now);
    else this.#admit([message], now);
    if (message === corrupted || !this.#ports.state.rules.isOrdered) return;
    this.#repairWait.end(corrupted.position);
    this.#backlog.readAgain(now);
    this.load(now);
  }

  /**
   * Whether the filter skips the message, it was published for another group that reads the same topic, or its job has
   * finished as another copy.
   */
  #needsNoWorker(message: Message): boolean {
    const { isSkipped, onlyGroup = this.#ports.state.group } = message.position;
    return isSkipped === true || onlyGroup !== this.#ports.state.group || this.#backlog.copies.isSuperseded(message);
  }

  #drop(gone: readonly Message[], now: Now): void {
    // A settlement would create a group that a reader has merely named. Retention would then turn the expired messages
    // of its topic into dead letters.
    if (gone.length > 0 && !this.#groupExists()) {
      for (const message of gone) this.#backlog.remove(message, now);
      this.#dropAgainMs = now.monotonicMs;
      return;
    }
    this.#inFlight.drop(gone, now, (confirmation, { monotonicMs }) => {
      if (confirmation === 'failed') this.#dropAgainMs = Math.min(this.#dropAgainMs, monotonicMs + rewriteMs);
    });
  }
}
