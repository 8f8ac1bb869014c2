import { GrapevineError } from '../client-error.ts';
import { documents, failingIfExpired } from '../documents/documents.ts';
import { jsonText } from '../json-text.ts';
import { type Message, type MessageData, messageFrom } from '../message.ts';
import type { MessageFilter } from '../message-filter.ts';
import { opened } from '../sealing.ts';
import type { Api, Start } from '../transport/api.ts';
import { untilClosed } from '../transport/cut-offs.ts';
import type { RequestOptions } from '../transport/json-request.ts';
import { isBriefAttempt, isRetryable, pauseMs } from '../transport/retry.ts';
import type { Streams } from '../transport/streams.ts';
import { whenAborted } from '../transport/when-aborted.ts';
import { asSubscription } from './as-subscription.ts';
import { oneByOne } from './one-by-one.ts';
import { anyTopicOf, isSelected, type Topics } from './selection.ts';

export interface SubscribeOptions {
  /** Start after this position, for example the `consistencyToken` of a page. Default: the current position. */
  readonly since?: string | undefined;
  /** Ends the subscription and its loop, without an error. */
  readonly signal?: AbortSignal | undefined;
  /** Only messages that have all values of this filter. */
  readonly filter?: MessageFilter | undefined;
  /** Only messages that are the newest of their key, to follow the state of the topic. */
  readonly newestPerKey?: boolean | undefined;
  /** Throws `HISTORY_EXPIRED` instead of skipping what retention has removed. */
  readonly failIfExpired?: boolean | undefined;
}

/** The items of a subscription, for a `for await` loop. */
export interface Subscription<Item> extends AsyncGenerator<Item, void> {
  /**
   * Resolves when the subscription has begun, so that it includes what any client publishes from then on, or when it
   * was ended. Waits during an outage, and rejects with an error that a retry cannot solve.
   */
  readonly ready: Promise<void>;
}

/** A message of a subscription. Save `consistencyToken` and pass it as `since` to resume after a restart. */
export interface LiveMessage<Body = unknown> extends Message<Body> {
  readonly consistencyToken: string;
}

/**
 * A message was erased. Save `consistencyToken` and pass it as `since` to resume; some erasures can then be repeated.
 */
export interface Erasure {
  readonly id: string;
  readonly consistencyToken: string;
}

/** Every event says where a subscription continues after it. */
interface Resumable {
  readonly consistencyToken: string;
}

/** A kind of subscription, and how its events become the items of the loop. */
export interface Feed<Event extends Resumable, Item> {
  /** A GraphQL subscription with the variables `topics` and `since`, whose only field has the alias `event`. */
  readonly query: string;
  readonly itemOf: (event: Event) => Item;
}

export const messageFeed: Feed<Resumable & { readonly message: MessageData }, LiveMessage> = {
  query: documents.selectedMessageAdded,
  itemOf: ({ message, consistencyToken }) => ({ ...messageFrom(message), consistencyToken }),
};

export const erasureFeed: Feed<Erasure, Erasure> = {
  query: documents.selectedMessageErased,
  itemOf: (event) => event,
};

interface FeedVariables extends SubscribeOptions {
  readonly topics: readonly string[];
  readonly since: string;
}

/**
 * Calls `ask` until it returns the current position, and makes later publishes to `topics` wait for that position.
 * Throws errors that a retry cannot solve, and when `signal` is aborted.
 */
async function findStart(
  api: Api,
  topics: readonly string[],
  ask: (options: RequestOptions) => Promise<string>,
  signal: AbortSignal,
): Promise<string> {
  let position: Promise<string> | undefined;
  let requests = 0;
  const find = (): Promise<string> => {
    position ??= ask({ signal, isBrief: isBriefAttempt(requests++) }).catch((error: unknown) => {
      position = undefined;
      throw error;
    });
    return position;
  };
  const start: Start = {
    selects: ({ topic }) => isSelected(topic, topics),
    // A subscription that is refused or has ended must not make a publish fail.
    find: () =>
      find().catch((error: unknown) => {
        if (isRetryable(error)) throw error;
      }),
  };
  api.starting.add(start);
  try {
    for (let attempt = 0; ; attempt++) {
      try {
        return await find();
      } catch (error) {
        if (!isRetryable(error)) throw error;
        await api.pause(pauseMs(attempt, error), signal);
      }
    }
  } finally {
    api.starting.delete(start);
  }
}

/**
 * The subscriptions of a client. Each continues after its last event when its stream has ended, so it loses and repeats
 * nothing.
 */
export class Subscriptions {
  readonly #api: Api;
  readonly #streams: Streams;
  readonly #open = new Set<AbortController>();
  #closing = new AbortController();

  constructor(api: Api, streams: Streams) {
    this.#api = api;
    this.#streams = streams;
  }

  /** The items of a feed from its start on, across lost connections. Throws only errors that a retry cannot solve. */
  follow<Event extends Resumable, Item>(
    feed: Feed<Event, Item>,
    selected: Topics,
    { since, signal, ...options }: SubscribeOptions,
  ): Subscription<Item> {
    void this.#streams.requireSocket();
    // Copies, because the application can change its objects before the first attempt, or between two.
    const topics = [selected].flat();
    options.filter &&= JSON.parse(jsonText(options.filter));
    const ended = untilClosed(this.#closing.signal, signal);
    this.#open.add(ended);
    whenAborted(ended.signal, () => {
      this.#open.delete(ended);
      // If other subscriptions are open, they show whether the connection works.
      if (this.#open.size > 0) this.#api.connection.works(ended.signal);
      else this.#api.connection.remove(ended.signal);
    });
    const position = Promise.resolve(
      since ?? findStart(this.#api, topics, (request) => this.#present(anyTopicOf(topics), request), ended.signal),
    );
    const ready = position.then(
      () => undefined,
      (error: unknown) => {
        if (!ended.signal.aborted) throw error;
      },
    );
    // The loop throws the same error, so applications need not wait for this.
    ready.catch(() => undefined);
    const items = oneByOne(this.#read(feed, { ...options, topics }, position, ended), ended.signal);
    return asSubscription(items, ready, ended);
  }

  /** Ends the subscriptions that are open now. */
  close(): void {
    this.#closing.abort();
    this.#closing = new AbortController();
  }

  async *#read<Event extends Resumable, Item>(
    feed: Feed<Event, Item>,
    variables: Omit<FeedVariables, 'since'>,
    position: Promise<string>,
    ended: AbortController,
  ): AsyncGenerator<readonly Item[], void> {
    try {
      yield* this.#resumed(feed, { ...variables, since: await position }, ended.signal);
    } catch (error) {
      if (!ended.signal.aborted) throw error;
    } finally {
      ended.abort();
    }
  }

  async *#resumed<Event extends Resumable, Item>(
    { query, itemOf }: Feed<Event, Item>,
    { since, newestPerKey, topics, filter, failIfExpired }: FeedVariables,
    signal: AbortSignal,
  ): AsyncGenerator<readonly Item[], void> {
    const { connection, coverage } = this.#api;
    const onConnected = (): void => {
      if (!signal.aborted) connection.works(signal);
    };
    let wasRefused = false;
    for (let attempt = 0; ;) {
      try {
        // Servers confirm a subscription before they ask a node, and may not ask at all. Without this read, each retry
        // would be reported as the end of the outage.
        if (wasRefused) await this.#endOf(anyTopicOf(topics), undefined, { signal, isBrief: isBriefAttempt(attempt) });
        wasRefused = false;
        const stream = this.#streams.read<{ event: Event }>(
          failIfExpired ? failingIfExpired(query) : query,
          { topics, filter, newestPerKey, since },
          signal,
          onConnected,
        );
        for await (const results of stream) {
          attempt = 0;
          since = results.at(-1)?.event.consistencyToken ?? since;
          coverage.advance(signal, since);
          yield opened(
            this.#api,
            results.map(({ event }) => itemOf(event)),
          );
        }
      } catch (error) {
        if (signal.aborted || !isRetryable(error)) throw error;
        wasRefused = error.code !== 'CONNECTION_FAILED';
        if (wasRefused) connection.fails(signal, error);
        await (wasRefused ? this.#api.pause(pauseMs(attempt++, error), signal) : this.#streams.reconnected(signal));
      }
    }
  }

  /**
   * The position after everything that this client has written and read, as far as a node has it: the rest may be lost.
   */
  async #present(topic: string, options: RequestOptions): Promise<string> {
    try {
      return await this.#endOf(topic, this.#api.coverage.token, options);
    } catch (error) {
      if (!(error instanceof GrapevineError) || error.code !== 'NOT_YET') throw error;
      return this.#endOf(topic, undefined, options);
    }
  }

  async #endOf(topic: string, consistencyToken: string | undefined, options: RequestOptions): Promise<string> {
    const variables = { topic, consistencyToken };
    const data = await this.#api.graphql<{ messages: Resumable }>(documents.present, variables, {
      ...options,
      retryForMs: 0,
    });
    return data.messages.consistencyToken;
  }
}
