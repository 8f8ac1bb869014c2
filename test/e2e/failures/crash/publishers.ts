import { setTimeout as delay } from 'node:timers/promises';
import { type Accepted, ApiError, type Client } from '../../clients.ts';

/**
 * Interval between two messages of a client, in milliseconds: several while a node is down, but few enough to let it
 * start.
 */
const pauseMs = 16;

export interface PublishedMessage extends Accepted {
  readonly client: string;
  /** The number of this client's latest message. */
  readonly number: number;
}

export interface PublisherOptions {
  readonly name: string;
  readonly client: Pick<Client, 'publish'>;
  readonly topic: string;
  readonly acks: number;
  /** Whether each message has an idempotency key. */
  readonly keyed: boolean;
}

/** A client that publishes numbered messages one after another, and records which were accepted and which failed. */
export class Publisher {
  readonly name: string;
  readonly keyed: boolean;
  readonly accepted: PublishedMessage[] = [];
  readonly failures: ApiError[] = [];
  readonly #options: PublisherOptions;

  constructor(options: PublisherOptions) {
    this.#options = options;
    this.name = options.name;
    this.keyed = options.keyed;
  }

  /** Publishes until `signal` aborts. Throws when there is no response. */
  async run(signal: AbortSignal): Promise<void> {
    for (let number = 0; !signal.aborted; number++) {
      await this.#publish(number);
      await delay(pauseMs);
    }
  }

  async #publish(number: number): Promise<void> {
    const { name, client, topic, acks, keyed } = this.#options;
    const body = `${name} ${number}`;
    const idempotencyKey = keyed ? body : undefined;
    try {
      const accepted = await client.publish({ topic, body, acks, idempotencyKey });
      this.accepted.push({ ...accepted, client: name, number });
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      this.failures.push(error);
    }
  }
}
