/**
 * Real relays and BFFs on simulated time, with a network that delays requests, loses them or their responses, and can
 * be split.
 */
import { setImmediate as settle } from 'node:timers/promises';
import { Presence } from '@grapevine/bff-core/presence/presence.ts';
import type { Relays } from '@grapevine/bff-core/presence/relays.ts';
import { Relay } from '@grapevine/cluster-node/relay/relay.ts';
import { type PresenceConfig, presenceSchema } from '@grapevine/shared/config/presence-schema.ts';
import { type RelayEvent, type RelayUpdate, renewMs } from '@grapevine/shared/contracts/cluster/relay.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { type Clock, ManualClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { Registry } from '@prometheus-io/client';

const stepMs = 50;

interface SimulatedNode {
  /** Undefined while the node is down. */
  relay: Relay | undefined;
  side: number;
}

export interface SimulatedBff {
  readonly presence: Presence;
  /** It reaches the nodes with the same number. */
  side: number;
  /** The node that it follows. */
  node?: string;
}

export class SimulatedPresence {
  readonly random: SeededRandom;
  readonly nodes = new Map<string, SimulatedNode>();
  /** The share of updates that are late, or whose response is lost. */
  faultRate = 0;
  updates = 0;
  timers = 0;
  readonly #time = new ManualClock();
  readonly #clock: Clock = {
    wallMs: () => this.#time.wallMs(),
    monotonicMs: () => this.#time.monotonicMs(),
    setTimer: (callback, ms) => {
      this.timers++;
      return this.#time.setTimer(callback, ms);
    },
  };

  constructor(seed: number, nodes: number) {
    this.random = new SeededRandom(seed);
    for (let i = 1; i <= nodes; i++) this.startNode(`node-${i}`);
  }

  startNode(name: string): void {
    this.stopNode(name);
    this.nodes.getOrInsert(name, { relay: undefined, side: 0 }).relay = new Relay(this.#clock);
  }

  stopNode(name: string): void {
    const node = this.nodes.get(name);
    node?.relay?.close();
    if (node !== undefined) node.relay = undefined;
  }

  startBff(config: Partial<PresenceConfig> = {}): SimulatedBff {
    const relays: Relays = {
      choose: async () => [...this.nodes.keys()].filter((node) => this.#reach(bff, node)).slice(0, 3),
      send: (node, update) => this.#send(bff, node, update),
      follow: (node, source, take, signal) => this.#follow(bff, node, source, take, signal),
    };
    // Rates are counted in real time.
    const limits = presenceSchema.parse({ maxPerSecond: 1_000_000, ...config });
    const parts = { relays, clock: this.#clock, random: this.random, registry: new Registry(), config: limits };
    const bff: SimulatedBff = { presence: new Presence(parts), side: 0 };
    return bff;
  }

  async run(ms: number): Promise<void> {
    for (let passedMs = 0; passedMs < ms; passedMs += stepMs) {
      await settle();
      this.#time.advance(stepMs);
    }
    await settle();
  }

  /** Lets time pass until `promise` is settled. */
  async until<Result>(promise: Promise<Result>): Promise<Result> {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => {
      isSettled = true;
    });
    while (!isSettled) await this.run(stepMs);
    return promise;
  }

  #reach({ side }: SimulatedBff, name: string): Relay | undefined {
    const node = this.nodes.get(name);
    return node?.side === side ? node.relay : undefined;
  }

  #send(bff: SimulatedBff, node: string, update: RelayUpdate): Promise<boolean> {
    this.updates++;
    const isFaulty = this.random.float() < this.faultRate;
    return new Promise((resolve, reject) => {
      const deliver = (): void => {
        const hasCopy = this.#reach(bff, node)?.update(structuredClone(update));
        if (hasCopy !== undefined && !isFaulty) resolve(hasCopy);
      };
      this.#time.setTimer(deliver, this.random.below(isFaulty ? 3 * renewMs : 2 * stepMs));
      this.#time.setTimer(() => reject(new GrapevineError('UPSTREAM_TIMEOUT', 'No response.')), renewMs);
    });
  }

  async #follow(
    bff: SimulatedBff,
    node: string,
    source: string,
    take: (event: RelayEvent) => void,
    signal: AbortSignal,
  ) {
    bff.node = node;
    const { promise: ended, resolve: end } = Promise.withResolvers<void>();
    const relay = this.#reach(bff, node);
    if (relay === undefined) return;
    const send = (event: RelayEvent): void => (this.#reach(bff, node) === undefined ? end() : take(event));
    const stop = relay.follow(source, { isFull: () => false, send, end });
    signal.addEventListener('abort', () => end());
    await ended;
    stop();
  }
}
