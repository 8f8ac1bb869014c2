import type { Api } from './api.ts';
import { GrapevineError } from './client-error.ts';
import { LiveConnection, type SocketConstructor } from './live-connection.ts';
import { type Message, type MessageData, messageFields, messageFrom } from './message.ts';
import { oneByOne } from './one-by-one.ts';
import { pause, pauseMs, reasonOf, unlessAborted } from './retry.ts';
import type { ServiceApi } from './service-api.ts';
import { type PageData, pageCall } from './service-calls.ts';

export interface SubscribeOptions {
  /** Start after this place, for example the `consistencyToken` of a page. The present when absent. */
  readonly since?: string | undefined;
  /** Ends the subscription and its loop, without an error. */
  readonly signal?: AbortSignal | undefined;
  /** Only messages that are the newest of their key, to follow the state of the topic. */
  readonly newestPerKey?: boolean | undefined;
}

/** The items of a subscription, for a `for await` loop. */
export interface Subscription<Item> extends AsyncGenerator<Item, void> {
  /**
   * Resolves when the subscription has begun, so that it includes what any client publishes from then on, or when it was ended. Waits during an
   * outage, and rejects with an error that a retry cannot solve.
   */
  readonly ready: Promise<void>;
}

/** A message of a subscription. Save `consistencyToken` and pass it as `since` to resume after a restart. */
export interface LiveMessage<Body = unknown> extends Message<Body> {
  readonly consistencyToken: string;
}

/** A message was erased. Save `consistencyToken` and pass it as `since` to resume; some erasures can then be repeated. */
export interface Erasure {
  readonly id: string;
  readonly consistencyToken: string;
}

/** A kind of subscription, and how its events become the items of the loop. */
interface Feed<Event extends { readonly consistencyToken: string }, Item> {
  readonly field: string;
  /** Arguments in addition to those of every feed. */
  readonly options?: string;
  readonly selection: string;
  readonly itemOf: (event: Event) => Item;
  /** Only of feeds that the API for services has too, with the same events. */
  readonly service?: { readonly newestPerKey?: true };
}

interface Place {
  readonly topic: string;
  readonly since: string;
}

/** Receives the events of one subscription; see `Listener`. */
interface FeedListener<Event> {
  readonly next: (event: Event, size: number) => void;
  readonly end: (error?: GrapevineError) => void;
  /** The subscription is open. */
  readonly start: () => void;
  /** See `ServiceListener`. */
  readonly room: () => Promise<void> | undefined;
}

interface OpenFeed<Event> {
  /** Whether the server holds messages back while there is no room. */
  readonly canHold: boolean;
  /** Starts a subscription and returns a function that ends it. */
  readonly open: (place: Place, token: string, listener: FeedListener<Event>) => () => void;
}

/** The attempts to connect again, which subscriptions share. */
interface Reconnection {
  readonly done: Promise<void>;
  readonly stop: AbortController;
  /** Subscriptions that wait for it. */
  waiting: number;
}

interface MessageEvent {
  readonly message: MessageData;
  readonly consistencyToken: string;
}

const messages = <Body>(newestPerKey: boolean): Feed<MessageEvent, LiveMessage<Body>> => ({
  field: 'messageAdded',
  // Servers of release 0.1.0 do not know the argument.
  options: newestPerKey ? ', newestPerKey: true' : '',
  selection: `message { ${messageFields} }`,
  itemOf: ({ message, consistencyToken }) => ({ ...messageFrom<Body>(message), consistencyToken }),
  service: newestPerKey ? { newestPerKey } : {},
});
const erasures: Feed<Erasure, Erasure> = { field: 'messageErased', selection: 'id', itemOf: (event) => event };

/**
 * Messages that wait for the application, and their characters. When there are more, the subscription pauses and resumes from
 * its last token: a slow reader needs little memory and loses nothing.
 */
const maxWaiting = 1_000;
const maxWaitingCharacters = 4 * 1024 * 1024;
/** How long the API for services holds messages back for a slow reader before the subscription pauses, in milliseconds: most continue sooner. */
const maxHoldMs = 5_000;

/** After this long, a connection counts as stable: when it is lost, the first retry comes soon again. In milliseconds. */
const stableMs = 30_000;

/** The API for services has not accepted a subscription. GraphQL then does, or explains why not. */
const notAccepted = new GrapevineError('UNAVAILABLE', 'The subscription was not accepted.');

const notAvailable = new GrapevineError('UNAVAILABLE', 'The API for services accepts no subscriptions at the moment.');

const present = `query ($topic: String!, $consistencyToken: String) {
  messages(topic: $topic, last: 1, consistencyToken: $consistencyToken) { consistencyToken } }`;

/** Where a subscription starts: at `since`, or at the present, which only the server knows. */
class StartPosition {
  readonly #present: () => Promise<string>;
  #position: Promise<string> | undefined;

  constructor(since: string | undefined, present: () => Promise<string>) {
    this.#present = present;
    if (since !== undefined) this.#position = Promise.resolve(since);
  }

  /** Each call after a failed one tries again. */
  find(): Promise<string> {
    this.#position ??= this.#present().catch((error: unknown) => {
      this.#position = undefined;
      throw error;
    });
    return this.#position;
  }

  /** Retries until the position is found. Throws errors that a retry cannot solve, and when `signal` is aborted. */
  async found(signal: AbortSignal): Promise<string> {
    for (let attempt = 0; ; attempt++) {
      try {
        return await this.find();
      } catch (error) {
        if (!(error instanceof GrapevineError) || !error.retryable) throw error;
        await pause(pauseMs(attempt, error), signal);
      }
    }
  }
}

/**
 * All subscriptions of a client share one connection: by HTTP/2 to the API for services if possible, otherwise a WebSocket (another one per 100
 * subscriptions).
 */
export class Subscriptions {
  readonly #api: Api;
  readonly #socket: SocketConstructor | undefined;
  readonly #open = new Set<AbortController>();
  readonly #starting = new Set<StartPosition>();
  #connections: LiveConnection[] = [];
  #reconnecting: Reconnection | undefined;
  #reconnects = 0;
  #connectedMs = 0;

  constructor(api: Api, socket: SocketConstructor | undefined) {
    this.#api = api;
    this.#socket = socket;
  }

  /**
   * The messages of a topic from its start on, each once, across lost connections. Throws only errors that a retry cannot
   * solve.
   */
  follow<Body>(topic: string, options: SubscribeOptions): Subscription<LiveMessage<Body>> {
    return this.#follow(messages<Body>(options.newestPerKey ?? false), topic, options);
  }

  /** The messages of a topic that are erased from its start on. */
  erasures(topic: string, options: SubscribeOptions): Subscription<Erasure> {
    return this.#follow(erasures, topic, options);
  }

  #follow<Event extends { readonly consistencyToken: string }, Item>(
    feed: Feed<Event, Item>,
    topic: string,
    { since, signal }: SubscribeOptions,
  ): Subscription<Item> {
    if (feed.service === undefined || this.#api.services === undefined) this.#requireSocket();
    const ended = new AbortController();
    const start = new StartPosition(since, () => this.#present(topic, ended.signal));
    const end = (): void => ended.abort();
    this.#open.add(ended);
    this.#starting.add(start);
    ended.signal.addEventListener('abort', () => {
      signal?.removeEventListener('abort', end);
      this.#open.delete(ended);
      this.#starting.delete(start);
      // Other subscriptions show whether the connection works.
      if (this.#open.size > 0) this.#api.connection.works(ended.signal);
      else this.#api.connection.remove(ended.signal);
    });
    signal?.addEventListener('abort', end);
    if (signal?.aborted === true) end();
    const position = start.found(ended.signal);
    const ready = position.then(
      () => undefined,
      (error: unknown) => {
        if (!ended.signal.aborted) throw error;
      },
    );
    // The loop throws the same error, so applications need not wait for this.
    ready.catch(() => undefined);
    const items = oneByOne(this.#read(feed, topic, position, ended), ended.signal);
    // A generator would wait for its next item before it returns.
    const finish = items.return.bind(items);
    items.return = (value) => {
      end();
      return finish(value);
    };
    return Object.assign(items, { ready });
  }

  /**
   * Resolves when the subscriptions that were opened before include what is published from now on. They cannot if there is no
   * connection; then there is none for publishing, either.
   */
  async started(): Promise<void> {
    const starts = [...this.#starting].map(async (start) => {
      await start.find();
      this.#starting.delete(start);
    });
    await Promise.allSettled(starts);
  }

  /** Ends all subscriptions. */
  close(): void {
    for (const subscription of this.#open) subscription.abort();
  }

  async *#read<Event extends { readonly consistencyToken: string }, Item>(
    feed: Feed<Event, Item>,
    topic: string,
    position: Promise<string>,
    ended: AbortController,
  ): AsyncGenerator<readonly Item[], void> {
    try {
      yield* this.#resumed(feed, { topic, since: await position }, ended.signal);
    } catch (error) {
      if (!ended.signal.aborted) throw error;
    } finally {
      ended.abort();
    }
  }

  async *#resumed<Event extends { readonly consistencyToken: string }, Item>(
    feed: Feed<Event, Item>,
    { topic, since }: Place,
    signal: AbortSignal,
  ): AsyncGenerator<readonly Item[], void> {
    let services = this.#api.services;
    let wasRefused = false;
    for (let attempt = 0; ; ) {
      try {
        // Servers confirm a subscription before they ask a node, if at all. Without this read, each retry would count as the end of the outage.
        if (wasRefused) await this.#endOf(topic, undefined, signal);
        wasRefused = false;
        for await (const events of this.#events(feed, { topic, since }, signal, services)) {
          attempt = 0;
          since = events[events.length - 1]?.consistencyToken ?? since;
          this.#api.coverage.advance(signal, since);
          yield events.map(feed.itemOf);
        }
      } catch (error) {
        if (signal.aborted || !(error instanceof GrapevineError) || !error.retryable) throw error;
        services = error === notAccepted ? undefined : this.#api.services;
        if (error === notAccepted) continue;
        this.#api.connection.fails(signal, error);
        wasRefused = error.code !== 'CONNECTION_FAILED';
        await (wasRefused ? pause(pauseMs(attempt++, error), signal) : this.#reconnected(signal));
      }
    }
  }

  /** The position after everything that this client has written and read, as far as a node has it: the rest may be lost. */
  async #present(topic: string, signal: AbortSignal): Promise<string> {
    try {
      return await this.#endOf(topic, this.#api.coverage.token, signal);
    } catch (error) {
      if (!(error instanceof GrapevineError) || error.code !== 'NOT_YET') throw error;
      return this.#endOf(topic, undefined, signal);
    }
  }

  async #endOf(topic: string, consistencyToken: string | undefined, signal: AbortSignal): Promise<string> {
    const variables = { topic, consistencyToken };
    const call = pageCall({ ...variables, last: 1 }, false);
    const { messages } = await this.#api.graphql<PageData>(present, variables, { signal, retryForMs: 0 }, call);
    return messages.consistencyToken;
  }

  /**
   * Events until more wait than are allowed, those that wait together in one list; returns once those are read. Throws when the connection
   * is lost or `signal` aborted.
   */
  async *#events<Event extends { readonly consistencyToken: string }>(
    feed: Feed<Event, unknown>,
    place: Place,
    signal: AbortSignal,
    services: ServiceApi | undefined,
  ): AsyncGenerator<readonly Event[], void> {
    let waiting: Event[] = [];
    let characters = 0;
    let ending: { readonly error?: GrapevineError } | undefined;
    let wake = (): void => undefined;
    const token = await unlessAborted(this.#api.credentials.token(), signal);
    const { open, canHold } = await this.#route(feed, services);
    if (!canHold && this.#socket === undefined) await this.#explainRefusal(place, signal);
    const isFull = (): boolean => waiting.length >= maxWaiting || characters >= maxWaitingCharacters;
    /** Ends the subscription until everything that waits is read. */
    const pauseUntilRead = (): void => {
      ending ??= {};
      stop();
      wake();
    };
    let makeRoom = (): void => undefined;
    const listener: FeedListener<Event> = {
      next: (event, size) => {
        waiting.push(event);
        characters += size;
        if (isFull() && !canHold) pauseUntilRead();
        wake();
      },
      start: () => {
        if (!signal.aborted) this.#api.connection.works(signal);
      },
      room: () => {
        if (!isFull()) return undefined;
        const timer = setTimeout(pauseUntilRead, maxHoldMs);
        return new Promise((resolve) => {
          makeRoom = () => {
            clearTimeout(timer);
            resolve();
          };
        });
      },
      end: (error = new GrapevineError('UNAVAILABLE', 'The server ended the subscription.')) => {
        ending ??= { error };
        wake();
      },
    };
    // Nothing waits between finding room on a connection and taking it, or others would take the same room.
    const stop = open(place, token, listener);
    // At once: the application may not ask for another message.
    const abort = (): void => {
      stop();
      wake();
    };
    signal.addEventListener('abort', abort);
    try {
      for (;;) {
        if (signal.aborted) throw reasonOf(signal);
        if (waiting.length > 0) {
          const events = waiting;
          waiting = [];
          characters = 0;
          makeRoom();
          yield events;
        } else if (ending === undefined) {
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
        } else {
          if (ending.error === undefined) return;
          throw ending.error;
        }
      }
    } finally {
      signal.removeEventListener('abort', abort);
      stop();
      makeRoom();
    }
  }

  /** Returns how to open a subscription where this is possible now. An open WebSocket carries all of them. */
  async #route<Event extends { readonly consistencyToken: string }>(
    feed: Feed<Event, unknown>,
    services: ServiceApi | undefined,
  ): Promise<OpenFeed<Event>> {
    const { field, selection, options = '', service } = feed;
    const hasSocket = this.#connections.some(({ hasRoom }) => hasRoom);
    if (service !== undefined && services !== undefined && !hasSocket && (await services.isReady())) {
      const open: OpenFeed<Event>['open'] = (place, token, { start, next, end, room }) => {
        let isAccepted = false;
        return services.subscribe({ ...place, ...service }, token, {
          start: () => {
            isAccepted = true;
            this.#connectedMs = Date.now();
            start();
          },
          next: (response, size) => next(response as Event, size),
          end: (error) => end(isAccepted ? error : notAccepted),
          room,
        });
      };
      return { canHold: true, open };
    }
    const subscription = `subscription ($topic: String!, $since: String) {
      ${field}(topic: $topic, since: $since${options}) { ${selection} consistencyToken } }`;
    const open: OpenFeed<Event>['open'] = (place, token, { start, next, end }) => {
      const connection = this.#connection(token);
      connection.ready.then(start, () => undefined);
      return connection.subscribe(subscription, place, {
        next: (data, size) => next((data as Readonly<Record<string, Event>>)[field] as Event, size),
        end,
      });
    };
    return { canHold: false, open };
  }

  /**
   * On platforms without a WebSocket, only the API for services has subscriptions. Throws why it does not accept one now: the error of the same
   * request to GraphQL, or one that leads to a retry, for example while that API is being restarted.
   */
  async #explainRefusal({ topic, since }: Place, signal: AbortSignal): Promise<never> {
    await this.#api.graphql(present, { topic, consistencyToken: since }, { signal, retryForMs: 0 });
    if (this.#api.services?.isSupported !== true) this.#requireSocket();
    throw notAvailable;
  }

  #connection(token: string): LiveConnection {
    this.#connections = this.#connections.filter(({ hasRoom }) => hasRoom);
    const open = this.#connections[0];
    if (open !== undefined) return open;
    const connection = new LiveConnection(this.#requireSocket(), this.#api.socketUrl, token);
    this.#connections.push(connection);
    connection.ready.then(
      () => {
        this.#connectedMs = Date.now();
      },
      () => undefined,
    );
    return connection;
  }

  /** Resolves when there is a connection again. All subscriptions wait for the same attempts, which end with the last of them. */
  async #reconnected(signal: AbortSignal): Promise<void> {
    if (this.#reconnecting === undefined) {
      const stop = new AbortController();
      this.#reconnecting = { done: this.#reconnect(stop.signal), stop, waiting: 0 };
    }
    const reconnection = this.#reconnecting;
    reconnection.waiting++;
    try {
      await unlessAborted(reconnection.done, signal);
    } finally {
      if (--reconnection.waiting === 0) {
        reconnection.stop.abort();
        this.#reconnecting = undefined;
      }
    }
  }

  /** Throws what a retry cannot solve, and when `signal` is aborted. */
  async #reconnect(signal: AbortSignal): Promise<void> {
    if (Date.now() - this.#connectedMs > stableMs) this.#reconnects = 0;
    let last: unknown;
    for (;;) {
      try {
        // Before any request: a page that is being left would otherwise not get into the back/forward cache.
        await pause(pauseMs(this.#reconnects++, last), signal);
        // Browsers hide why a WebSocket was refused. This request gets the reason, and a new token if the last one has expired.
        await this.#api.graphql('{ __typename }', {}, { signal, retryForMs: 0 });
        if (this.#socket === undefined || (await this.#api.services?.isReady())) {
          this.#connectedMs = Date.now();
          return;
        }
        const connection = this.#connection(await unlessAborted(this.#api.credentials.token(), signal));
        await unlessAborted(connection.ready, signal).finally(() => signal.aborted && connection.closeIfUnused());
        return;
      } catch (error) {
        if (!(error instanceof GrapevineError) || !error.retryable) throw error;
        last = error;
      }
    }
  }

  #requireSocket(): SocketConstructor {
    if (this.#socket !== undefined) return this.#socket;
    throw new TypeError('This platform has no WebSocket. Pass one to connect(), for example that of the package ws.');
  }
}
