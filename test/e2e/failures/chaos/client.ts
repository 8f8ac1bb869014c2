import { setTimeout as delay } from 'node:timers/promises';
import type { PublishResult } from '@grapevine/shared/contracts/messages/publish.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import type { NodeApi } from '../../node-api.ts';

/** Number of nodes that must have a message before it counts as acknowledged. */
const acks = 2;
/** Timeouts in milliseconds: of a node that waits for other nodes, and of a client, since a node may hang. */
const acksTimeoutMs = 1_000;
const responseTimeoutMs = 2_500;
/** Delays between two messages and before a retry, in milliseconds. */
const pauseMs = 10;

/** A message that the cluster has acknowledged. */
export interface Acknowledged extends PublishResult {
  readonly body: string;
}

/** Publishes numbered messages at random nodes, and retries each one until it is acknowledged. */
export class ChaosClient {
  readonly acknowledged: Acknowledged[] = [];
  /** Attempts without an acknowledgement. */
  failures = 0;
  readonly #name: string;
  readonly #topic: string;
  readonly #nodes: readonly NodeApi[];
  readonly #random: Random;

  constructor(name: string, topic: string, nodes: readonly NodeApi[], random: Random) {
    this.#name = name;
    this.#topic = topic;
    this.#nodes = nodes;
    this.#random = random;
  }

  async run(signal: AbortSignal): Promise<void> {
    for (let number = 0; !signal.aborted; number++) {
      const body = `${this.#name} ${number}`;
      const result = await this.#publish(body, signal);
      if (result !== undefined) this.acknowledged.push({ ...result, body });
      await delay(pauseMs);
    }
  }

  /** Undefined when the run ended first: then the message may be stored or not. */
  async #publish(body: string, signal: AbortSignal): Promise<PublishResult | undefined> {
    const messages = [{ topic: this.#topic, body, idempotencyKey: body }];
    while (!signal.aborted) {
      const node = this.#nodes[this.#random.below(this.#nodes.length)];
      try {
        const outcome = await node?.publish({ messages, acks, timeoutMs: acksTimeoutMs }, responseTimeoutMs);
        if (outcome?.acknowledged === true) return outcome.results[0];
      } catch {
        // The node was killed, stopped, starting or cut off. The next attempt mostly goes to another node.
      }
      this.failures++;
      await delay(pauseMs);
    }
    return undefined;
  }
}
