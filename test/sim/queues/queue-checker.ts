import type { LogPosition } from '@grapevine/cluster-node/log/log-position.ts';
import type { Delivery } from '@grapevine/cluster-node/queues/core/events.ts';
import type { SimMessage } from '@grapevine/cluster-node/queues/core/queue-disk.fixture.ts';
import type { Token } from '@grapevine/cluster-node/queues/core/records/records.ts';
import type { QueueNode } from './queue-node.ts';
import type { SimGroup } from './queue-workers.ts';

/** What every run checks. */
export const promises = {
  Q1: 'every message is delivered until it is settled, and all are settled once the faults have ended',
  Q2: 'at most one node delivers messages of a group',
  Q3: 'a message is never delivered after a response has called it settled',
  Q4: 'messages with the same key are delivered in order, one at a time',
  Q5: 'the number of an attempt never falls',
  Q6: 'each delivery has a later token than all before',
  Q7: 'in the end all nodes agree on what is settled',
  Q8: 'a change of a group never takes effect after a later owner has served workers without it',
  Q9: 'a message is not delivered while its extended lease lasts, whatever is replayed',
  Q10: 'a message that the filter of its group skips is never delivered',
  Q11: 'no period has more deliveries than the rate limit of the group allows, whichever nodes make them',
  Q12: 'a settled job that asked for a result has one',
  Q13: 'all readers get the same result of a job',
  Q14: 'a node that has erased a job neither writes nor shows a result of it',
  Q15: 'a job that was cancelled while it waited never runs, and one that ran does not run again',
  C1: 'the message of a conditional publish is appended only if its condition is true',
  C2: 'a conditional publish succeeds if its message is stored, and is refused only if it never will be',
  C3: 'no owner begins to append a message after its conditional publish has succeeded',
  C4: 'topic order is the order in which conditional publishes have won',
  C5: 'in the end every node shows every winner',
  C6: 'plans with messages are erased, but only once a majority has a later plan',
  C7: 'once the faults end, every conditional publish gets its outcome',
} as const;

export class BrokenPromise extends Error {
  readonly promise: keyof typeof promises;

  constructor(promise: keyof typeof promises, found: string) {
    super(`${found} (${promise}: ${promises[promise]})`);
    this.promise = promise;
  }
}

interface Tracked {
  readonly message: SimMessage;
  readonly position: LogPosition;
  attempt: number;
  settledMs: number | undefined;
  /** It need not be delivered or settled any more. */
  isErased?: boolean;
  /**
   * Whether a node was asked to cancel it. It need not be delivered then, and its key may be free while a worker has
   * it.
   */
  mayBeCancelled?: boolean;
  cancelledMs?: number;
}

/** Checks deliveries and responses as they happen, with knowledge that no node has. */
export class QueueChecker {
  readonly #nodes: readonly QueueNode[];
  readonly #nowMs: () => number;
  readonly #tracked = new Map<string, Tracked>();
  readonly #lastToken = new Map<string, Token>();
  /** Keys on which a worker works, with the end of its lease. */
  readonly #busy = new Map<string, { readonly position: LogPosition; readonly untilMs: number }>();
  /** For each group with a rate limit, the times of its deliveries. */
  readonly #deliveredMs = new Map<string, number[]>();
  readonly counts = { published: 0, deliveries: 0, repeated: 0, settled: 0 };

  constructor(nodes: readonly QueueNode[], nowMs: () => number) {
    this.#nodes = nodes;
    this.#nowMs = nowMs;
  }

  published(message: SimMessage, position: LogPosition): void {
    this.counts.published++;
    // Only runs whose groups are ordered across authors have the keys of end users.
    const key = message.key?.replace(/^~\w+~/, '');
    this.#tracked.set(nameOf(position), { message: { ...message, key }, position, attempt: 0, settledMs: undefined });
  }

  delivered(node: QueueNode, simGroup: SimGroup, delivery: Delivery): void {
    const { name: group, isOrdered } = simGroup;
    const name = nameOf(delivery);
    const tracked = this.#tracked.get(name);
    if (tracked === undefined) throw new BrokenPromise('Q1', `${node.name} delivered ${name}, which nobody published`);
    const where = `${node.name} delivered ${tracked.message.id} of ${group} at ${this.#nowMs().toFixed(0)}`;
    this.counts.deliveries++;
    if (tracked.attempt > 0) this.counts.repeated++;
    const rival = this.#nodes.find(
      (other) => other !== node && other.queues?.mayDeliver(group, other.now().monotonicMs) === true,
    );
    if (rival !== undefined) throw new BrokenPromise('Q2', `${where} while ${rival.name} could`);
    if (isSkipped(simGroup, tracked.message)) throw new BrokenPromise('Q10', `${where}, by ${tracked.message.author}`);
    if (tracked.cancelledMs !== undefined) {
      throw new BrokenPromise('Q15', `${where}, cancelled at ${tracked.cancelledMs.toFixed(0)}`);
    }
    if (tracked.settledMs !== undefined) {
      throw new BrokenPromise('Q3', `${where}, settled at ${tracked.settledMs.toFixed(0)}`);
    }
    if (delivery.attempt < tracked.attempt) {
      throw new BrokenPromise('Q5', `${where} as attempt ${delivery.attempt} after attempt ${tracked.attempt}`);
    }
    tracked.attempt = delivery.attempt;
    const last = this.#lastToken.get(group);
    const { epoch, counter } = delivery.token;
    if (last !== undefined && (epoch < last.epoch || (epoch === last.epoch && counter <= last.counter))) {
      throw new BrokenPromise('Q6', `${where} with token ${epoch}.${counter} after ${last.epoch}.${last.counter}`);
    }
    this.#lastToken.set(group, delivery.token);
    this.#requireRate(simGroup, where);
    if (isOrdered) this.#requireOrder(node, simGroup, tracked, delivery, where);
  }

  /** A worker has stopped working on a message, in time or not. */
  stopped(group: string, position: LogPosition): void {
    const key = this.#tracked.get(nameOf(position))?.message.key;
    const busy = this.#busy.get(`${group} ${key}`);
    if (busy !== undefined && nameOf(busy.position) === nameOf(position)) this.#busy.delete(`${group} ${key}`);
  }

  settled(position: LogPosition): void {
    const tracked = this.#tracked.get(nameOf(position));
    if (tracked === undefined || tracked.settledMs !== undefined) return;
    tracked.settledMs = this.#nowMs();
    this.counts.settled++;
  }

  askedToCancel(group: string, position: LogPosition): void {
    const tracked = this.#tracked.get(nameOf(position));
    if (tracked !== undefined) tracked.mayBeCancelled = true;
    this.stopped(group, position);
  }

  /** A response has confirmed the cancellation of a job that was not settled. */
  cancelled(position: LogPosition): void {
    const tracked = this.#tracked.get(nameOf(position));
    if (tracked !== undefined) tracked.cancelledMs ??= this.#nowMs();
  }

  /** The jobs of a group that were published last. */
  newest(group: SimGroup, count: number): LogPosition[] {
    const jobs = this.#present(group.topics).filter(({ message }) => !isSkipped(group, message));
    return jobs.slice(-count).map(({ position }) => position);
  }

  erased(position: LogPosition): void {
    const tracked = this.#tracked.get(nameOf(position));
    if (tracked !== undefined) tracked.isErased = true;
  }

  /** Messages of a topic that are on some disk and that some node considers unsettled. */
  unsettled(group: string, topics: readonly string[]): number {
    return this.#present(topics).filter(({ position }) =>
      this.#nodes.some(({ queues }) => queues?.state(group)?.isSettled(position) !== true),
    ).length;
  }

  /** Settled messages that pass the filter of a group must have had a worker. */
  requireDelivery(group: SimGroup): void {
    const lost = this.#present(group.topics).find(
      ({ message, attempt, mayBeCancelled }) => attempt === 0 && mayBeCancelled !== true && !isSkipped(group, message),
    );
    if (lost !== undefined) throw new BrokenPromise('Q1', `${lost.message.id} of ${group.name} was never delivered`);
  }

  requireAgreement(group: string): void {
    const states = this.#nodes.map(({ queues }) => {
      const summary = queues?.state(group)?.summary() ?? [];
      return JSON.stringify(summary, (_, value) => (Array.isArray(value) ? value.toSorted(byOrigin) : value));
    });
    if (new Set(states).size > 1) throw new BrokenPromise('Q7', `nodes differ about ${group}: ${states.join(' and ')}`);
  }

  #present(topics: readonly string[]): Tracked[] {
    return [...this.#tracked.values()].filter(
      ({ message, position, isErased }) =>
        isErased !== true &&
        topics.includes(message.topic) &&
        this.#nodes.some(({ disk }) => disk.size(position.origin) > position.seq),
    );
  }

  #requireRate({ name, rateLimit }: SimGroup, where: string): void {
    if (rateLimit === undefined) return;
    const times = this.#deliveredMs.getOrInsert(name, []);
    const sinceMs = this.#nowMs() - (times.at(-rateLimit.jobs) ?? Number.NEGATIVE_INFINITY);
    // The clock of the node may be faster.
    if (sinceMs < rateLimit.perMs * 0.97) {
      throw new BrokenPromise('Q11', `${where}, after ${rateLimit.jobs} others within ${sinceMs.toFixed(0)} ms`);
    }
    times.push(this.#nowMs());
  }

  #requireOrder(
    node: QueueNode,
    simGroup: SimGroup,
    { message, position, mayBeCancelled }: Tracked,
    delivery: Delivery,
    where: string,
  ): void {
    const { name: group } = simGroup;
    if (message.key === undefined) return;
    const line = `${group} ${message.key}`;
    const busy = this.#busy.get(line);
    // A node cannot respect the key of a message that only the previous owner had.
    const isKnown = busy !== undefined && node.disk.size(busy.position.origin) > busy.position.seq;
    if (isKnown && busy.untilMs > this.#nowMs()) {
      throw new BrokenPromise('Q4', `${where}, while a worker had ${nameOf(busy.position)} with the same key`);
    }
    for (const earlier of this.#tracked.values()) {
      if (earlier.message.key !== message.key || earlier.message.topic !== message.topic) continue;
      if (earlier.position.origin !== position.origin || earlier.position.seq >= position.seq) continue;
      if (isSkipped(simGroup, earlier.message) || node.queues?.state(group)?.isSettled(earlier.position) === true)
        continue;
      throw new BrokenPromise('Q4', `${where} before ${earlier.message.id} with the same key`);
    }
    if (mayBeCancelled === true) return;
    // The clock of the node may be slower or faster than the worker's.
    this.#busy.set(line, { position, untilMs: this.#nowMs() + delivery.leaseMs * 0.97 });
  }
}

function isSkipped({ filter }: SimGroup, { author }: SimMessage): boolean {
  return filter !== undefined && filter.author !== author;
}

/** The order in which nodes learned of the logs does not matter. */
function byOrigin(a: unknown, b: unknown): number {
  const origin = (of: unknown) => (typeof of === 'object' && of !== null && 'origin' in of ? String(of.origin) : '');
  return origin(a) < origin(b) ? -1 : Number(origin(a) > origin(b));
}

export function nameOf({ origin, seq }: LogPosition): string {
  return `${origin}:${seq}`;
}
