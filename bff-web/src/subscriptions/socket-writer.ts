import type { Socket } from 'node:net';
import type { WebSocket } from 'ws';

/** Unsent bytes from which a client has to read before it gets more. Subscriptions that wait long must catch up from a node. */
const maxUnsentBytes = 256 * 1024;

/** Sends text to a WebSocket. What is sent in one turn of the event loop needs only one write. */
export class SocketWriter {
  readonly #webSocket: WebSocket;
  readonly #connection: Socket;
  readonly #readTimeoutMs: number;
  #drained: Promise<boolean> | undefined;

  constructor(webSocket: WebSocket, connection: Socket, readTimeoutMs: number) {
    this.#webSocket = webSocket;
    this.#connection = connection;
    this.#readTimeoutMs = readTimeoutMs;
  }

  /** Whether the client has to read before it gets more. */
  get isFull(): boolean {
    return this.#drained !== undefined;
  }

  /**
   * Returns a promise if the client has to read first. It resolves with true when the client has read or disconnected, and with false after
   * the read timeout. After twice that time, the connection is closed.
   */
  send(text: string): Promise<boolean> | undefined {
    const connection = this.#connection;
    if (connection.writableCorked === 0) {
      connection.cork();
      setImmediate(uncork, connection);
    }
    this.#webSocket.send(text);
    if (connection.writableLength < maxUnsentBytes || !connection.writableNeedDrain) return undefined;
    this.#drained ??= this.#drain();
    return this.#drained;
  }

  #drain(): Promise<boolean> {
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const late = setTimeout(resolve, this.#readTimeoutMs, false);
    const cut = setTimeout(() => this.#webSocket.terminate(), 2 * this.#readTimeoutMs);
    const done = (): void => {
      clearTimeout(late);
      clearTimeout(cut);
      this.#connection.off('drain', done).off('close', done);
      this.#drained = undefined;
      resolve(true);
    };
    this.#connection.on('drain', done).on('close', done);
    return promise;
  }
}

function uncork(connection: Socket): void {
  connection.uncork();
}
