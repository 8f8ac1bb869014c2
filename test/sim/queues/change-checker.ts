import type { LogPosition } from '@grapevine/cluster-node/log/log-position.ts';
import type { Delivery } from '@grapevine/cluster-node/queues/core/events.ts';
import { slotOf } from '@grapevine/cluster-node/queues/core/ownership/slots.ts';
import type { GroupRules, QueueRecord } from '@grapevine/cluster-node/queues/core/records/records.ts';
import { BrokenPromise, nameOf } from './queue-checker.ts';
import type { QueueNode } from './queue-node.ts';

/** Tells definitions apart: the operator gives each its own limit, and each removal has its own rules. */
type Definition = number | GroupRules;

/** Checks one group that an operator changes. Its messages can be delivered again after they were settled. */
export class ChangeChecker {
  readonly #group: string;
  readonly #nowMs: () => number;
  /** The epoch of each node's last claim. */
  readonly #epochs = new Map<QueueNode, number>();
  /** The epoch in which each definition was made. */
  readonly #madeIn = new Map<Definition, number>();
  /** The definition that the owner had when it made each one. */
  readonly #replaced = new Map<Definition, Definition>();
  /** The last epoch in which an owner served workers under each definition. */
  readonly #servedIn = new Map<Definition, number>();
  #lastServedEpoch = 0;
  /** The highest epoch in which a replay or a new start of the group was requested. */
  #replayEpoch = 0;
  /**
   * Messages that were called settled and not delivered since, with the last epoch whose owner began with them as
   * settled.
   */
  readonly #settled = new Map<string, { readonly position: LogPosition; epoch: number }>();
  /** When the extended leases end. */
  readonly #extended = new Map<string, number>();

  constructor(group: string, nowMs: () => number) {
    this.#group = group;
    this.#nowMs = nowMs;
  }

  wrote(node: QueueNode, record: QueueRecord): void {
    if (record.kind === 'claim' && record.claim.slot === slotOf(this.#group))
      this.#epochs.set(node, record.claim.epoch);
    if (record.kind === 'define' && record.group === this.#group) {
      const definition = definitionOf(record.rules);
      const before = node.queues?.state(this.#group)?.rules;
      this.#madeIn.getOrInsert(definition, record.token.epoch);
      if (before !== undefined) this.#replaced.getOrInsert(definition, definitionOf(before));
    }
  }

  /** A node gets a request that may make settled messages unsettled. */
  askedToRepeat(node: QueueNode): void {
    this.#replayEpoch = Math.max(this.#replayEpoch, this.#epochs.get(node) ?? 0);
  }

  /** A node responds to a worker that wants messages. */
  served(node: QueueNode, deliveries: readonly Delivery[]): void {
    const state = node.queues?.state(this.#group);
    if (state === undefined || node.queues?.mayDeliver(this.#group, node.now().monotonicMs) !== true) return;
    const epoch = this.#epochs.get(node) ?? 0;
    const where = `${node.name} served ${this.#group} in epoch ${epoch} at ${this.#nowMs().toFixed(0)}`;
    const definition = definitionOf(state.rules);
    const madeIn = this.#madeIn.get(definition) ?? 0;
    for (const [other, servedIn] of this.#servedIn) {
      // An owner serves by its own change before that is confirmed, so its successor may return to the definition
      // that the change has replaced, even if no worker was served by that one.
      const isReturn = this.#replaced.get(other) === definition && this.#madeIn.get(other) === servedIn;
      if (other === definition || servedIn <= madeIn || isReturn) continue;
      throw new BrokenPromise(
        'Q8',
        `${where} by a definition from epoch ${madeIn}, which epoch ${servedIn} did not have`,
      );
    }
    this.#servedIn.set(definition, epoch);
    if (epoch > this.#lastServedEpoch) {
      this.#lastServedEpoch = epoch;
      for (const known of this.#settled.values()) if (state.isSettled(known.position)) known.epoch = epoch;
    }
    for (const delivery of deliveries) this.#delivered(nameOf(delivery), where);
  }

  extended(position: LogPosition, leaseMs: number): void {
    // The clock of the node may be slower or faster than the worker's.
    if (leaseMs > 0) this.#extended.set(nameOf(position), this.#nowMs() + leaseMs * 0.97);
  }

  stopped(position: LogPosition): void {
    this.#extended.delete(nameOf(position));
  }

  settled(position: LogPosition): void {
    this.#settled.set(nameOf(position), { position, epoch: 0 });
  }

  #delivered(name: string, where: string): void {
    const settledIn = this.#settled.get(name)?.epoch ?? 0;
    if (settledIn > this.#replayEpoch) {
      throw new BrokenPromise('Q8', `${where} with ${name}, which was settled when epoch ${settledIn} began`);
    }
    this.#settled.delete(name);
    const wasRemoved = [...this.#madeIn.keys()].some((definition) => typeof definition !== 'number');
    if (!wasRemoved && (this.#extended.get(name) ?? 0) > this.#nowMs()) {
      throw new BrokenPromise('Q9', `${where} with ${name}`);
    }
  }
}

function definitionOf(rules: GroupRules): Definition {
  return rules.topics.length === 0 ? rules : rules.maxInFlight;
}
