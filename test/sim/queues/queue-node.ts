import type { QueueEffect, QueueEvent } from '@grapevine/cluster-node/queues/core/events.ts';
import type { JobResult } from '@grapevine/cluster-node/queues/core/jobs/job-result.ts';
import { planIn } from '@grapevine/cluster-node/queues/core/plans/plan-bytes.ts';
import {
  entryOf,
  QueueDisk,
  type SimEntry,
  type SimMessage,
  type WholeEntry,
} from '@grapevine/cluster-node/queues/core/queue-disk.fixture.ts';
import { Queues } from '@grapevine/cluster-node/queues/core/queues.ts';
import type { QueueRecord } from '@grapevine/cluster-node/queues/core/records/records.ts';
import type { Now } from '@grapevine/cluster-node/replication/core/ports.ts';
import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { NodeLoop } from '../node-loop.ts';
import { type DraftWrite, EntryWriter } from './entry-writer.ts';

/** Shorter than in a real node, so that a run sees many of them. */
export const times = { voteMs: 500, leaseMs: 2_500, maxLeaseMs: 10_000, retryMs: 50 } as const;

/** What a node needs of the simulated world. */
export interface QueueEnvironment {
  readonly settings: { readonly receiveBufferBytes: number };
  readonly voters: readonly string[];
  nowMs(): number;
  schedule(delayMs: number, run: () => void): void;
  /** Sends something to another node, whose process handles it if it arrives. */
  send(from: QueueNode, to: string, handle: (node: QueueNode) => void): void;
  /** Called with the response to a worker's request. */
  respond(node: QueueNode, effect: QueueEffect): void;
  /** Called with the records that a node is about to write. */
  wrote(node: QueueNode, records: readonly (QueueRecord | JobResult)[]): void;
  names(): readonly string[];
  originOf(name: string): string;
  isLeaving(name: string): boolean;
  /** Called with every message that a node publishes itself. */
  published(message: SimMessage, origin: string, seq: number): void;
  /** Called with the plan or the messages that an owner is about to append. */
  appending(write: DraftWrite): void;
  /** Called with every plan and keyed message that a node has appended to its own log. */
  appended(node: QueueNode, entry: WholeEntry): void;
}

/** Milliseconds since the Unix epoch at which simulations begin. */
const startWallMs = 1_700_000_000_000;
/** A peer that was silent for longer counts as unavailable, in milliseconds. */
const silenceMs = 700;
const gossipMs = 150;
/** The shortest time between two reports about new entries. */
const tellMs = 2;
const eraseMs = 300;
/** Entries per log in one response. */
const pullSize = 200;
const checkpointEvery = 12;

/**
 * A node with its disk, clocks and queues. Replication is simplified: nodes report their vectors and pull what they
 * lack.
 */
export class QueueNode {
  readonly index: number;
  readonly name: string;
  readonly loop: NodeLoop;
  readonly #world: QueueEnvironment;
  readonly #random: Random;
  disk = new QueueDisk();
  queues: Queues | undefined;
  /** How far its wall clock is ahead, in milliseconds. */
  wallOffsetMs = 0;
  /** The longest time until its own entries are on its disk. */
  writeMs = 3;
  /** The same for entries of other nodes. */
  receiveMs = 3;
  isDiskFull = false;
  /** The origins whose entries do not reach it, from any node. */
  readonly lagging = new Set<string>();
  /** The voters in its configuration, which it reads when it starts. */
  voters: readonly string[];
  /** Whether the node has announced that it will stop, so that others take over its groups. */
  isLeaving = false;
  origin: string;
  erased = 0;
  /** Whether it may still lack entries that it once had. */
  hasLostData = false;
  /** The idempotency keys of the messages whose erasure was requested. */
  readonly erasures = new Set<string>();
  #writer: EntryWriter | undefined;
  #lives = 0;
  #boot = 0;
  #lastHlc = 0n;
  #wakeAtMs = Number.POSITIVE_INFINITY;
  #isTelling = false;
  #receivingUntilMs = 0;
  /** The last report that came while it was writing. */
  #next: { readonly from: string; readonly vector: Vector } | undefined;
  readonly #heardMs = new Map<string, number>();
  /** What the queues know of the disk. */
  readonly #applied = new Map<string, number>();
  readonly #clockRate: number;
  readonly #clockStartMs: number;
  /** Entries of this node's own log that wait for the disk. */
  #unwritten: { readonly content: readonly SimEntry[] | DraftWrite; readonly writeId: number | undefined }[] = [];

  constructor(index: number, world: QueueEnvironment, random: Random) {
    this.index = index;
    this.name = `node-${index + 1}`;
    this.#world = world;
    this.voters = world.voters;
    this.#random = random;
    this.origin = this.#newOrigin();
    this.loop = new NodeLoop(world);
    // Far worse than any quartz clock.
    this.#clockRate = 1 + (random.float() - 0.5) * 0.02;
    this.#clockStartMs = random.below(1_000_000);
  }

  now(): Now {
    const nowMs = this.#world.nowMs();
    return {
      monotonicMs: this.#clockStartMs + nowMs * this.#clockRate,
      wallMs: startWallMs + Math.floor(nowMs) + this.wallOffsetMs,
    };
  }

  start(): void {
    if (this.queues !== undefined) return;
    this.isLeaving = false;
    const life = ++this.#lives;
    this.loop.restart();
    this.disk.erasures = this.erasures;
    this.#writer = new EntryWriter(this.disk, this.origin, this.now().wallMs);
    const { voters } = this;
    const options = { ...times, name: this.name, origin: this.origin, boot: ++this.#boot, voters, checkpointEvery };
    this.queues = new Queues(
      { ...options, hasLostData: this.hasLostData },
      {
        reader: {
          read: (...query) => this.disk.read(...query),
          hiddenIn: (logs) => this.disk.hiddenIn(logs),
          find: (...query) => this.disk.find(...query),
          before: (wallMs) => this.disk.before(wallMs),
          nextRunMs: this.disk.nextRunMs,
        },
        results: this.disk,
        keys: this.disk,
        usualMs: () => startWallMs + Math.floor(this.#world.nowMs()),
        random: this.#random,
        isGone: () => false,
        canCopy: () => true,
      },
    );
    this.#heardMs.clear();
    this.#unwritten = [];
    this.#isTelling = false;
    this.#receivingUntilMs = 0;
    this.#next = undefined;
    this.#wakeAtMs = Number.POSITIVE_INFINITY;
    this.#applied.clear();
    this.#grew([]);
    this.#repeat(life, gossipMs, () => this.#gossip());
    this.#repeat(life, eraseMs, () => {
      this.erased += this.disk.erase((record) => this.queues?.known.isObsolete(record) === true);
      for (const { entry } of this.disk.entries()) {
        const plan = planIn(entry);
        if (plan !== undefined && this.queues?.known.plans.isObsolete(plan) === true) this.disk.eraseAt(entry);
      }
    });
  }

  crash(): void {
    this.queues = undefined;
    this.#lives++;
    this.loop.restart();
  }

  /** The disk is replaced: by an empty one, or by an earlier copy. */
  loseData(copy = new QueueDisk()): void {
    this.disk = copy;
    this.origin = this.#newOrigin();
    this.hasLostData = true;
  }

  /** Whether this node runs and has recovered from the loss of its disk, so that another one may lose its own. */
  hasRecovered(): boolean {
    if (this.queues?.isRecovering !== false) return false;
    this.hasLostData = false;
    return true;
  }

  step(event: QueueEvent): void {
    const { queues } = this;
    if (queues === undefined) return;
    for (const effect of queues.step(event, this.now())) this.#carryOut(effect);
    this.#scheduleWake(queues);
  }

  publish(message: Omit<SimMessage, 'kind' | 'hlc' | 'deliverAtMs'>, delayMs: number): void {
    const deliverAtMs = delayMs === 0 ? 0 : this.now().wallMs + delayMs;
    this.#write([{ ...message, kind: 'message', hlc: this.#nextHlc(), deliverAtMs }], undefined);
  }

  /** Publishes without a condition. */
  append(write: DraftWrite): void {
    if (this.queues !== undefined) this.#write(write, undefined);
  }

  /** Whether entries of its own log wait for the disk. */
  get isWriting(): boolean {
    return this.#unwritten.length > 0;
  }

  /** The end of a forked log is removed. */
  replaceLog(origin: string, size: number): void {
    if (this.disk.size(origin) <= size) return;
    this.disk.cut(origin, size);
    if ((this.#applied.get(origin) ?? 0) <= size) return;
    this.#applied.set(origin, size);
    this.step({ type: 'log-replaced', origin, size });
  }

  /** Another node reports what it has on its disk. */
  hear(from: string, vector: Vector, slots: bigint): void {
    this.#heardMs.set(from, this.#world.nowMs());
    const size = vector.get(this.origin) ?? 0;
    this.step(
      slots === 0n
        ? { type: 'held', voter: from, size }
        : { type: 'endorsed', voter: from, endorsement: { size, slots } },
    );
    this.#pull(from, vector);
  }

  /** Requests what this node lacks, unless it is still writing what it received before. */
  #pull(from: string, vector: Vector): void {
    if (![...vector].some(([origin, size]) => size > this.disk.size(origin))) return;
    if (this.#world.nowMs() < this.#receivingUntilMs) {
      this.#next = { from, vector };
      return;
    }
    const own = this.disk.vector();
    this.#world.send(this, from, (peer) => peer.#serve(this.name, own));
  }

  #serve(to: string, vector: Vector): void {
    const logs = Array.from(this.disk.vector(), ([origin]) => {
      const seq = vector.get(origin) ?? 0;
      return { origin, seq, entries: this.disk.from(origin, seq, pullSize) };
    });
    this.#world.send(this, to, (peer) => peer.#receive(logs));
  }

  #receive(sent: readonly { origin: string; seq: number; entries: readonly SimEntry[] }[]): void {
    const logs = sent.filter(({ origin }) => !this.lagging.has(origin));
    const nowMs = this.#world.nowMs();
    if (nowMs < this.#receivingUntilMs) return;
    const forMs = this.#random.float() * this.receiveMs;
    this.#receivingUntilMs = nowMs + forMs;
    const life = this.#lives;
    this.#world.schedule(forMs, () => {
      if (life !== this.#lives || this.isDiskFull) return;
      for (const { origin, seq, entries } of logs) if (origin !== this.origin) this.disk.append(origin, seq, entries);
      for (const { entries } of logs) this.#writer?.observe(entries, this.now().wallMs);
      this.loop.run(() => this.#grew([]));
      const next = this.#next;
      this.#next = undefined;
      if (next !== undefined) this.#pull(next.from, next.vector);
    });
  }

  #carryOut(effect: QueueEffect): void {
    if (effect.type === 'write') {
      this.#world.wrote(this, effect.records);
      const copies = effect.deadLetters.map(({ group, origin, seq }): SimEntry => {
        const [source] = this.disk.from(origin, seq, 1);
        const id = source?.kind === 'message' ? source.id : -1;
        const topic = `${group}.dead`;
        return { kind: 'message', id, topic, hlc: this.#nextHlc(), key: undefined, priority: 1, deliverAtMs: 0 };
      });
      const records = effect.records.map(entryOf);
      this.#write([...copies, ...records], effect.writeId);
    } else if (effect.type === 'append') {
      this.#world.appending(effect);
      this.#write(effect, effect.writeId);
    } else if (effect.type === 'ask') {
      for (const voter of effect.voters) {
        this.#world.send(this, voter, (node) =>
          node.step({ type: 'vote-request', from: this.name, request: effect.request }),
        );
      }
    } else if (effect.type === 'respond') {
      this.#world.send(this, effect.to, (node) =>
        node.step({ type: 'vote-response', from: this.name, response: effect.response }),
      );
    } else this.#world.respond(this, effect);
  }

  /** Writes happen in order, several at once. */
  #write(content: readonly SimEntry[] | DraftWrite, writeId: number | undefined): void {
    this.#unwritten.push({ content, writeId });
    if (this.#unwritten.length > 1) return;
    const life = this.#lives;
    this.#world.schedule(0.3 + this.#random.float() * this.writeMs, () => {
      if (life !== this.#lives) return;
      const writes = this.#unwritten;
      this.#unwritten = [];
      const written: { writeId: number; size: number }[] = [];
      const failed: number[] = [];
      for (const { content, writeId } of writes) {
        const isStored = !this.isDiskFull && this.#store(content);
        if (writeId === undefined) continue;
        if (isStored) written.push({ writeId, size: this.disk.size(this.origin) });
        else failed.push(writeId);
      }
      const hasGrown = !this.isDiskFull;
      this.loop.run(() => {
        if (hasGrown) this.#grew(written);
        for (const writeId of failed) this.step({ type: 'write-failed', writeId });
      });
    });
  }

  /** Appends to this node's own log. Returns false if the clock values would be outside their window. */
  #store(content: readonly SimEntry[] | DraftWrite): boolean {
    const seq = this.disk.size(this.origin);
    const entries = 'drafts' in content ? this.#writer?.place(content, seq, this.now().wallMs) : content;
    if (entries === undefined) return false;
    this.disk.append(this.origin, seq, entries);
    entries.forEach((entry, i) => {
      if (entry.kind === 'message') this.#world.published(entry, this.origin, seq + i);
      else if (entry.kind === 'entry') this.#world.appended(this, entry);
    });
    return true;
  }

  /** Passes everything that is new on the disk to the queues. */
  #grew(written: readonly { readonly writeId: number; readonly size: number }[]): void {
    const before = new Map(this.#applied);
    const grown = [...this.disk.vector()].filter(([origin, size]) => size > (before.get(origin) ?? 0));
    const topics = new Set<string>();
    for (const [origin, size] of grown) {
      for (const entry of this.disk.from(origin, before.get(origin) ?? 0, size)) {
        if (entry.kind === 'message') topics.add(entry.topic);
      }
      this.#applied.set(origin, size);
    }
    const sizes = grown.map(([origin, size]) => ({ origin, size }));
    const [records, plans] = [this.disk.records(before), this.disk.plans(before)];
    this.step({ type: 'flushed', sizes, records, plans, topics: [...topics], written });
    this.#tellSoon();
  }

  #gossip(): void {
    this.#tell();
    const nowMs = this.#world.nowMs();
    const isAvailable = (name: string): boolean => {
      const heardMs = this.#heardMs.get(name) ?? Number.NEGATIVE_INFINITY;
      return !this.#world.isLeaving(name) && (name === this.name || nowMs - heardMs < silenceMs);
    };
    const available = this.#world.names().filter(isAvailable);
    this.step({ type: 'nodes', available });
  }

  /** After a moment, because more entries may follow. */
  #tellSoon(): void {
    if (this.#isTelling) return;
    this.#isTelling = true;
    const life = this.#lives;
    this.#world.schedule(tellMs, () => {
      if (life !== this.#lives) return;
      this.#isTelling = false;
      this.loop.run(() => this.#tell());
    });
  }

  #tell(): void {
    const vector = this.disk.vector();
    for (const name of this.#world.names()) {
      if (name === this.name) continue;
      const slots = this.queues?.recognizedSlots(this.#world.originOf(name)) ?? 0n;
      this.#world.send(this, name, (peer) => peer.hear(this.name, vector, slots));
    }
  }

  #repeat(life: number, everyMs: number, run: () => void): void {
    this.#world.schedule(everyMs * (0.5 + this.#random.float()), () => {
      if (life !== this.#lives) return;
      this.loop.run(run);
      this.#repeat(life, everyMs, run);
    });
  }

  #scheduleWake(queues: Queues): void {
    const { monotonicMs } = this.now();
    const atMs = this.#world.nowMs() + Math.max(0.1, (queues.wakeAtMs - monotonicMs) / this.#clockRate);
    if (!(atMs < this.#wakeAtMs)) return;
    this.#wakeAtMs = atMs;
    const life = this.#lives;
    this.#world.schedule(atMs - this.#world.nowMs(), () => {
      if (life !== this.#lives || atMs !== this.#wakeAtMs) return;
      this.#wakeAtMs = Number.POSITIVE_INFINITY;
      this.loop.run(() => this.step({ type: 'wake' }));
    });
  }

  #nextHlc(): bigint {
    const now = BigInt(this.now().wallMs) << 16n;
    this.#lastHlc = now > this.#lastHlc ? now : this.#lastHlc + 1n;
    return this.#lastHlc;
  }

  #newOrigin(): string {
    return this.#random.bytes(8).toHex();
  }
}
