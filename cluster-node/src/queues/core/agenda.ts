import type { Now } from '../../replication/core/ports.ts';
import { Timers } from './collections/timers.ts';
import type { GroupQueue } from './group-queue.ts';

export interface AgendaPorts {
  readonly mayDeliver: (group: string, nowMs: number) => boolean;
  /** Removes a long-idle queue from memory. */
  readonly retire: (queue: GroupQueue) => void;
}

/**
 * The most groups in memory at the same time. Clients choose the group names, so there has to be a limit. An idle group
 * takes a few kilobytes.
 */
const maxQueues = 20_000;
/**
 * Time after which a group without workers is removed from memory. Workers that poll need the group again before this
 * time has passed.
 */
const idleMs = 60_000;

/** Decides when each queue in the memory of this node advances, and how long the queue stays in memory. */
export class Agenda {
  readonly #ports: AgendaPorts;
  /** Queues in which something may have changed. */
  readonly #touched = new Set<GroupQueue>();
  /** Queues that wait for this node's right to deliver, or for the predecessors of a job. */
  readonly #stalled = new Set<GroupQueue>();
  /**
   * Queues that have more of their backlog to read, in the order of their turns, with the time at which each began to
   * wait. One read can take 30 ms, so only one of these queues reads in each turn of the event loop.
   */
  readonly #readers = new Map<GroupQueue, number>();
  /** The queue whose turn it is in this step. */
  #reader: GroupQueue | undefined;
  readonly #timers = new Timers<GroupQueue>();
  /** For each idle queue, the monotonic time at which it was first found idle. */
  readonly #idleSinceMs = new Map<GroupQueue, number>();
  #size = 0;

  constructor(ports: AgendaPorts) {
    this.#ports = ports;
  }

  get isFull(): boolean {
    return this.#size >= maxQueues;
  }

  /** Whether half of `maxQueues` is in memory. The other half is kept for groups with workers. */
  get isHalfFull(): boolean {
    return this.#size >= maxQueues / 2;
  }

  get wakeAtMs(): number {
    const [nextReadMs = Number.POSITIVE_INFINITY] = this.#readers.values();
    return Math.min(this.#timers.earliestMs, nextReadMs);
  }

  /** Call this when a queue is loaded into memory. */
  added(): void {
    this.#size++;
  }

  removed(queue: GroupQueue): void {
    this.#size--;
    this.#touched.delete(queue);
    this.#stalled.delete(queue);
    this.#readers.delete(queue);
    this.#timers.delete(queue);
    this.#idleSinceMs.delete(queue);
  }

  /** Makes the queue advance at the end of the step. */
  touch(queue: GroupQueue): void {
    this.#touched.add(queue);
  }

  /** Lets the stalled queues advance, because what they wait for may have come. */
  touchStalled(): void {
    for (const queue of this.#stalled) this.#touched.add(queue);
  }

  /** Lets the queue that has waited longest read more of its backlog, at the end of the step. */
  grantRead(): void {
    const [queue] = this.#readers.keys();
    if (queue === undefined) return;
    this.#readers.delete(queue);
    this.#reader = queue;
    this.#touched.add(queue);
  }

  /** Advances the queues that were touched or whose time has come. */
  advance(now: Now): void {
    for (const queue of this.#timers.take(now.monotonicMs)) this.#touched.add(queue);
    if (this.#touched.size === 0) return;
    for (const queue of this.#touched) {
      const mayDeliver = this.#ports.mayDeliver(queue.state.group, now.monotonicMs);
      queue.advance(now, mayDeliver, queue === this.#reader);
      if (queue.hasMoreToRead(now)) this.#readers.getOrInsert(queue, now.monotonicMs);
      else this.#readers.delete(queue);
      if (mayDeliver && !queue.waiting.awaitsPredecessors) this.#stalled.delete(queue);
      else this.#stalled.add(queue);
      if (queue.isIdle) {
        const untilMs = this.#idleSinceMs.getOrInsert(queue, now.monotonicMs) + idleMs;
        if (now.monotonicMs < untilMs) this.#timers.set(queue, untilMs);
        else this.#ports.retire(queue);
      } else {
        this.#idleSinceMs.delete(queue);
        this.#timers.set(queue, queue.wakeAtMs(now, mayDeliver));
      }
    }
    this.#touched.clear();
    this.#reader = undefined;
  }
}
