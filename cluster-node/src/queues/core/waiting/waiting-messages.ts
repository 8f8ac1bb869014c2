import type { Now } from '../../../replication/core/ports.ts';
import type { FailedMessage } from '../delivery/decision.ts';
import { type InFlight, rewriteMs } from '../delivery/in-flight.ts';
import type { GroupPorts } from '../group-ports.ts';
import type { Message } from '../message.ts';
import type { Confirmed } from '../ownership/confirmations.ts';
import type { Place } from '../records/records.ts';
import { settlementOf } from '../records/settlement.ts';
import type { Backlog } from './backlog.ts';
import { RepairWait, rereadMs } from './repair-wait.ts';
import { applyFailure } from './retry-delay.ts';
import type { WaitingReason } from './waiting-reason.ts';

/**
 * The messages of a group from the disk to their delivery. Schedules them with what the records say about them, and
 * settles those that no worker will get: skipped, erased, replaced and expired ones.
 */
export class WaitingMessages {
  readonly #ports: GroupPorts;
  readonly #backlog: Backlog;
  readonly #inFlight: InFlight;
  readonly #repairWait: RepairWait;
  readonly #groupExists: () => boolean;
  #hasLoaded = false;
  /** Monotonic time at which messages are read again that no worker will get, but that could not be settled. */
  #dropAgainMs = Number.POSITIVE_INFINITY;

  constructor(ports: GroupPorts, backlog: Backlog, inFlight: InFlight, groupExists: () => boolean) {
    this.#groupExists = groupExists;
    this.#ports = ports;
    this.#backlog = backlog;
    this.#inFlight = inFlight;
    this.#repairWait = new RepairWait(ports.damageFoundMs);
  }

  /** Reads messages if there is room for more. */
  load(now: Now): void {
    if (!this.#hasLoaded && this.#ports.state.rules.isOrdered) this.#loadHeld(now);
    this.#hasLoaded = true;
    const loaded = this.#backlog.load(now.wallMs);
    if (loaded.length > 0) this.#admit(loaded, now);
  }

  /** Like `load`, and reads the messages again that could not be settled. */
  refill(now: Now): void {
    if (now.monotonicMs >= this.#dropAgainMs) {
      this.#dropAgainMs = Number.POSITIVE_INFINITY;
      this.#backlog.restart();
    }
    this.load(now);
  }

  /** Monotonic time of the next `refill`, if no messages arrive before. */
  refillAtMs(now: Now): number {
    return this.#backlog.hasMore(now.wallMs) ? now.monotonicMs : this.#dropAgainMs;
  }

  /** Takes the next message that can be delivered now, if one more may be in flight. */
  take(now: Now): Message | undefined {
    const { suspects } = this.#inFlight;
    while (!this.#inFlight.isFull) {
      const message = suspects.take() ?? this.#backlog.schedule.take(now);
      if (message === undefined) break;
      // A settlement of the previous owner can arrive late.
      if (this.#ports.state.isSettled(message.position)) this.#backlog.remove(message, now);
      else if (message.position.isDamaged === true) this.#reread(message, now);
      else if (!suspects.detain(message)) return message;
    }
    return undefined;
  }

  /** Returns why a waiting message is not due, or undefined if it is. */
  explain(message: Message, now: Now): WaitingReason | undefined {
    const reason = this.#backlog.schedule.explain(message, now);
    const awaitsRepair = reason?.kind === 'retry' && message.retryMs === this.#repairWait.untilMs(message.position);
    return awaitsRepair ? { kind: 'repair', untilMs: reason.atMs } : reason;
  }

  /** Returns a message of the group, and reads it if it is not in memory or settled. */
  lookUp(place: Place, now: Now): Message | undefined {
    this.load(now);
    const loaded = this.#backlog.get(place);
    if (loaded !== undefined || this.#ports.state.isSettled(place)) return loaded;
    const message = this.#backlog.find(place);
    if (message === undefined) return undefined;
    this.#backlog.adopt(message);
    this.#admit([message], now);
    return message;
  }

  /** Moves those of the messages that no worker has to the dead-letter topic. Hidden duplicates are only settled. */
  expire(ticket: number, places: readonly Place[], now: Now): void {
    const { state, isGone, canCopy, effects, write } = this.#ports;
    const expired: FailedMessage[] = [];
    const gone: Message[] = [];
    const hidden: Place[] = [];
    for (const place of places) {
      if (state.isSettled(place)) continue;
      const message = this.#backlog.get(place) ?? this.#readUnheld(place, now);
      if (message === undefined && this.#backlog.find(place) === undefined && isGone(place, 0)) hidden.push(place);
      if (message === undefined || message.position.isDamaged === true) continue;
      const needsLetter = !this.#isForeign(message) && !isGone(place, message.runMs);
      if ((needsLetter && !canCopy(place)) || !this.#withhold(message)) continue;
      const attempts = state.failure(place)?.attempts ?? 0;
      if (!needsLetter) gone.push(message);
      else expired.push({ message, attempts, reason: 'expired', isFinal: true, endsRepetition: true, delayMs: 0 });
    }
    const decided = expired.length + gone.length;
    const confirmed: Confirmed = (confirmation, then) => {
      // The expired messages have left the memory, where later ones with their keys must not stay without them.
      if (confirmation === 'failed') this.#backlog.readAgain(then);
      effects.emit({ type: 'expired', ticket, count: confirmation === 'held' ? decided + hidden.length : 0 });
    };
    // The last of the two writes responds.
    if (hidden.length > 0) write([settlementOf(state, hidden)], [], decided > 0 ? () => {} : confirmed, 'freeing');
    if (decided > 0 || hidden.length === 0) this.#inFlight.decide({ gone, failed: expired }, now, confirmed, 'freeing');
  }

  /** Settles an erased message at once. If it waited for its time first, it would keep others with its key waiting. */
  erased(place: Place, now: Now): void {
    const message = this.#backlog.get(place);
    if (message?.state === 'waiting') this.#drop([message], now);
  }

  /** Reads a message without scheduling it. Returns undefined if a worker still has it from an earlier owner. */
  #readUnheld(place: Place, now: Now): Message | undefined {
    const { state, inherited } = this.#ports;
    if (inherited.leaseOf(state.hold(place), now.monotonicMs) !== undefined) return undefined;
    const message = this.#backlog.find(place);
    const failure = state.failure(place);
    if (message !== undefined && failure !== undefined) applyFailure(message, failure, now);
    return message;
  }

  /** Keeps a message from workers, unless one has it or a record about it is being written. Returns whether it did. */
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

  /**
   * Loads the messages that workers still have from an earlier owner. Each must block its key, however far back in the
   * backlog it is.
   */
  #loadHeld(now: Now): void {
    const { state, inherited } = this.#ports;
    for (const hold of state.holds()) {
      const message = this.#backlog.get(hold) === undefined ? this.#backlog.find(hold) : undefined;
      if (message === undefined || inherited.leaseOf(hold, now.monotonicMs) === undefined) continue;
      this.#backlog.adopt(message);
      this.#schedule(message, now);
    }
  }

  /** Schedules messages that were just read, and settles those that no worker will get. */
  #admit(loaded: readonly Message[], now: Now): void {
    const foreign = loaded.filter((message) => this.#isForeign(message));
    for (const message of loaded) if (!this.#isForeign(message)) this.#schedule(message, now);
    this.#drop(foreign, now);
    const isReplaced = ({ state, position, runMs }: Message): boolean =>
      state === 'waiting' && this.#ports.isGone(position, runMs);
    this.#drop(this.#backlog.repeatedWithKeysOf(loaded).filter(isReplaced), now);
  }

  /** Schedules a message with what is written down about it. */
  #schedule(message: Message, now: Now): void {
    const { state, inherited } = this.#ports;
    const { schedule } = this.#backlog;
    const { position } = message;
    if (position.isDamaged === true) {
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

  /** A damaged message is never delivered as it is, because its time, key and group are not known. */
  #reread(damaged: Message, now: Now): void {
    const message = this.#backlog.reread(damaged);
    if (message === undefined) this.#drop([damaged], now);
    else this.#admit([message], now);
    if (message === damaged || !this.#ports.state.rules.isOrdered) return;
    this.#repairWait.end(damaged.position);
    this.#backlog.readAgain(now);
    this.load(now);
  }

  /** Whether the filter skips the message, or it was published for another group that reads the same topic. */
  #isForeign({ position: { isSkipped, onlyGroup } }: Message): boolean {
    return isSkipped === true || (onlyGroup !== undefined && onlyGroup !== this.#ports.state.group);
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
