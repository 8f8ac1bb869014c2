import type { OperationName } from '@grapevine/shared/contracts/operations.ts';
import { FairQueue } from '@grapevine/shared/http/fair-queue.ts';
import type { ChannelRequest, ChannelResponse } from '@grapevine/shared/node-calls/json-call.ts';
import { NodeBusy } from '@grapevine/shared/node-calls/node-failure.ts';
import { type Clock, repeat, type Timer } from '@grapevine/shared/ports/clock.ts';
import type { NodeChannel } from './node-channel.ts';
import type { NodeHealth } from './node-health.ts';

/**
 * The most slots of a window, which are the requests that a node works on at the same time. More requests would only
 * wait inside the node.
 */
const maxSlots = 64;
/** The fewest slots of a window: enough to keep a node at work, however slow the node is. */
const minSlots = 8;
/**
 * A request that takes a busy node longer than this removes one slot from the window, and a quicker request adds one.
 * So the queue inside a weak node stays far shorter than the timeouts.
 */
const longMs = 1_000;
/**
 * Additional slots for principals that hold few slots. These principals then need not wait for a greedy principal's
 * requests.
 */
const spareSlots = 16;
/** A principal may take a spare slot while it holds fewer slots than this. */
const fewSlots = 4;
/**
 * Milliseconds for which a caller's requests may wait while the node serves other callers. A refusal then comes
 * quickly.
 */
const maxWaitMs = 500;
/** Time between two checks for requests that have waited too long, in milliseconds. */
const checkEveryMs = 100;
/**
 * The share of a request's timeout for which the request may wait while the node serves nothing. After a longer wait,
 * the request would be sent just before its timeout, and have an unknown outcome.
 */
const waitingShare = 0.25;
/**
 * Like `waitingShare`, for reports about leased jobs. If reports were refused earlier, finished jobs would run again.
 */
const waitingShareOfReports = 0.75;
const reports: ReadonlySet<OperationName> = new Set(['settle', 'extend', 'work', 'workBatch']);

type NodeLoad = Pick<NodeHealth, 'recordLoad' | 'wasUnderLoad'>;

/** Principals take turns, and so do the operations of each principal. */
interface Turn {
  readonly principal: string;
  readonly operation: OperationName;
}

/** A request that waits for a slot. Only the first call of these functions counts. */
interface Waiting {
  admit(): void;
  refuse(): void;
}

/**
 * Limits the requests that one node works on, and so pushes back when the node is busy. Callers take turns for the free
 * slots, so the caller who sends the most is refused with `NodeBusy`.
 *
 * A request gives up its slot as soon as the node reports that the request only waits, for example for replicas on
 * other nodes. A long wait therefore holds nothing but its connection.
 */
export class CallWindow {
  readonly #channel: Pick<NodeChannel, 'url' | 'request'>;
  readonly #health: NodeLoad;
  readonly #clock: Clock;
  /** The requests that wait for a slot, except for reports. */
  readonly #waiting = new FairQueue<Waiting>();
  /**
   * Reports are exempt from `maxWaitMs`, and get every other turn. In one queue with a crowd of other principals, a
   * worker would get too few turns for its jobs.
   */
  readonly #waitingReports = new FairQueue<Waiting>();
  #isTurnOfReports = true;
  /** The number of slots that each principal holds. Principals without a slot have no entry. */
  readonly #held = new Map<string, number>();
  #slots = maxSlots;
  #taken = 0;
  /**
   * A clock for `maxWaitMs` that advances only while the node frees slots. So a caller with few requests is not refused
   * just because the node has paused.
   */
  #servingMs = 0;
  #hasServed = false;
  #checks: Pick<Timer, 'close'> | undefined;

  constructor(channel: Pick<NodeChannel, 'url' | 'request'>, health: NodeLoad, clock: Clock) {
    this.#health = health;
    this.#channel = channel;
    this.#clock = clock;
  }

  /** Whether the regular slots are taken, so that only principals with few slots can begin at once. */
  get isFull(): boolean {
    return this.#taken >= this.#slots;
  }

  /**
   * Sends a request as soon as it has a slot, which is usually at once. Throws `NodeBusy`, and the errors of
   * `NodeChannel.request`.
   */
  async request(request: ChannelRequest, turn: Turn): Promise<ChannelResponse> {
    const { principal } = turn;
    let { timeoutMs } = request;
    if (this.#hasSlotFor(principal)) this.#count(principal, 1);
    else timeoutMs -= await this.#awaitSlot(request, turn);
    const sentMs = this.#clock.monotonicMs();
    let waitingSinceMs: number | undefined;
    const onWaiting = (): void => {
      if (waitingSinceMs === undefined) this.#releaseSlot(principal, sentMs);
      waitingSinceMs ??= this.#clock.monotonicMs();
    };
    try {
      const response = await this.#channel.request({ ...request, timeoutMs }, onWaiting);
      this.#health.recordLoad(response);
      if (waitingSinceMs === undefined) return response;
      return { ...response, waitedMs: this.#clock.monotonicMs() - waitingSinceMs };
    } finally {
      if (waitingSinceMs === undefined) this.#releaseSlot(principal, sentMs);
    }
  }

  #hasSlotFor(principal: string): boolean {
    const isModest = (this.#held.get(principal) ?? 0) < fewSlots;
    return this.#taken < (isModest ? this.#slots + spareSlots : this.#slots);
  }

  /** Resolves with the milliseconds for which the request has waited. */
  #awaitSlot({ timeoutMs, signal }: ChannelRequest, { principal, operation }: Turn): Promise<number> {
    signal?.throwIfAborted();
    const startedMs = this.#clock.monotonicMs();
    const { promise, resolve, reject } = Promise.withResolvers<number>();
    let isWaiting = true;
    const end = (settle: () => void): void => {
      if (!isWaiting) return;
      isWaiting = false;
      timer.close();
      signal?.removeEventListener('abort', abort);
      settle();
    };
    const admit = (): void =>
      end(() => {
        this.#count(principal, 1);
        resolve(this.#clock.monotonicMs() - startedMs);
      });
    const refuse = (): void => end(() => reject(new NodeBusy(this.#channel.url)));
    const abort = (): void => end(() => reject(signal?.reason));
    const isReport = reports.has(operation);
    const timer = this.#clock.setTimer(refuse, timeoutMs * (isReport ? waitingShareOfReports : waitingShare)).unref();
    signal?.addEventListener('abort', abort);
    const queue = isReport ? this.#waitingReports : this.#waiting;
    queue.add({ admit, refuse }, { group: principal, caller: operation }, this.#servingMs);
    this.#checks ??= repeat(this.#clock, () => this.#refuseOverdue(), checkEveryMs);
    return promise;
  }

  #releaseSlot(principal: string, sentMs: number): void {
    const tookMs = this.#clock.monotonicMs() - sentMs;
    const isQueueLong = tookMs > longMs && this.#health.wasUnderLoad(tookMs);
    this.#slots = isQueueLong ? Math.max(minSlots, this.#slots - 1) : Math.min(maxSlots, this.#slots + 1);
    this.#count(principal, -1);
    this.#hasServed = true;
    this.#admitWaiting();
    if (this.#waiting.size > 0) return;
    this.#checks?.close();
    this.#checks = undefined;
  }

  /**
   * Waiting requests get the spare slots too. Otherwise later requests of modest principals would take each slot that
   * becomes free, and the queue would never move.
   */
  #admitWaiting(): void {
    while (this.#waiting.size + this.#waitingReports.size > 0 && this.#taken < this.#slots + spareSlots) {
      // If the first queue has no request that may begin, the second call tries the other queue.
      const next = this.#takeTurn() ?? this.#takeTurn();
      if (next === undefined) return;
      next.admit();
    }
  }

  /** Takes a request from the queue whose turn it is, and passes the turn to the other queue. */
  #takeTurn(): Waiting | undefined {
    const queue = this.#isTurnOfReports ? this.#waitingReports : this.#waiting;
    this.#isTurnOfReports = !this.#isTurnOfReports;
    return queue.take((principal) => this.#hasSlotFor(principal));
  }

  #count(principal: string, change: number): void {
    const held = (this.#held.get(principal) ?? 0) + change;
    if (held > 0) this.#held.set(principal, held);
    else this.#held.delete(principal);
    this.#taken += change;
  }

  #refuseOverdue(): void {
    if (this.#hasServed) this.#servingMs += checkEveryMs;
    this.#hasServed = false;
    for (const waiting of this.#waiting.expire(this.#servingMs, maxWaitMs)) waiting.refuse();
  }
}
