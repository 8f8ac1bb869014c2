import type { Message } from '../message.ts';
import type { LiveMessage, Subscriptions } from './subscriptions.ts';

/** The state of a topic: the newest message of each key, without keys that ended. */
export class TopicState<Body = unknown> {
  readonly #topic: string;
  readonly #subscriptions: Subscriptions;
  readonly #messages: Map<string, Message<Body>>;
  #since: string;

  /** `since`: a place before which there is nothing that `messages` lack. */
  constructor(topic: string, subscriptions: Subscriptions, messages: Map<string, Message<Body>>, since: string) {
    this.#topic = topic;
    this.#subscriptions = subscriptions;
    this.#messages = messages;
    this.#since = since;
  }

  /** By key. The loop over `changes` keeps it up to date. */
  get messages(): ReadonlyMap<string, Message<Body>> {
    return this.#messages;
  }

  /**
   * The changes since the state was read, or since the last call ended. Each is already in `messages`. A message with `endsKey` has removed its
   * key. Reconnects by itself, and ends with the loop or with `signal`.
   */
  async *changes({ signal }: { readonly signal?: AbortSignal } = {}): AsyncGenerator<LiveMessage<Body>, void> {
    const options = { since: this.#since, signal, newestPerKey: true };
    for await (const message of this.#subscriptions.messages<Body>(this.#topic, options)) {
      this.#since = message.consistencyToken;
      applyTo(this.#messages, message);
      yield message;
    }
  }
}

/** Replaces the message with the same key. */
export function applyTo<Body>(messages: Map<string, Message<Body>>, message: Message<Body>): void {
  if (message.key === undefined) return;
  // The newest change comes last.
  messages.delete(message.key);
  if (!message.endsKey) messages.set(message.key, message);
}
