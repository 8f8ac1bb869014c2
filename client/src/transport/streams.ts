import { GrapevineError } from '../client-error.ts';
import { type Api, apiOf, graphqlPath } from './api.ts';
import { LiveConnection, lostError, type SocketConstructor } from './live-connection.ts';
import { isBriefAttempt, isRetryable, pauseMs, throwIfAborted, unlessAborted } from './retry.ts';
import { SilenceLimit } from './silence-limit.ts';

/** Results that may wait for their reader, and their characters: a slow reader needs little memory. */
const maxWaiting = 1_000;
const maxWaitingCharacters = 4 * 1024 * 1024;

/**
 * After this long, a connection is treated as stable: when it is lost, the first retry comes soon again. In
 * milliseconds.
 */
const stableMs = 30_000;

/**
 * This many reconnections in short succession are not yet reported as an outage. Each reconnection makes the next pause
 * longer.
 */
const quietReconnects = 2;

/** A WebSocket class, or a promise of a class that is still being loaded. */
export type SocketSource = SocketConstructor | Promise<SocketConstructor>;

/** What a new connection needs. */
type Access = readonly [Socket: SocketConstructor, token: string];

/** The attempts to connect again, which subscriptions share. */
interface Reconnection {
  readonly done: Promise<void>;
  readonly stop: AbortController;
  /** The number of subscriptions that wait for this reconnection. */
  waiting: number;
}

/** The library subscribes again when the server completes a subscription. `grapevine/apollo` passes the end on. */
function completionError(): GrapevineError {
  return Object.assign(new GrapevineError('UNAVAILABLE', 'The server ended the subscription.'), { isCompletion: true });
}

/** The transport of all streams: GraphQL subscriptions that share a WebSocket, or several WebSockets if one is full. */
export class Streams {
  readonly #api: Api;
  readonly #socket: SocketSource | undefined;
  readonly #silence = new SilenceLimit();
  #connections: LiveConnection[] = [];
  /** The token with which the connections were opened. */
  #token: string | undefined;
  /** For each open stream, a function that makes it return. */
  readonly #interrupts = new Set<() => void>();
  #reconnecting: Reconnection | undefined;
  #reconnects = 0;
  #connectedMs = 0;
  /** Whether `check` has found the last connection dead. The connection for calls is then probably dead too. */
  #wasDead = false;

  constructor(api: Api, socket: SocketSource | undefined = globalThis.WebSocket) {
    this.#api = api;
    this.#socket = socket;
    api.credentials.watch(() => this.switchToken(undefined));
  }

  /** Replaces the connections that do not respond at once. */
  check(): void {
    this.#reconnects = 0;
    for (const connection of this.#connections) {
      connection.check(() => {
        this.#wasDead = true;
      });
    }
  }

  /** Throws `TypeError` if streams cannot work on this platform. */
  requireSocket(): SocketSource {
    if (this.#socket !== undefined) return this.#socket;
    throw new TypeError('This platform has no WebSocket. Pass one to connect(), for example that of the package ws.');
  }

  /**
   * A connection keeps the permissions of its token. So if `token` differs from that token, all streams return, and
   * their readers open them again.
   */
  switchToken(token: string | undefined): void {
    if (token === this.#token) return;
    this.#token = token;
    this.retire();
    for (const interrupt of this.#interrupts) interrupt();
  }

  /** Closes each connection as soon as its streams have ended. Later streams get new connections. */
  retire(): void {
    for (const connection of this.#connections.splice(0)) connection.retire();
  }

  /**
   * Yields the data of a subscription's results; results that are buffered together come in one list. If too many
   * results are buffered or the token changes, ends the subscription, and returns once the buffered results are read.
   * Throws `GrapevineError` when the subscription ends for another reason, and the reason of `signal` when that is
   * aborted. With `mayRenew`, a subscription that is forbidden from the start is tried once more with a new token.
   */
  async *read<Data>(
    query: string,
    variables: object,
    signal: AbortSignal,
    onConnected?: () => void,
    mayRenew = true,
  ): AsyncGenerator<readonly Data[], void> {
    let waiting: Data[] = [];
    let characters = 0;
    let ending: { readonly error?: GrapevineError } | undefined;
    let wake = (): void => undefined;
    const [Socket, token] = await this.#access(signal);
    // No `await` comes between finding a connection with free capacity and subscribing, or other streams could take the
    // same capacity.
    const connection = this.#connection([Socket, token]);
    const stop = connection.subscribe(query, variables, {
      next: (data, size) => {
        waiting.push(data as Data);
        characters += size;
        if (waiting.length >= maxWaiting || characters >= maxWaitingCharacters) interrupt();
        wake();
      },
      end: (error = completionError()) => {
        ending = { error };
        wake();
      },
    });
    connection.ready.then(onConnected, () => undefined);
    // Stops at once, because the reader may not ask for another result.
    const interrupt = (): void => {
      this.#interrupts.delete(interrupt);
      ending ??= {};
      stop();
      wake();
    };
    this.#interrupts.add(interrupt);
    signal.addEventListener('abort', interrupt);
    try {
      for (;;) {
        throwIfAborted(signal);
        if (waiting.length > 0) {
          const results = waiting;
          waiting = [];
          characters = 0;
          mayRenew = false;
          yield results;
        } else if (ending === undefined) {
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
        } else {
          break;
        }
      }
    } finally {
      signal.removeEventListener('abort', interrupt);
      interrupt();
    }
    const { error } = ending;
    if (error === undefined) return;
    if (!(error.code === 'FORBIDDEN' && mayRenew && (await this.#api.replaceToken(token, signal)))) throw error;
    yield* this.read(query, variables, signal, onConnected, false);
  }

  /**
   * Sends a mutation on a connection that streams have opened. Returns undefined if no open connection has free
   * capacity.
   */
  mutate(query: string, variables: object): Promise<void> | undefined {
    const connection = this.#connections.find(({ isLost, hasCapacity }) => hasCapacity && !isLost);
    if (connection === undefined) return undefined;
    return new Promise((resolve, reject) => {
      const end = (error?: GrapevineError): void => (error === undefined ? resolve() : reject(error));
      connection.subscribe(query, variables, { next: () => undefined, end });
    });
  }

  /**
   * Resolves when there is a connection again. All subscriptions wait for the same attempts, which stop when no
   * subscription waits any more.
   */
  async reconnected(signal: AbortSignal): Promise<void> {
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
        this.#api.connection.remove(this);
      }
    }
  }

  /**
   * Throws what a retry cannot solve, and when `signal` is aborted. A connection that is replaced at the first attempt
   * is not reported as an outage, because the gateway closes a connection whenever its token expires.
   */
  async #reconnect(signal: AbortSignal): Promise<void> {
    if (Date.now() - this.#connectedMs > stableMs) this.#reconnects = 0;
    let last: GrapevineError | undefined;
    for (let attempt = 0; ; attempt++) {
      try {
        if (attempt > 0 || this.#reconnects > quietReconnects) this.#api.connection.fails(this, last ?? lostError());
        // Pause before any request: a page that is being left would otherwise not get into the back/forward cache.
        await this.#api.pause(pauseMs(this.#reconnects++, last), signal);
        // Browsers hide why a WebSocket was refused. This request gets the reason, and a new token if the last one has
        // expired.
        if (!this.#wasDead) await this.#api.ping({ signal, isBrief: isBriefAttempt(attempt) });
        this.#wasDead = false;
        const connection = this.#connection(await this.#access(signal));
        await unlessAborted(connection.ready, signal).finally(() => signal.aborted && connection.retire());
        this.#api.connection.works(this);
        return;
      } catch (error) {
        if (!isRetryable(error)) throw error;
        last = error;
      }
    }
  }

  #access(signal: AbortSignal): Promise<Access> {
    return unlessAborted(Promise.all([this.requireSocket(), this.#api.credentials.token()]), signal);
  }

  /** Returns a connection with capacity for a subscription, and opens one if necessary. */
  #connection([Socket, token]: Access): LiveConnection {
    this.switchToken(token);
    this.#connections = this.#connections.filter(({ isLost }) => !isLost);
    const open = this.#connections.find(({ hasCapacity }) => hasCapacity);
    if (open !== undefined) return open;
    const url = this.#api.url.replace(/^http/, 'ws') + graphqlPath;
    const connection = new LiveConnection(
      Socket,
      url,
      `${this.#api.session === undefined ? 'bearer' : 'session'}.${token}`,
      this.#silence,
    );
    this.#connections.push(connection);
    connection.ready.then(
      () => {
        this.#connectedMs = Date.now();
        this.#api.routed.add(apiOf(graphqlPath));
      },
      () => undefined,
    );
    return connection;
  }
}
