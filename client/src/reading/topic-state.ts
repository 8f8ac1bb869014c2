import type { GrapevineError } from '../client-error.ts';
import type { Message } from '../message.ts';
import { untilClosed } from '../transport/cut-offs.ts';
import { pause, pauseMs } from '../transport/retry.ts';
import { endedBy } from '../transport/when-aborted.ts';
import type { MessageCopies } from './expirations.ts';
import { keepTrying } from './keep-trying.ts';
import { merged } from './merged.ts';
import type { Page, PageOptions } from './pages.ts';
import type { Erasure, LiveMessage, SubscribeOptions } from './subscriptions.ts';

/** Erased keys that are read one by one. After more of them, the whole state is read, which takes fewer requests. */
const maxKeyReads = 10;
/**
 * A read of the whole state is delayed by this many milliseconds per key. At 100 keys per page, that is at most five
 * requests per second.
 */
const pausePerKeyMs = 2;

/** A state as plain data, for example to pass it from a server to a page. */
export interface StateSnapshot<Body = unknown> {
  readonly messages: readonly Message<Body>[];
  /** The snapshot includes every change that this token covers. */
  readonly consistencyToken: string;
}

export interface StateOptions<Body = unknown> {
  /** Continues from the `snapshot()` of an earlier state, instead of reading the topic. */
  readonly snapshot?: StateSnapshot<Body> | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** The calls of a client for one topic. */
export interface StateSource<Body> {
  readonly page: (options: PageOptions) => Promise<Page<Body>>;
  readonly messages: (options: SubscribeOptions) => AsyncIterator<LiveMessage<Body>, void>;
  readonly erasures: (options: SubscribeOptions) => AsyncIterator<Erasure, void>;
  readonly expirations: (copies: MessageCopies, options: SubscribeOptions) => AsyncIterator<readonly string[], void>;
  /** Aborted when the client is closed. */
  readonly closing: AbortSignal;
}

/** The state of a topic: the newest message of each key, without deleted keys. */
export class TopicState<Body = unknown> {
  readonly #source: StateSource<Body>;
  readonly #messages: Map<string, Message<Body>>;
  /** The token of the last read of the whole state. */
  #readAt: string;
  /** Where the subscriptions to messages and to erasures continue. */
  #since: string;
  #erasedSince: string;
  /** Whether only a read of the whole state can tell what has changed. */
  #mustReadAll = false;

  constructor(source: StateSource<Body>, { messages, consistencyToken }: StateSnapshot<Body>) {
    this.#source = source;
    // A snapshot may have been passed as JSON. Without dates, no key would expire.
    this.#messages = byKey(messages.map((message) => ({ ...message, createdAt: new Date(message.createdAt) })));
    this.#readAt = this.#since = this.#erasedSince = consistencyToken;
  }

  /** By key. The loop over `changes` keeps it up to date. */
  get messages(): ReadonlyMap<string, Message<Body>> {
    return this.#messages;
  }

  /**
   * The state as plain data, for the option `snapshot` of `state`, or `initial` of `useTopicState`.
   *
   * @example
   * const stock = await grapevine.state<number>('stock');
   * const copy = await grapevine.state('stock', { snapshot: stock.snapshot() });
   */
  snapshot(): StateSnapshot<Body> {
    return { messages: [...this.#messages.values()], consistencyToken: this.#readAt };
  }

  /**
   * The changes since the state was read, or since the last call ended. Each change is already in `messages`. A message
   * with `endsKey` has removed its key. Reconnects by itself, and ends with the loop or with `signal`.
   *
   * If the newest message of a key is erased, the previous message is yielded again. If no message of a key is left,
   * after an erasure or by retention, its last message is yielded with `endsKey` and an empty body.
   *
   * @example
   * const stock = await grapevine.state<number>('stock');
   * for await (const { key, body, endsKey } of stock.changes()) show(endsKey ? `${key} is gone` : `${key}: ${body}`);
   */
  async *changes({ signal }: { readonly signal?: AbortSignal } = {}): AsyncGenerator<LiveMessage<Body>, void> {
    const ended = untilClosed(this.#source.closing, signal);
    try {
      for (let attempt = 0; !ended.signal.aborted;) {
        try {
          if (this.#mustReadAll) yield* this.#readAgain(ended.signal);
          for await (const change of this.#follow(endedBy(ended.signal))) {
            attempt = 0;
            yield change;
          }
        } catch (error) {
          if ((error as Partial<GrapevineError> | undefined)?.code !== 'HISTORY_EXPIRED') throw error;
          this.#mustReadAll = true;
          await pause(pauseMs(attempt++, error), ended.signal);
        }
      }
    } catch (error) {
      if (!ended.signal.aborted) throw error;
    } finally {
      ended.abort();
    }
  }

  /**
   * Yields changes until `run` is aborted. This method aborts `run` itself some time after the state has become stale.
   */
  async *#follow(run: AbortController): AsyncGenerator<LiveMessage<Body>, void> {
    const { signal } = run;
    const { messages, erasures, expirations } = this.#source;
    const options = { signal, failIfExpired: true };
    /** An erasure can overtake its message. */
    const erased = new Set<string>();
    const events = merged<LiveMessage<Body> | Erasure | readonly string[]>([
      messages({ ...options, since: this.#since, newestPerKey: true }),
      erasures({ ...options, since: this.#erasedSince }),
      expirations(() => this.#messages.values(), { signal, since: this.#since }),
    ]);
    try {
      for await (const event of events) {
        if (!('id' in event)) {
          const expired = new Set(event);
          for (const one of this.#messages.values()) if (expired.has(one.id)) yield this.#apply(endOf(one));
        } else if ('topic' in event) {
          this.#since = event.consistencyToken;
          if (!erased.has(event.id)) yield this.#apply(event);
        } else {
          const change = await this.#afterErasure(event.id, erased.add(event.id).size <= maxKeyReads, run);
          this.#erasedSince = event.consistencyToken;
          if (change) yield this.#apply(change);
        }
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      run.abort();
    }
  }

  /** Returns the message that replaces an erased message, if the state contains the erased message. */
  async #afterErasure(id: string, mayRead: boolean, run: AbortController): Promise<Message<Body> | undefined> {
    const { signal } = run;
    const last = [...this.#messages.values()].find((message) => message.id === id);
    if (last !== undefined && mayRead) {
      const selection = { last: 1, newestPerKey: true, filter: { key: last.key }, signal };
      return (await keepTrying(() => this.#source.page(selection), signal)).messages[0] ?? endOf(last);
    }
    // An erasure names no key. If the erased message is unknown, it may have deleted a key, or have replaced a message
    // that the subscription therefore skipped. Only a read of the whole state can tell.
    if (!this.#mustReadAll) {
      const waitMs = pauseMs(1, undefined) + this.#messages.size * pausePerKeyMs;
      pause(waitMs, signal).then(
        () => run.abort(),
        () => undefined,
      );
    }
    this.#mustReadAll = true;
    return last && endOf(last);
  }

  /**
   * Yields the differences. The tokens move after the last difference, so that a loop which ends early loses nothing.
   */
  async *#readAgain(signal: AbortSignal): AsyncGenerator<LiveMessage<Body>, void> {
    const { messages, consistencyToken } = await keepTrying(() => readState(this.#source.page, signal), signal);
    const stored = byKey(messages);
    for (const [key, last] of this.#messages) if (!stored.has(key)) yield this.#apply(endOf(last));
    for (const [key, message] of stored) if (this.#messages.get(key)?.id !== message.id) yield this.#apply(message);
    this.#readAt = this.#since = this.#erasedSince = consistencyToken;
    this.#mustReadAll = false;
  }

  #apply(message: Message<Body>): LiveMessage<Body> {
    applyTo(this.#messages, message);
    return { ...message, consistencyToken: this.#since };
  }
}

/** Reads all pages of a state. A key that changes meanwhile can be listed twice. */
export async function readState<Body>(
  readPage: (options: PageOptions) => Promise<Page<Body>>,
  signal: AbortSignal | undefined,
): Promise<StateSnapshot<Body>> {
  const selection = { first: 100, newestPerKey: true, signal };
  let page = await readPage(selection);
  // Uses the token of the first page, because a change during the later pages can delete a key of an earlier page.
  const { consistencyToken } = page;
  const messages = [...page.messages];
  while (page.hasNextPage && page.endCursor !== undefined) {
    page = await readPage({ ...selection, after: page.endCursor });
    messages.push(...page.messages);
  }
  return { messages, consistencyToken };
}

function byKey<Body>(messages: readonly Message<Body>[]): Map<string, Message<Body>> {
  const state = new Map<string, Message<Body>>();
  for (const message of messages) applyTo(state, message);
  return state;
}

/** Replaces the message with the same key. */
function applyTo<Body>(messages: Map<string, Message<Body>>, message: Message<Body>): void {
  if (message.key === undefined) return;
  // The newest change comes last.
  messages.delete(message.key);
  if (!message.endsKey) messages.set(message.key, message);
}

function endOf<Body>({ bytes: _bytes, error: _error, sealed: _sealed, ...last }: Message<Body>): Message<Body> {
  return { ...last, body: '' as Body, endsKey: true };
}
