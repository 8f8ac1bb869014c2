import { z } from 'zod';
import { connect, type Grapevine } from '../../../bin/package/client-for-node.ts';
import { pageSize } from '../pages/history.ts';
import { compressed } from '../pages/requests.ts';

/** How a user reads and publishes. */
export interface ChatClient {
  /** Returns the number of messages on the newest page, or on the one before a cursor. */
  read(room: string, before?: string): Promise<number>;
  publish(room: string, body: string, acks?: number): Promise<unknown>;
}

/** The client library, which sends a consistency token for all that it has written, read and received. */
export class LibraryClient implements ChatClient, Disposable {
  readonly #library: Grapevine;

  constructor(url: string, token: string) {
    this.#library = connect({ url, token });
  }

  /** Resolves once the subscription has started. Calls `onMessage` for each message until the client is disposed of. */
  async subscribe(room: string, onMessage: () => void): Promise<void> {
    const subscription = this.#library.subscribe(room);
    const receive = async (): Promise<void> => {
      for await (const _ of subscription) onMessage();
    };
    void receive();
    await subscription.ready;
  }

  async read(room: string, before?: string): Promise<number> {
    return (await this.#library.messages(room, { last: pageSize, before })).messages.length;
  }

  publish(room: string, body: string, acks?: number): Promise<unknown> {
    return this.#library.publish(room, body, { acks });
  }

  [Symbol.dispose](): void {
    void this.#library.close();
  }
}

const responseSchema = z.object({ token: z.string(), items: z.array(z.unknown()).default([]) });

/** REST as docs/messaging/rest.md describes it, with the consistency token of the last response. */
export class PhoneClient implements ChatClient {
  readonly #url: string;
  readonly #headers: Record<string, string>;

  constructor(url: string, token: string) {
    this.#url = `${url}/mobile/v1`;
    this.#headers = { authorization: `Bearer ${token}`, ...compressed };
  }

  async read(room: string, before = 'end'): Promise<number> {
    return (await this.#call(`/topics/~/messages?topic=${room}&before=${before}&limit=${pageSize}`)).length;
  }

  publish(room: string, body: string, acks?: number): Promise<unknown> {
    const items = [{ topic: room, body, idempotencyKey: crypto.randomUUID() }];
    return this.#call(acks === undefined ? '/outbox' : `/outbox?acks=${acks}`, { items });
  }

  async #call(path: string, body?: object): Promise<unknown[]> {
    const headers = body === undefined ? this.#headers : { ...this.#headers, 'content-type': 'application/json' };
    const sent = body && { method: 'POST', body: JSON.stringify(body) };
    const response = await fetch(this.#url + path, { headers, ...sent });
    if (!response.ok) throw new Error(`${path} returned ${response.status}: ${await response.text()}`);
    const { token, items } = responseSchema.parse(await response.json());
    this.#headers['grapevine-consistency'] = token;
    return items;
  }
}
