import { errorFrom, GrapevineError } from '../client-error.ts';
import { type Heartbeat, startHeartbeat } from './heartbeat.ts';
import type { SilenceLimit } from './silence-limit.ts';

/** Receives what the server sends for one subscription. After `end` nothing more comes. */
export interface Listener {
  /** `size` is the length of the message in characters. */
  next(data: unknown, size: number): void;
  /** `error` is absent when the server completed the subscription. */
  end(error?: GrapevineError): void;
}

/** The part of a WebSocket that is used, so that any implementation works. */
export interface Socket {
  readonly readyState: number;
  onopen: unknown;
  onmessage: unknown;
  onerror: unknown;
  onclose: unknown;
  send(data: string): void;
  close(code?: number): void;
}
export type SocketConstructor = new (url: string, protocols: string[]) => Socket;

/** Subscriptions on one connection: the server's limit. */
const maxSubscriptions = 100;
/**
 * The server closes a connection whose client sends more than 200 messages at once, or more than 20 a second. The
 * client stays below that, because the network can bunch messages together.
 */
const messageBurst = 180;
const messagesPerSecond = 18;
/**
 * A connection without subscriptions stays open for this many milliseconds, because the next subscription often
 * follows: a program adds a job, waits for its result, and adds another. Standard WebSockets keep Node running, so a
 * program that does not call `close` exits this much later.
 */
const lingerMs = 1_000;

/** Messages of the protocol `graphql-transport-ws` that the server sends. */
interface ServerMessage {
  readonly type: 'connection_ack' | 'next' | 'error' | 'complete' | 'ping' | 'pong';
  readonly id?: string;
  readonly payload?: unknown;
}

export function lostError(): GrapevineError {
  return new GrapevineError('CONNECTION_FAILED', 'The connection was lost.');
}

/** One WebSocket that carries up to 100 subscriptions in the protocol `graphql-transport-ws`. */
export class LiveConnection {
  /** Resolves when the server has accepted the connection. Rejects with `CONNECTION_FAILED` if it is lost before. */
  readonly ready: Promise<void>;
  readonly #socket: Socket;
  readonly #listeners = new Map<string, Listener>();
  readonly #heartbeat: Heartbeat;
  /** Browsers restore a page from their back/forward cache only if it had no open connections. */
  readonly #leave = (): void => this.close();
  #refuse: (error: GrapevineError) => void = () => undefined;
  #lastId = 0;
  #lingering: ReturnType<typeof setTimeout> | undefined;
  #isRetired = false;
  #isLost = false;
  /** Messages that could be sent at `#countedMs`: a token bucket. */
  #allowance = messageBurst;
  #countedMs = Date.now();

  /** Browsers cannot set headers on a WebSocket, so the `credential` is offered as a second subprotocol. */
  constructor(Socket: SocketConstructor, url: string, credential: string, silence: SilenceLimit) {
    this.#socket = new Socket(url, ['graphql-transport-ws', credential]);
    this.ready = new Promise((resolve, reject) => {
      this.#refuse = reject;
      this.#socket.onopen = () => this.#send({ type: 'connection_init' });
      this.#socket.onmessage = ({ data }: { readonly data: unknown }) => this.#take(String(data), resolve);
      this.#socket.onerror = () => this.#lose();
      this.#socket.onclose = () => this.#lose();
    });
    this.ready.catch(() => undefined);
    this.#heartbeat = startHeartbeat(silence, () => this.#send({ type: 'ping' }), this.#leave);
    globalThis.addEventListener?.('pagehide', this.#leave);
  }

  get isLost(): boolean {
    return this.#isLost;
  }

  /**
   * Whether the connection can take another subscription, and still has the message allowance to end all its
   * subscriptions at once.
   */
  get hasCapacity(): boolean {
    const { size } = this.#listeners;
    return size < maxSubscriptions && this.#spend(0) >= size + 2;
  }

  /** Starts a subscription and returns a function that ends it. */
  subscribe(query: string, variables: object, listener: Listener): () => void {
    const id = String(++this.#lastId);
    this.#listeners.set(id, listener);
    clearTimeout(this.#lingering);
    this.#spend(1);
    this.ready.then(
      () => this.#listeners.has(id) && this.#send({ id, type: 'subscribe', payload: { query, variables } }),
      () => undefined,
    );
    return () => this.#unsubscribe(id);
  }

  /** Closes the connection as soon as it has no subscriptions, without waiting for a new subscription. */
  retire(): void {
    this.#isRetired = true;
    this.#closeIfUnused();
  }

  /** Pings the server. Unless it responds within `checkMs`, calls `onDead` and closes the connection. */
  check(onDead: () => void): void {
    if (!this.#isLost) this.#heartbeat.check(onDead);
  }

  close(): void {
    this.#socket.close(1000);
    this.#lose();
  }

  /** Counts messages to the server. Returns how many more can be sent now. */
  #spend(messages: number): number {
    const nowMs = Date.now();
    const refill = (Math.max(0, nowMs - this.#countedMs) * messagesPerSecond) / 1_000;
    this.#allowance = Math.min(messageBurst, this.#allowance + refill) - messages;
    this.#countedMs = nowMs;
    return this.#allowance;
  }

  #take(text: string, ready: () => void): void {
    const { type, id = '', payload } = JSON.parse(text) as ServerMessage;
    this.#heartbeat.heard();
    if (type === 'connection_ack') ready();
    if (type === 'ping') this.#send({ type: 'pong' });
    if (type === 'next') {
      const { data, errors } = payload as { data?: unknown; errors?: readonly unknown[] };
      if (errors === undefined) this.#listeners.get(id)?.next(data, text.length);
      else {
        this.#listeners.get(id)?.end(errorFrom(errors[0], 'The subscription failed.'));
        // The server can continue after a result with errors.
        this.#unsubscribe(id);
      }
    }
    if (type === 'error') this.#end(id, errorFrom((payload as readonly unknown[])[0], 'The subscription failed.'));
    if (type === 'complete') this.#end(id);
  }

  #unsubscribe(id: string): void {
    if (!this.#listeners.delete(id)) return;
    this.#spend(1);
    this.ready.then(() => this.#send({ id, type: 'complete' })).catch(() => undefined);
    this.#closeIfUnused();
  }

  #end(id: string, error?: GrapevineError): void {
    this.#listeners.get(id)?.end(error);
    this.#listeners.delete(id);
    this.#closeIfUnused();
  }

  #closeIfUnused(): void {
    if (this.#listeners.size > 0 || this.#isLost) return;
    clearTimeout(this.#lingering);
    if (this.#isRetired) this.close();
    else this.#lingering = setTimeout(this.#leave, lingerMs);
  }

  #send(message: object): void {
    if (this.#socket.readyState === 1) this.#socket.send(JSON.stringify(message));
  }

  #lose(): void {
    if (this.#isLost) return;
    this.#isLost = true;
    this.#heartbeat.stop();
    clearTimeout(this.#lingering);
    globalThis.removeEventListener?.('pagehide', this.#leave);
    const error = lostError();
    this.#refuse(error);
    const listeners = [...this.#listeners.values()];
    this.#listeners.clear();
    for (const listener of listeners) listener.end(error);
  }
}
