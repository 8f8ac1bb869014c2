import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import type { Now } from '../../replication/core/ports.ts';
import type { WriteKind } from '../../store/disk/reserve-shares.ts';
import type { DeadLetter, Delivery, DeliveryOutcome, QueueEffect, QueueEvent, SettlementResult } from './events.ts';
import { entryOf, QueueDisk, type SimEntry, type SimMessage } from './queue-disk.fixture.ts';
import { Queues } from './queues.ts';
import type { GroupRules } from './records/records.ts';

const ownOrigin = 'a';

/** The queues of a single node that is its own voter. Its disk writes at once, and time passes only in `wait`. */
export class SingleNode {
  readonly disk = new QueueDisk();
  queues: Queues;
  readonly deadLetters: DeadLetter[] = [];
  /** How many of the next writes the disk refuses. */
  refusals = 0;
  /** Kinds of writes for which the disk has no free space. */
  noRoomFor: readonly WriteKind[] = [];
  now: Now = { monotonicMs: 1_000, wallMs: 1_700_000_000_000 };
  #clock = 0n;
  #boot = 0;
  readonly #checkpointEvery: number;
  readonly #voters: readonly string[];
  #ticket = 0;
  #responses = new Map<number, QueueEffect>();

  /** With additional `voters`, the test has to respond for them. */
  constructor(checkpointEvery = 1_000, voters = ['node-1']) {
    this.#checkpointEvery = checkpointEvery;
    this.#voters = voters;
    this.queues = this.#newQueues();
    this.step({ type: 'nodes', available: ['node-1'] });
    // The first request makes the node claim a slot, and is refused.
    for (const group of ['jobs', 'billing']) this.lease(1, group);
  }

  /** Crashes, starts again, and waits until it delivers. */
  restart(): void {
    this.queues = this.#newQueues();
    const sizes = Array.from(this.disk.vector(), ([origin, size]) => ({ origin, size }));
    this.step({ type: 'flushed', sizes, records: this.disk.records(new Map()), topics: [], written: [] });
    this.step({ type: 'nodes', available: ['node-1'] });
    this.wait(3_000);
  }

  publish(...messages: readonly Partial<SimMessage>[]): void {
    this.append(
      messages.map((message, i) => ({
        kind: 'message',
        id: i,
        topic: 'jobs',
        hlc: this.#nextHlc(),
        key: undefined,
        priority: 1,
        deliverAtMs: 0,
        ...message,
      })),
    );
  }

  /** Returns the response to a request, if there is one yet. */
  request(event: Extract<QueueEvent, { ticket: number }>): QueueEffect | undefined {
    this.step(event);
    return this.response(event.ticket);
  }

  response(ticket: number): QueueEffect | undefined {
    return this.#responses.get(ticket);
  }

  get lastTicket(): number {
    return this.#ticket;
  }

  nextTicket(): number {
    return ++this.#ticket;
  }

  /** Takes up to `count` messages. Returns them in the order of delivery. */
  lease(count = 1, group = 'jobs'): readonly Delivery[] {
    const ticket = this.nextTicket();
    const response = this.request({ type: 'lease', ticket, group, count, timeoutMs: 0 });
    return response?.type === 'leased' ? response.deliveries : [];
  }

  /** Takes everything that can be delivered now, however much has to be read for it. */
  leaseAll(group: string): readonly Delivery[] {
    const ticket = this.nextTicket();
    this.step({ type: 'lease', ticket, group, count: 1_000, timeoutMs: 100 });
    for (let i = 0; i < 100 && this.response(ticket) === undefined; i++) this.wait(1);
    const response = this.response(ticket);
    const deliveries = response?.type === 'leased' ? response.deliveries : [];
    return deliveries.length === 0 ? [] : [...deliveries, ...this.leaseAll(group)];
  }

  settle(receipt: Delivery, outcome: DeliveryOutcome = { kind: 'done' }, group = 'jobs'): SettlementResult | undefined {
    const ticket = this.nextTicket();
    const response = this.request({ type: 'settle', ticket, group, settlements: [{ receipt, outcome }] });
    return response?.type === 'settled' ? response.results[0] : undefined;
  }

  define(rules: Partial<GroupRules>, more: { group?: string; skipBeforeMs?: number } = {}): string | undefined {
    return this.request({ type: 'define', ticket: this.nextTicket(), group: 'jobs', rules, ...more })?.type;
  }

  replay(fromMs: number): string | undefined {
    return this.request({ type: 'replay', ticket: this.nextTicket(), group: 'jobs', fromMs })?.type;
  }

  /** Time passes, and everything that is due happens. */
  wait(forMs: number): void {
    const untilMs = this.now.monotonicMs + forMs;
    while (this.now.monotonicMs < untilMs) {
      this.sleep(Math.max(1, Math.min(untilMs, this.queues.wakeAtMs) - this.now.monotonicMs));
    }
  }

  /** Time passes while the process is stopped. */
  sleep(forMs: number): void {
    const { monotonicMs, wallMs } = this.now;
    this.now = { monotonicMs: monotonicMs + forMs, wallMs: wallMs + forMs };
    this.step({ type: 'wake' });
  }

  step(event: QueueEvent): void {
    this.carryOut(this.queues.step(event, this.now));
  }

  carryOut(effects: readonly QueueEffect[]): void {
    for (const effect of effects) {
      if (effect.type === 'write') {
        const isReadable = effect.deadLetters.every((letter) => this.disk.canCopy(letter));
        if (this.refusals > 0 || this.noRoomFor.includes(effect.kind) || !isReadable) {
          this.refusals = Math.max(0, this.refusals - 1);
          this.step({ type: 'write-failed', writeId: effect.writeId });
        } else {
          this.deadLetters.push(...effect.deadLetters);
          this.append(effect.records.map(entryOf), effect.writeId);
        }
      } else if ('ticket' in effect) this.#responses.set(effect.ticket, effect);
    }
  }

  /** Flushes entries of its own log. Returns the size of the log. */
  append(entries: readonly SimEntry[], writeId?: number): number {
    return this.receive(ownOrigin, entries, writeId);
  }

  /** Like `append`, for any log. */
  receive(origin: string, entries: readonly SimEntry[], writeId?: number): number {
    const before = this.disk.vector();
    this.disk.append(origin, this.disk.size(origin), entries);
    const size = this.disk.size(origin);
    this.step({
      type: 'flushed',
      sizes: [{ origin, size }],
      records: this.disk.records(before),
      topics: entries.flatMap((entry) => (entry.kind === 'message' ? [entry.topic] : [])),
      written: writeId === undefined ? [] : [{ writeId, size }],
    });
    return size;
  }

  #newQueues(): Queues {
    const options = { name: 'node-1', origin: ownOrigin, boot: ++this.#boot, voters: this.#voters, hasLostData: false };
    const times = { voteMs: 2_000, leaseMs: 30_000, maxLeaseMs: 43_200_000, retryMs: 1_000 };
    return new Queues(
      { ...options, ...times, checkpointEvery: this.#checkpointEvery },
      {
        reader: this.disk,
        results: this.disk,
        keys: this.disk,
        usualMs: () => this.now.wallMs,
        random: new SeededRandom(1),
        isGone: () => false,
        canCopy: (position) => this.disk.canCopy(position),
      },
    );
  }

  #nextHlc(): bigint {
    const now = BigInt(this.now.wallMs) << 16n;
    this.#clock = now > this.#clock ? now : this.#clock + 1n;
    return this.#clock;
  }
}
