import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import type { Now } from '../../../replication/core/ports.ts';
import { Heap } from '../collections/heap.ts';
import { isEarlier, type Message } from '../message.ts';
import { Turns } from './schedule-turns.ts';
import type { WaitingReason } from './waiting-reason.ts';

/** Messages with the same key, in a group that delivers them in order. */
interface Line {
  readonly waiting: Heap<Message>;
  /**
   * The messages that workers have. There are several only if the previous owner had delivered a message that this node
   * did not know then.
   */
  readonly current: Set<Message>;
  /** Monotonic time until which a worker of the previous owner may have one of these messages. */
  heldUntilMs: number;
}

/** While the heaps have fewer messages than this, messages in the state `gone` are not worth removing from them. */
const smallHeap = 4_096;

interface Timed {
  readonly atMs: number;
  readonly message: Message;
}

/**
 * The order in which waiting messages are delivered: by priority, then in topic order. A scheduled message joins that
 * order when its time has come.
 */
export class Schedule {
  readonly #ready = new Heap<Message>(isMoreUrgent);
  /** The messages that wait for a retry, ordered by monotonic time. */
  readonly #retries = new Heap<Timed>((a, b) => a.atMs < b.atMs);
  /** The scheduled messages, ordered by wall-clock time, which can be corrected while they wait. */
  readonly #scheduled = new Heap<Timed>((a, b) => a.atMs < b.atMs);
  readonly #lines: Map<string, Line> | undefined;
  readonly #turns = new Turns();
  #pruneAt = smallHeap;

  constructor(isOrdered: boolean) {
    this.#lines = isOrdered ? new Map() : undefined;
  }

  /**
   * About how many messages wait for a later time. Without order, scheduled messages do not count, because they have
   * their own lane.
   */
  get postponed(): number {
    return this.#retries.size + (this.#lines === undefined ? 0 : this.#scheduled.size);
  }

  /** Adds a message, or puts back a message whose attempt failed. */
  add(message: Message, now: Now): void {
    message.state = 'waiting';
    this.#endTurn(message, now);
    const line = this.#lineOf(message);
    if (line === undefined) {
      this.#enqueue(message, now);
      return;
    }
    line.current.delete(message);
    line.waiting.push(message);
    this.#continue(line, now);
  }

  /** Marks a message as being with a worker although `take` did not return it, as with an inherited lease. */
  occupy(message: Message): void {
    this.#turns.begin(message);
    this.#lineOf(message)?.current.add(message);
  }

  /**
   * Makes all messages with the key of `message` wait until `untilMs`, because a worker of the previous owner may have
   * one of them.
   */
  suspend(message: Message, untilMs: number): void {
    const line = this.#lineOf(message);
    if (line !== undefined) line.heldUntilMs = untilMs;
  }

  /** Takes the next message that can be delivered now. */
  take(now: Now): Message | undefined {
    this.#wake(now);
    for (let message = this.#ready.pop(); message !== undefined; message = this.#ready.pop()) {
      // A message can be queued several times, for example each time it becomes the first of its line.
      if (message.state !== 'waiting') continue;
      const line = this.#lineOf(message);
      if (!isNext(message, line)) continue;
      if (dueMs(message, line) > now.monotonicMs || message.runMs > now.wallMs) {
        this.#enqueue(message, now);
        continue;
      }
      if (this.#turns.defer(message)) continue;
      this.#turns.begin(message);
      if (line !== undefined) {
        line.waiting.pop();
        line.current.add(message);
      }
      return message;
    }
    return undefined;
  }

  /** Removes a message that is settled. The next message with its key can be delivered. */
  remove(message: Message, now: Now): void {
    message.state = 'gone';
    this.#endTurn(message, now);
    const line = this.#lineOf(message);
    const { key } = message.position;
    if (line === undefined || key === undefined) return;
    line.current.delete(message);
    this.#continue(line, now);
    if (line.current.size === 0 && line.waiting.size === 0) this.#lines?.delete(key);
  }

  /** Returns why a waiting message is not delivered now; undefined if it could be. */
  explain(message: Message, now: Now): WaitingReason | undefined {
    const line = this.#lineOf(message);
    const [first = line?.waiting.top ?? this.#turns.running(message)] = line?.current ?? [];
    if (first !== undefined && first !== message) {
      const { origin, seq } = first.position;
      return { kind: 'key', behind: { origin, seq } };
    }
    const wallMsAt = (monotonicMs: number): number => now.wallMs + monotonicMs - now.monotonicMs;
    const heldUntilMs = line?.heldUntilMs ?? 0;
    if (heldUntilMs > now.monotonicMs) return { kind: 'previous-owner', untilMs: wallMsAt(heldUntilMs) };
    if (message.retryMs > now.monotonicMs) return { kind: 'retry', atMs: wallMsAt(message.retryMs) };
    return message.runMs > now.wallMs ? { kind: 'scheduled', atMs: message.runMs } : undefined;
  }

  /** Monotonic time at which the next message becomes ready, as far as the clocks can tell now. */
  wakeAtMs({ monotonicMs, wallMs }: Now): number {
    const retryMs = this.#retries.top?.atMs ?? Number.POSITIVE_INFINITY;
    const scheduledMs = this.#scheduled.top?.atMs ?? Number.POSITIVE_INFINITY;
    return Math.min(retryMs, monotonicMs + scheduledMs - wallMs);
  }

  #endTurn(message: Message, now: Now): void {
    for (const next of this.#turns.end(message)) if (next.state === 'waiting') this.#enqueue(next, now);
  }

  #wake(now: Now): void {
    while ((this.#retries.top?.atMs ?? Number.POSITIVE_INFINITY) <= now.monotonicMs) this.#requeue(this.#retries, now);
    while ((this.#scheduled.top?.atMs ?? Number.POSITIVE_INFINITY) <= now.wallMs) this.#requeue(this.#scheduled, now);
  }

  #requeue(timed: Heap<Timed>, now: Now): void {
    const message = timed.pop()?.message;
    if (message?.state === 'waiting') this.#enqueue(message, now);
  }

  /** Queues the first message of a line, unless another message of the line is being delivered. */
  #continue(line: Line, now: Now): void {
    while (line.waiting.top?.state === 'gone') line.waiting.pop();
    const first = line.waiting.top;
    if (line.current.size === 0 && first !== undefined) this.#enqueue(first, now);
  }

  #enqueue(message: Message, { monotonicMs, wallMs }: Now): void {
    const atMs = dueMs(message, this.#lineOf(message));
    if (atMs > monotonicMs) this.#retries.push({ atMs, message });
    else if (message.runMs > wallMs) this.#scheduled.push({ atMs: message.runMs, message });
    else this.#ready.push(message);
    if (this.#queued >= this.#pruneAt) this.#prune();
  }

  get #queued(): number {
    return this.#ready.size + this.#retries.size + this.#scheduled.size;
  }

  /**
   * Drops the messages that have left the backlog, whenever the heaps have doubled. They could otherwise stay for a
   * year until their time, or for as long as the group is paused.
   */
  #prune(): void {
    this.#ready.keep(({ state }) => state !== 'gone');
    for (const timed of [this.#retries, this.#scheduled]) timed.keep(({ message }) => message.state !== 'gone');
    this.#pruneAt = smallHeap + 2 * this.#queued;
  }

  #lineOf({ position: { key } }: Message): Line | undefined {
    if (this.#lines === undefined || key === undefined) return undefined;
    return this.#lines.getOrInsertComputed(key, () => ({
      waiting: new Heap(isAheadInLine),
      current: new Set(),
      heldUntilMs: 0,
    }));
  }
}

function isMoreUrgent(a: Message, b: Message): boolean {
  if (a.position.priority !== b.position.priority) return a.position.priority < b.position.priority;
  const order = a.runMs === b.runMs ? 0 : waitsSinceMs(a) - waitsSinceMs(b);
  return order === 0 ? isEarlier(a, b) : order < 0;
}

/**
 * Returns the time by which a message is ordered: its publication, or its run if that is later. By the time of
 * publication alone, each run of an old repeated message would overtake everything else.
 */
function waitsSinceMs({ position, runMs }: Message): number {
  return Math.max(hlcMs(position.hlc), runMs);
}

/**
 * Repeated messages come last, by their next runs. They are never settled, so other messages would wait for them
 * forever.
 */
function isAheadInLine(a: Message, b: Message): boolean {
  const order = turnOf(a) - turnOf(b);
  return order === 0 ? isEarlier(a, b) : order < 0;
}

function turnOf({ position, runMs }: Message): number {
  return position.repetition === undefined ? 0 : runMs;
}

/** Messages with the same key are delivered one at a time, in order. */
function isNext(message: Message, line: Line | undefined): boolean {
  return line === undefined || (line.current.size === 0 && line.waiting.top === message);
}

function dueMs({ retryMs }: Message, line: Line | undefined): number {
  return Math.max(retryMs, line?.heldUntilMs ?? 0);
}
