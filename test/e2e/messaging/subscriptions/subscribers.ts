/** Subscribers with the clients that web applications use, set up as their guides recommend. */
import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import { createClient as createSseClient } from 'graphql-sse';
import { createClient as createWsClient } from 'graphql-ws';
import { WebSocket } from 'ws';
import { z } from 'zod';

const query = `subscription ($topic: String!, $since: String) {
  messageAdded(topic: $topic, since: $since) { message { id origin seq } consistencyToken }
}`;
const resultSchema = z.object({
  data: z.object({
    messageAdded: z.object({
      message: z.object({ id: z.string(), origin: z.string(), seq: z.int() }),
      consistencyToken: z.string(),
    }),
  }),
});

/** Milliseconds after a lost connection, so that the attempts stay below the gateway's rate limits. */
const retryMs = 500;

interface Access {
  readonly gateway: string;
  readonly tokens: { readonly web: string };
}

type Results = AsyncIterableIterator<unknown>;
type Subscribe = (variables: Record<string, unknown>) => Results;

/** One way to subscribe, over a separate connection. */
export interface Transport {
  readonly name: string;
  readonly subscribe: Subscribe;
  dispose(): void;
}

export function eventsOf({ gateway, tokens }: Access): Transport {
  const client = createSseClient({
    url: `${gateway}/web/graphql`,
    headers: { authorization: `Bearer ${tokens.web}` },
    retryAttempts: 0,
  });
  return {
    name: 'graphql-sse',
    subscribe: (variables) => client.iterate({ query, variables }),
    dispose: () => client.dispose(),
  };
}

export function webSocketOf({ gateway, tokens }: Access): Transport {
  // Like a browser, which cannot set headers: sends the token as a second subprotocol.
  class WithToken extends WebSocket {
    constructor(address: string, protocol: string) {
      super(address, [protocol, `bearer.${tokens.web}`]);
    }
  }
  const url = `${gateway.replace('http', 'ws')}/web/graphql`;
  const client = createWsClient({ url, webSocketImpl: WithToken, retryAttempts: 0 });
  return {
    name: 'graphql-ws',
    subscribe: (variables) => client.iterate({ query, variables }),
    // graphql-ws rejects this if a handshake is in progress and then fails, as it does while bff-web restarts.
    dispose: () => void Promise.resolve(client.dispose()).catch(() => undefined),
  };
}

/** Reads a topic until it is stopped, and records the messages and the number of reconnections. */
export class Subscriber {
  readonly name: string;
  readonly received: { readonly id: string; readonly origin: string; readonly seq: number }[] = [];
  resumed = 0;
  #transport: Transport;
  readonly #pauseMs: number;
  readonly #topic: string;
  readonly #running: Promise<void>;
  #since: string | undefined;
  #results: Results | undefined;
  #stopped = false;

  /** `pauseMs`: the time that it takes for each message. */
  constructor(transport: Transport, topic: string, { since, pauseMs = 0 }: { since?: string; pauseMs?: number } = {}) {
    this.#since = since;
    this.#pauseMs = pauseMs;
    this.name = transport.name;
    this.#transport = transport;
    this.#topic = topic;
    this.#running = this.#run();
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#results?.return?.();
    this.#transport.dispose();
    await this.#running;
  }

  /** Disconnects, and subscribes again from the last token. */
  async comeBack(): Promise<void> {
    await this.#results?.return?.();
  }

  /** Continues over another connection. Nothing that it receives afterwards comes from the old one. */
  async moveTo(transport: Transport): Promise<void> {
    const old = this.#transport;
    this.#transport = transport;
    await this.comeBack();
    old.dispose();
  }

  /** Throws unless exactly the messages `ids` arrived, each once, and in order per origin. */
  check(ids: ReadonlySet<string>): void {
    const received = this.received.map(({ id }) => id);
    assert.equal(new Set(received).size, received.length, `${this.name}: a message arrived twice`);
    assert.deepEqual(new Set(received).symmetricDifference(ids), new Set(), `${this.name}: another set than published`);
    const last = new Map<string, number>();
    for (const { origin, seq } of this.received) {
      assert.ok(seq > (last.get(origin) ?? -1), `${this.name}: ${origin} ${seq} came out of order`);
      last.set(origin, seq);
    }
  }

  async #run(): Promise<void> {
    while (!this.#stopped) {
      const transport = this.#transport;
      this.#results = transport.subscribe({ topic: this.#topic, since: this.#since });
      try {
        for await (const result of this.#results) {
          if (transport !== this.#transport) break;
          const { message, consistencyToken } = resultSchema.parse(result).data.messageAdded;
          this.received.push(message);
          this.#since = consistencyToken;
          if (this.#pauseMs > 0) await delay(this.#pauseMs);
        }
      } catch (error) {
        // A lost connection is expected; any other error is a defect.
        if (error instanceof z.ZodError) throw error;
        await delay(retryMs);
      }
      if (!this.#stopped) this.resumed++;
    }
  }
}
