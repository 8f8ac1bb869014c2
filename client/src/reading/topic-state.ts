import type { Message } from '../message.ts';
import type { Page, PageOptions } from './pages.ts';
import type { LiveMessage, Subscriptions } from './subscriptions.ts';

/** Messages by key, and a place before which there is nothing that they lack. */
type Snapshot<Body> = readonly [messages: Map<string, Message<Body>>, since: string];
type ReadSnapshot<Body> = (signal: AbortSignal) => Promise<Snapshot<Body>>;

/** The state of a topic: the newest message of each key, without keys that ended. */
export class TopicState<Body = unknown> {
  readonly #topic: string;
  readonly #subscriptions: Subscriptions;
  readonly #messages: Map<string, Message<Body>>;
  readonly #read: ReadSnapshot<Body>;
  #since: string;

  constructor(
    topic: string,
    subscriptions: Subscriptions,
    [messages, since]: Snapshot<Body>,
    read: ReadSnapshot<Body>,
  ) {
    this.#topic = topic;
    this.#subscriptions = subscriptions;
    this.#messages = messages;
    this.#read = read;
    this.#since = since;
  }

  /** By key. The loop over `changes` keeps it up to date. */
  get messages(): ReadonlyMap<string, Message<Body>> {
    return this.#messages;
  }

  /**
   * The changes since the state was read, or since the last call ended. Each is already in `messages`. A message with `endsKey` has removed its
   * key. Reconnects by itself, and ends with the loop or with `signal`.
   * If changes have expired meanwhile, it reads the state again and yields the differences. A key that is gone then
   * comes as its last message, with `endsKey` and an empty body.
   */
  async *changes({ signal }: { readonly signal?: AbortSignal } = {}): AsyncGenerator<LiveMessage<Body>, void> {
    const options = { since: this.#since, signal, newestPerKey: true, failIfExpired: true };
    const recover = (ended: AbortSignal) => this.#differences(ended);
    for await (const message of this.#subscriptions.messages<Body>(this.#topic, options, recover)) {
      this.#since = message.consistencyToken;
      applyTo(this.#messages, message);
      yield message;
    }
  }

  async #differences(signal: AbortSignal): Promise<[LiveMessage<Body>[], string]> {
    const [messages, since] = await this.#read(signal);
    const changes: Message<Body>[] = [];
    for (const [key, { bytes: _bytes, error: _error, ...last }] of this.#messages) {
      if (!messages.has(key)) changes.push({ ...last, body: '' as Body, endsKey: true });
    }
    for (const [key, message] of messages) if (this.#messages.get(key)?.id !== message.id) changes.push(message);
    // Only the last one has the new place, so that a loop which ends before it loses nothing.
    return [changes.map((one, i) => ({ ...one, consistencyToken: changes[i + 1] ? this.#since : since })), since];
  }
}

/** Reads all pages of a state. */
export async function readState<Body>(
  readPage: (options: PageOptions) => Promise<Page<Body>>,
  signal: AbortSignal | undefined,
): Promise<Snapshot<Body>> {
  const selection = { first: 100, newestPerKey: true, ...(signal && { signal }) };
  const messages = new Map<string, Message<Body>>();
  let page = await readPage(selection);
  // What changes while the other pages are read can end keys of earlier ones.
  const since = page.consistencyToken;
  for (;;) {
    for (const message of page.messages) applyTo(messages, message);
    if (!page.hasNextPage || page.endCursor === undefined) return [messages, since];
    page = await readPage({ ...selection, after: page.endCursor });
  }
}

/** Replaces the message with the same key. */
function applyTo<Body>(messages: Map<string, Message<Body>>, message: Message<Body>): void {
  if (message.key === undefined) return;
  // The newest change comes last.
  messages.delete(message.key);
  if (!message.endsKey) messages.set(message.key, message);
}
