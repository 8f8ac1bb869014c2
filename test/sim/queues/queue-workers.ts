import type { LogPosition } from '@grapevine/cluster-node/log/log-position.ts';
import type {
  Delivery,
  DeliveryOutcome,
  QueueEffect,
  QueueEvent,
  Settlement,
} from '@grapevine/cluster-node/queues/core/events.ts';
import type { RateLimit } from '@grapevine/shared/contracts/queues/group-settings.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import type { ChangeChecker } from './change-checker.ts';
import type { QueueChecker } from './queue-checker.ts';
import type { QueueNode } from './queue-node.ts';

export interface SimGroup {
  readonly name: string;
  readonly topics: readonly string[];
  readonly filter?: { readonly author: string };
  readonly isOrdered: boolean;
  readonly isOrderedAcrossAuthors?: boolean | undefined;
  readonly rateLimit?: RateLimit;
  /** Whether many of its jobs take longer than a lease. */
  readonly isSlow?: boolean;
}

interface WorkerEnvironment {
  readonly nodes: readonly QueueNode[];
  readonly checker: QueueChecker;
  readonly changeCheckers: ReadonlyMap<string, ChangeChecker>;
  readonly isCalm: boolean;
  schedule(delayMs: number, run: () => void): void;
}

type Ticketed = Extract<QueueEvent, { readonly ticket: number }>;
type WithoutTicket<Event> = Event extends Ticketed ? Omit<Event, 'ticket' | 'group'> : never;
export type Request = WithoutTicket<Ticketed>;

const pollMs = 300;
/** After this time without a response, a worker considers the node dead. */
const timeoutMs = 1_500;
/** A worker stops working on a message some time before its lease ends. */
const safetyMs = 50;

/** Workers of a group: they take messages, work on them, and settle most of them; some fail, are slow, or die. */
export class QueueWorkers {
  readonly #world: WorkerEnvironment;
  readonly #random: Random;
  readonly #open = new Map<number, (effect: QueueEffect) => void>();
  readonly #sent = new Map<number, { readonly group: SimGroup; readonly event: Request }>();
  /** Requests to cancel a job that was open when they arrived. */
  readonly #cancelling = new Map<number, LogPosition>();
  #ticket = 0;

  constructor(world: WorkerEnvironment, random: Random) {
    this.#world = world;
    this.#random = random;
  }

  /** Defines a group, however long it takes, and then calls back. */
  define(group: SimGroup, then: () => void): void {
    const { topics, filter, isOrdered, isOrderedAcrossAuthors, rateLimit } = group;
    const rules = { topics, filter, isOrdered, isOrderedAcrossAuthors, rateLimit, maxAttempts: 5 };
    this.#request(group, this.#anyNode(), { type: 'define', rules }, (response) => {
      if (response?.type === 'defined') then();
      else this.#world.schedule(50, () => this.define(group, then));
    });
  }

  /** Sends a change once, as an operator would. */
  change(group: SimGroup, node: QueueNode, change: Request): void {
    this.#request(group, node, change, () => {});
  }

  /** Sends a request once. `respond` gets undefined if the node stays silent. */
  ask(group: SimGroup, node: QueueNode, request: Request, respond: (effect: QueueEffect | undefined) => void): void {
    this.#request(group, node, request, respond);
  }

  work(group: SimGroup, node = this.#anyNode()): void {
    const count = 1 + this.#random.below(4);
    this.#request(group, node, { type: 'lease', count, timeoutMs: pollMs }, (response) => {
      if (response?.type === 'leased') {
        for (const delivery of response.deliveries) this.#process(group, node, delivery);
      }
      this.#world.schedule(2 + this.#random.below(20), () => this.work(group, this.#nextNode(node, response)));
    });
  }

  /** A node responds to a request. Its word counts, even if the worker has given up before. */
  respond(node: QueueNode, effect: QueueEffect): void {
    if (!('ticket' in effect)) return;
    const { checker } = this.#world;
    const sent = this.#sent.get(effect.ticket);
    const cancelled = this.#cancelling.get(effect.ticket);
    if (cancelled !== undefined && effect.type === 'job-cancelled') checker.cancelled(cancelled);
    const changeChecker = sent && this.#world.changeCheckers.get(sent.group.name);
    if (sent !== undefined && changeChecker !== undefined) report(changeChecker, node, sent.event, effect);
    else if (effect.type === 'leased' && sent !== undefined) {
      for (const delivery of effect.deliveries) checker.delivered(node, sent.group, delivery);
    } else if (effect.type === 'settled' && sent?.event.type === 'settle') {
      sent.event.settlements.forEach(({ receipt, outcome }, i) => {
        if (effect.results[i] === 'settled' && outcome.kind !== 'retry') checker.settled(receipt);
      });
    }
    this.#world.schedule(0.2 + this.#random.float(), () => {
      const respond = this.#open.get(effect.ticket);
      this.#open.delete(effect.ticket);
      respond?.(effect);
    });
  }

  #process(group: SimGroup, node: QueueNode, delivery: Delivery): void {
    const { isCalm } = this.#world;
    const chance = this.#random.float() * (group.isSlow === true ? 0.1 : 1);
    const longMs = delivery.leaseMs * (chance < 0.05 ? 2 : 0.5);
    const workMs = this.#random.float() * (chance < 0.2 && !isCalm ? longMs : 30);
    if (chance > 0.95 && !isCalm) {
      this.#world.schedule(workMs, () => this.#stopped(group, delivery));
      return;
    }
    if (workMs < delivery.leaseMs - safetyMs) {
      this.#world.schedule(workMs, () => this.#finish(group, node, delivery, this.#outcome()));
      return;
    }
    // It extends the lease half way, and gives up if that fails.
    this.#world.schedule(delivery.leaseMs / 2, () => {
      this.#request(group, node, { type: 'extend', receipts: [delivery] }, (response) => {
        if (response?.type === 'extended' && (response.leaseMs[0] ?? 0) > delivery.leaseMs / 2) {
          this.#world.schedule(delivery.leaseMs * 0.7, () => this.#finish(group, node, delivery, { kind: 'done' }));
        } else this.#stopped(group, delivery);
      });
    });
  }

  #finish(group: SimGroup, node: QueueNode, delivery: Delivery, outcome: DeliveryOutcome, attempts = 20): void {
    this.#stopped(group, delivery);
    // Each run of a job returns something else.
    const result = JSON.stringify(delivery.token);
    const settlements: Settlement[] = [
      { receipt: delivery, outcome: outcome.kind === 'done' ? { ...outcome, result } : outcome },
    ];
    this.#request(group, node, { type: 'settle', settlements }, (response) => {
      if (response?.type !== 'settled' && attempts > 0) {
        const next = this.#nextNode(node, response);
        this.#world.schedule(30, () => this.#finish(group, next, delivery, outcome, attempts - 1));
      }
    });
  }

  #stopped({ name }: SimGroup, delivery: Delivery): void {
    this.#world.checker.stopped(name, delivery);
    this.#world.changeCheckers.get(name)?.stopped(delivery);
  }

  #outcome(): DeliveryOutcome {
    const chance = this.#random.float();
    if (chance < 0.08 && !this.#world.isCalm)
      return { kind: 'retry', reason: 'failed', delayMs: this.#random.below(500), isPostponed: chance < 0.03 };
    return chance < 0.1 ? { kind: 'reject', reason: 'useless' } : { kind: 'done' };
  }

  #request(group: SimGroup, node: QueueNode, event: Request, respond: (effect: QueueEffect | undefined) => void): void {
    const ticket = ++this.#ticket;
    this.#open.set(ticket, respond);
    this.#sent.set(ticket, { group, event });
    this.#world.schedule(0.2 + this.#random.float(), () => {
      if (node.queues === undefined) return;
      node.loop.run(() => {
        if (event.type === 'replay' || event.type === 'define')
          this.#world.changeCheckers.get(group.name)?.askedToRepeat(node);
        if (event.type === 'cancel-job' && isOpenAt(node, group, event.position))
          this.#cancelling.set(ticket, event.position);
        node.step({ ...event, ticket, group: group.name });
      });
    });
    this.#world.schedule(timeoutMs, () => {
      if (this.#open.delete(ticket)) respond(undefined);
    });
  }

  #nextNode(node: QueueNode, response: QueueEffect | undefined): QueueNode {
    if (response?.type === 'leased' || response?.type === 'settled') return node;
    const owner = response?.type === 'refused' ? response.owner : undefined;
    return this.#world.nodes.find(({ origin }) => origin === owner) ?? this.#anyNode();
  }

  #anyNode(): QueueNode {
    const { nodes } = this.#world;
    const node = nodes[this.#random.below(nodes.length)];
    if (node === undefined) throw new RangeError('A cluster has nodes.');
    return node;
  }
}

function isOpenAt({ disk, queues }: QueueNode, { name, topics }: SimGroup, position: LogPosition): boolean {
  return disk.find(topics, position) !== undefined && queues?.state(name)?.isSettled(position) !== true;
}

function report(checker: ChangeChecker, node: QueueNode, request: Request, response: QueueEffect): void {
  if (response.type === 'leased') checker.served(node, response.deliveries);
  else if (response.type === 'refused' && response.why === 'no-group') checker.served(node, []);
  else if (response.type === 'extended' && request.type === 'extend') {
    for (const [i, receipt] of request.receipts.entries()) checker.extended(receipt, response.leaseMs[i] ?? 0);
  } else if (response.type === 'settled' && request.type === 'settle') {
    for (const [i, { receipt, outcome }] of request.settlements.entries()) {
      if (response.results[i] === 'settled' && outcome.kind !== 'retry') checker.settled(receipt);
    }
  }
}
