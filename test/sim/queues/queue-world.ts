import type { QueueEffect } from '@grapevine/cluster-node/queues/core/events.ts';
import type { JobResult } from '@grapevine/cluster-node/queues/core/jobs/job-result.ts';
import type { SimMessage, WholeEntry } from '@grapevine/cluster-node/queues/core/queue-disk.fixture.ts';
import type { QueueRecord } from '@grapevine/cluster-node/queues/core/records/records.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { EventQueue } from '../event-queue.ts';
import { Network } from '../network.ts';
import type { ChangeChecker } from './change-checker.ts';
import type { DraftWrite } from './entry-writer.ts';
import { QueueChecker } from './queue-checker.ts';
import { type QueueEnvironment, QueueNode } from './queue-node.ts';
import { QueueWorkers } from './queue-workers.ts';
import { ResultChecker } from './result-checker.ts';

/** Real datagrams are encoded elsewhere; only their number matters here. */
const noBytes = new Uint8Array(0);

/** Simulated nodes with their queues, and the workers that use them. The seed determines everything that happens. */
export class QueueWorld implements QueueEnvironment {
  readonly settings = { receiveBufferBytes: Number.POSITIVE_INFINITY };
  readonly random: SeededRandom;
  readonly network: Network;
  readonly voters: readonly string[];
  readonly nodes: readonly QueueNode[];
  readonly checker: QueueChecker;
  /** By name, for the groups that an operator changes. `checker` checks the others. */
  readonly changeCheckers = new Map<string, ChangeChecker>();
  readonly results: ResultChecker;
  readonly workers: QueueWorkers;
  /** Called with each record that a node is about to write. */
  readonly onRecord = new Set<(node: QueueNode, record: QueueRecord) => void>();
  /** Called with the plan or the messages that an owner is about to append. */
  readonly onAppend = new Set<(write: DraftWrite) => void>();
  /** Called with each plan and keyed message that a node has appended to its own log. */
  readonly onEntry = new Set<(node: QueueNode, entry: WholeEntry) => void>();
  isCalm = false;
  readonly #events = new EventQueue();
  #nowMs = 0;

  /** `nodes` can be more than `voters`: the others deliver messages as well, but do not vote. */
  constructor(seed: number, nodes: number, voters: number) {
    this.random = new SeededRandom(seed);
    this.network = new Network(new SeededRandom(seed + 0x1_0000), (delayMs, run) => this.schedule(delayMs, run));
    this.voters = Array.from({ length: voters }, (_, i) => `node-${i + 1}`);
    this.nodes = Array.from({ length: nodes }, (_, index) => new QueueNode(index, this, this.random));
    this.checker = new QueueChecker(this.nodes, () => this.#nowMs);
    this.results = new ResultChecker(this.nodes);
    this.workers = new QueueWorkers(this, this.random);
  }

  nowMs(): number {
    return this.#nowMs;
  }

  schedule(delayMs: number, run: () => void): void {
    this.#events.add(this.#nowMs + delayMs, run);
  }

  names(): readonly string[] {
    return this.nodes.map(({ name }) => name);
  }

  originOf(name: string): string {
    return this.nodes.find((node) => node.name === name)?.origin ?? '';
  }

  isLeaving(name: string): boolean {
    return this.nodes.some((node) => node.name === name && node.isLeaving);
  }

  send(from: QueueNode, to: string, handle: (node: QueueNode) => void): void {
    const node = this.nodes.find(({ name }) => name === to);
    if (node === undefined) return;
    this.network.send(from.index, node.index, noBytes, () => {
      if (node.queues !== undefined) node.loop.run(() => handle(node));
    });
  }

  respond(node: QueueNode, effect: QueueEffect): void {
    this.workers.respond(node, effect);
  }

  wrote(node: QueueNode, records: readonly (QueueRecord | JobResult)[]): void {
    for (const record of records) {
      if (record.kind === 'result') this.results.wrote(node, record);
      else for (const listener of this.onRecord) listener(node, record);
    }
  }

  published(message: SimMessage, origin: string, seq: number): void {
    this.checker.published(message, { origin, seq });
    this.results.published(message, { origin, seq });
  }

  appending(write: DraftWrite): void {
    for (const listener of this.onAppend) listener(write);
  }

  appended(node: QueueNode, entry: WholeEntry): void {
    for (const listener of this.onEntry) listener(node, entry);
  }

  /** Runs everything that happens until a time. */
  runUntil(untilMs: number): void {
    for (let event = this.#events.next(untilMs); event !== undefined; event = this.#events.next(untilMs)) {
      this.#nowMs = event.atMs;
      event.run();
    }
    this.#nowMs = untilMs;
  }
}
