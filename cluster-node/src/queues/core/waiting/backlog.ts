import { covers, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { LogPosition } from '../../../log/log-position.ts';
import type { Now } from '../../../replication/core/ports.ts';
import { PositionMap } from '../collections/position-map.ts';
import type { GroupState } from '../groups/group-state.ts';
import { keyInGroup } from '../groups/key-in-group.ts';
import { isEarlier, type Lane, type Message, type MessagePosition, type MessageReader } from '../message.ts';
import { isAt, JobCopies } from './job-copies.ts';
import { KeyOverflow, type KeyProgress } from './key-overflow.ts';
import { Schedule } from './schedule.ts';

/**
 * Messages of one lane in memory, not counting postponed messages. This is several times the number that can be in
 * flight, because messages also wait for other messages with their key. At about 300 bytes each, a group takes 5 MB.
 */
const laneSize = 4_096;
/**
 * Messages that can wait for a later time without displacing other messages from memory. Every node keeps their
 * failures in memory, and every checkpoint repeats them: about 2 MB for this number.
 */
const maxPostponed = 20_000;
/**
 * Messages of one key that always stay in memory. Reading more of a key takes a whole read from the disk, which many
 * keys with few messages each would otherwise need for every message.
 */
const minShare = 32;
/** Messages read at once, so that a long backlog does not block other groups. */
const readSize = 1_024;

interface LaneProgress {
  readonly lane: Lane;
  after: Vector;
  /** Messages of this lane in memory. */
  loaded: number;
  /** Whether all messages of this lane on the disk have been read. */
  isAtEnd: boolean;
  /** Whether the last read of this lane did not reach the end of the disk. */
  isBehind: boolean;
}

/** The unsettled messages of a group that its owner has in memory. The rest of the backlog stays on disk. */
export class Backlog {
  /** The order in which the messages are delivered. */
  readonly schedule: Schedule;
  readonly copies: JobCopies;
  readonly #state: GroupState;
  readonly #reader: MessageReader;
  readonly #messages = new PositionMap<Message>();
  readonly #lanes: readonly LaneProgress[];
  readonly #scheduledLane: LaneProgress | undefined;
  /** In an ordered group, the keys that have more messages than fit into memory. */
  readonly #overflow = new KeyOverflow();
  /** The repeated messages in memory, by key. */
  readonly #repeated = new Map<string, Set<Message>>();
  /** How many of the messages are repeated, with or without a key. */
  #repeatedCount = 0;
  /** The earliest time of the scheduled messages that did not fit into memory. */
  #skippedFromMs = Number.POSITIVE_INFINITY;

  constructor(state: GroupState, reader: MessageReader) {
    this.schedule = new Schedule(state.rules.isOrdered);
    this.copies = new JobCopies(state, reader, (position) => this.#messages.has(position));
    this.#state = state;
    this.#reader = reader;
    // The order by key needs all messages in one sequence.
    const lanes: Lane[] = state.rules.isOrdered ? ['all'] : [0, 1, 2, 'scheduled'];
    const after = state.floor();
    this.#lanes = lanes.map((lane) => ({ lane, after, loaded: 0, isAtEnd: false, isBehind: false }));
    this.#scheduledLane = this.#lanes.find(({ lane }) => lane === 'scheduled');
  }

  get(position: LogPosition): Message | undefined {
    return this.#messages.get(position);
  }

  /**
   * Returns the job of the message at a position, from disk if necessary, if it belongs to the group. The job can be
   * another copy of the message, at another position.
   */
  find(position: LogPosition): Message | undefined {
    const loaded = this.#messages.get(position);
    if (loaded !== undefined) return loaded;
    const found = this.#findOnDisk(position);
    return found && (this.#messages.get(found) ?? messageAt(found, laneOf(found, this.#lanes)));
  }

  /**
   * Reads a corrupted message again. Returns the same object if the message is still corrupted or a copy of it is in
   * progress, a new object if the message was repaired, or undefined if the message was erased.
   */
  reread(corrupted: Message): Message | undefined {
    const position = this.#findOnDisk(corrupted.position);
    if (position === undefined) return undefined;
    const isCopyLoaded = !isAt(position, corrupted.position) && this.#messages.has(position);
    if (position.isCorrupted === true || isCopyLoaded) return corrupted;
    // The schedule can contain the message twice, and must not deliver the repaired message once more.
    corrupted.state = 'gone';
    this.#delete(corrupted);
    const repaired = messageAt(position, laneOf(position, this.#lanes));
    this.#add(repaired);
    return repaired;
  }

  /** There are new messages on the disk. */
  grew(): void {
    for (const lane of this.#lanes) lane.isAtEnd = false;
  }

  /** Reads again everything that is not settled and not in memory. */
  restart(): void {
    this.#overflow.clear();
    const after = this.#state.floor();
    for (const lane of this.#lanes) this.#restart(lane, after);
  }

  /** Forgets the messages that no worker has, and reads the backlog from its start. */
  readAgain(now: Now): void {
    for (const message of [...this.messages()]) if (message.state === 'waiting') this.remove(message, now);
    this.restart();
  }

  /** Whether `load` should be called again as soon as other events have been processed. */
  hasMore(wallMs: number): boolean {
    return (
      this.#overflow.next !== undefined || wallMs >= this.#skippedDueMs || this.#lanes.some((lane) => this.#isDue(lane))
    );
  }

  /** Whether `load` would continue to read a long backlog, rather than only the messages that have just arrived. */
  get isCatchingUp(): boolean {
    return this.#lanes.some((lane) => lane.isBehind && this.#isDue(lane));
  }

  /** Monotonic time at which the next message is due, in memory or on disk. */
  nextDueMs(now: Now): number {
    return Math.min(now.monotonicMs + this.#skippedDueMs - now.wallMs, this.schedule.wakeAtMs(now));
  }

  /** Reads more messages if they fit into memory. Returns the new messages. */
  load(wallMs: number): Message[] {
    const loaded: Message[] = [];
    this.#returnToSkipped(wallMs);
    if (this.#overflow.next !== undefined) this.#readMore(this.#overflow.next, loaded);
    // Usually, all lanes have reached the same position, and one read serves all of them.
    const starts = new Set(this.#lanes.filter((lane) => this.#isDue(lane)).map(({ after }) => after));
    for (const after of starts) this.#read(after, loaded);
    // While messages keep arriving, a lane is at its end only at this moment.
    this.#returnToSkipped(wallMs);
    for (const lane of this.#lanes) {
      if (lane.lane === 'scheduled' && lane.loaded > 2 * laneSize) this.#skipLatest(wallMs);
      const room = lane.isAtEnd ? laneSize : laneSize / 2;
      if (lane.lane === 'all' && loaded.length > 0 && lane.loaded > room + this.#extraCapacity) this.#shareMemory();
    }
    return loaded.filter(({ state }) => state !== 'gone');
  }

  /** Whether an earlier message of an ordered group may be on disk, because that message did not fit into memory. */
  mayHaveUnreadBefore(message: Message): boolean {
    if (this.#overflow.has(message.position.key)) return true;
    return this.#lanes.some(({ after, isAtEnd }) => {
      const [position] = isAtEnd ? [] : this.#readAfter(after, 1).positions;
      return position !== undefined && isEarlier({ position }, message);
    });
  }

  /** Adds a message that `find` returned. */
  adopt(message: Message): void {
    if (!this.#messages.has(message.position)) this.#add(message);
  }

  /** Returns the repeated messages that have the key of one of `messages`, which may have replaced them. */
  repeatedWithKeysOf(messages: readonly Message[]): Message[] {
    if (this.#repeated.size === 0) return [];
    const keys = new Set(messages.map(({ position }) => position.key));
    return [...keys].flatMap((key) => (key === undefined ? [] : [...(this.#repeated.get(key) ?? [])]));
  }

  /** Removes a message from memory and from the schedule. */
  remove(message: Message, now: Now): void {
    this.#delete(message);
    this.schedule.remove(message, now);
    // A copy that arrived while the settlement was being written has to be read again, and is then settled too.
    const hasOpenCopy = message.copies?.some((copy) => !this.#state.isSettled(copy)) === true;
    if (hasOpenCopy && this.#state.isSettled(message.position)) this.restart();
  }

  messages(): Iterable<Message> {
    return this.#messages.values();
  }

  #delete({ position, lane }: Message): void {
    const message = this.#messages.get(position);
    if (message === undefined) return;
    this.#messages.delete(position);
    const { key, repetition } = position;
    if (repetition !== undefined) this.#repeatedCount--;
    if (key !== undefined && repetition !== undefined) {
      const others = this.#repeated.get(key);
      others?.delete(message);
      if (others?.size === 0) this.#repeated.delete(key);
    }
    if (lane === 'all') this.#overflow.removed(countedKey(position));
    const progress = this.#lanes.find((each) => each.lane === lane);
    if (progress !== undefined) progress.loaded--;
  }

  /**
   * Wall-clock time at which the scheduled messages that did not fit into memory have to be read again. It is infinite
   * until the lane has been read to its end, or messages late in the log would never be reached.
   */
  get #skippedDueMs(): number {
    return this.#scheduledLane?.isAtEnd === true ? this.#skippedFromMs : Number.POSITIVE_INFINITY;
  }

  /**
   * Reads the next messages for the lanes that have reached `after` and have free capacity. A lane that is already at
   * the end of the disk joins these lanes when this read reaches that lane's position.
   */
  #read(after: Vector, loaded: Message[]): void {
    const { positions, reached } = this.#readAfter(after);
    const joins = (lane: LaneProgress): boolean =>
      lane.after === after || (lane.isAtEnd && covers(lane.after, after) && covers(reached, lane.after));
    const lanes = this.#lanes.filter((lane) => joins(lane) && this.#hasRoom(lane));
    for (const lane of lanes) {
      lane.after = reached;
      lane.isAtEnd = positions.length < readSize;
      lane.isBehind = !lane.isAtEnd;
    }
    const names = lanes.map(({ lane }) => lane);
    for (const position of positions) {
      // A corrupted message may belong to any of these lanes, and the lanes never read its position again.
      const lane = position.isCorrupted === true ? names[0] : laneOf(position, this.#lanes);
      if (lane !== undefined && names.includes(lane) && !this.#overflow.has(position.key))
        this.#take(position, lane, loaded);
    }
  }

  /** Reads messages of a key that did not fit into memory, and the corrupted messages, which may have that key. */
  #readMore({ key, after }: KeyProgress, loaded: Message[]): void {
    const { positions, reached } = this.#readAfter(after);
    const found = positions.filter(
      (position) => (position.key === key || position.isCorrupted === true) && this.#take(position, 'all', loaded),
    );
    if (found.length === 0) this.#overflow.reached(key, positions.length < readSize ? undefined : reached);
  }

  #readAfter(after: Vector, limit = readSize): ReturnType<MessageReader['read']> {
    const { topics, filter } = this.#state.rules;
    const read = this.#reader.read(topics, after, limit, (position) => this.#state.settledUntil(position), filter);
    return { ...read, positions: read.positions.map((position) => this.#jobOf(position)) };
  }

  #findOnDisk(position: LogPosition): MessagePosition | undefined {
    const { topics, filter } = this.#state.rules;
    const found = this.#reader.find(topics, position, filter);
    return found && this.#jobOf(found);
  }

  /** Returns the chosen copy of a message, with the key that counts in this group. */
  #jobOf(read: MessagePosition): MessagePosition {
    const position = this.copies.jobOf(read);
    const key = keyInGroup(this.#state.rules, position.key);
    return key === position.key ? position : { ...position, key };
  }

  /** Returns whether the message is new and not settled. */
  #take(position: MessagePosition, lane: Lane, loaded: Message[]): boolean {
    const known = this.#messages.get(position);
    if (known !== undefined && position.copies !== undefined) known.copies = position.copies;
    if (known !== undefined || this.#state.isSettled(position)) return false;
    const message = messageAt(position, lane);
    this.#add(message);
    loaded.push(message);
    return true;
  }

  #add(message: Message): void {
    this.#messages.set(message.position, message);
    const { key, repetition } = message.position;
    if (repetition !== undefined) this.#repeatedCount++;
    if (key !== undefined && repetition !== undefined)
      this.#repeated.getOrInsertComputed(key, () => new Set()).add(message);
    if (message.lane === 'all') this.#overflow.added(countedKey(message.position));
    const progress = this.#lanes.find(({ lane }) => lane === message.lane);
    if (progress !== undefined) progress.loaded++;
  }

  #isDue(lane: LaneProgress): boolean {
    return !lane.isAtEnd && this.#hasRoom(lane);
  }

  /**
   * Whether more messages of a lane may be read. An ordinary lane has to be half empty, so that a full lane is not
   * refilled message by message. In the scheduled lane, `#skipLatest` frees capacity for messages that may be due
   * earlier, so that lane is full only if thousands are due already. Repeated messages do not count towards the lane's
   * size: if workers are too slow for them, they stay due.
   */
  #hasRoom({ lane, loaded }: LaneProgress): boolean {
    return loaded <= (lane === 'scheduled' ? 2 * laneSize + this.#repeatedCount : laneSize / 2) + this.#extraCapacity;
  }

  #returnToSkipped(wallMs: number): void {
    if (this.#scheduledLane !== undefined && wallMs >= this.#skippedDueMs) this.#restart(this.#scheduledLane);
  }

  get #extraCapacity(): number {
    return Math.min(this.schedule.postponed, maxPostponed);
  }

  /** Any number of messages can be scheduled. Only the earliest messages stay in memory. */
  #skipLatest(wallMs: number): void {
    const waiting = [...this.#messages.values()]
      .filter(({ state, runMs }) => state === 'waiting' && runMs > wallMs)
      .sort((a, b) => a.runMs - b.runMs);
    for (const message of waiting.slice(laneSize)) {
      message.state = 'gone';
      this.#delete(message);
      this.#skippedFromMs = Math.min(this.#skippedFromMs, message.runMs);
    }
  }

  /**
   * Makes keys with many messages leave capacity for other keys, whose messages could be delivered meanwhile. The
   * earliest messages of each key stay in memory.
   */
  #shareMemory(): void {
    const byKey = Map.groupBy(this.#messages.values(), ({ position }) => countedKey(position));
    const share = Math.max(minShare, Math.floor(laneSize / 4 / byKey.size));
    for (const [key, messages] of byKey) {
      if (key === undefined || messages.length <= share) continue;
      const later = messages.sort((a, b) => (isEarlier(a, b) ? -1 : 1)).slice(share);
      for (const message of later) {
        if (message.state !== 'waiting') continue;
        message.state = 'gone';
        this.#delete(message);
      }
      this.#overflow.add(key, this.#state.floor());
    }
  }

  #restart(lane: LaneProgress, after = this.#state.floor()): void {
    if (lane.lane === 'scheduled') this.#skippedFromMs = Number.POSITIVE_INFINITY;
    lane.after = after;
    lane.isAtEnd = false;
  }
}

function messageAt(position: MessagePosition, lane: Lane): Message {
  return {
    position,
    lane,
    state: 'waiting',
    runMs: position.deliverAtMs,
    failures: 0,
    retryMs: 0,
    lease: undefined,
    copies: position.copies,
  };
}

/**
 * Returns the key to whose share of the memory a message is charged. A repeated message is charged to no key: it is
 * never settled, so the other messages of its key would never be read.
 */
function countedKey({ key, repetition }: MessagePosition): string | undefined {
  return repetition === undefined ? key : undefined;
}

function laneOf({ priority, deliverAtMs }: MessagePosition, lanes: readonly LaneProgress[]): Lane {
  if (lanes.length === 1) return 'all';
  return deliverAtMs > 0 ? 'scheduled' : priority;
}
