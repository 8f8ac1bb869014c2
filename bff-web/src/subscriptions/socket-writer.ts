import type { Socket } from 'node:net';
import type { WebSocket } from 'ws';

/** Sends text to a WebSocket. What is sent in one turn of the event loop needs only one write. */
export class SocketWriter {
  readonly #webSocket: WebSocket;
  readonly #connection: Socket;
  #drained: Promise<void> | undefined;

  constructor(webSocket: WebSocket, connection: Socket) {
    this.#webSocket = webSocket;
    this.#connection = connection;
  }

  /** Returns a promise if the client reads more slowly. It resolves when the client can take more, or has disconnected. */
  send(text: string): Promise<void> | undefined {
    const connection = this.#connection;
    if (connection.writableCorked === 0) {
      connection.cork();
      setImmediate(uncork, connection);
    }
    this.#webSocket.send(text);
    if (!connection.writableNeedDrain) return undefined;
    this.#drained ??= this.#drain();
    return this.#drained;
  }

  #drain(): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        this.#connection.off('drain', done).off('close', done);
        this.#drained = undefined;
        resolve();
      };
      this.#connection.on('drain', done).on('close', done);
    });
  }
}

function uncork(connection: Socket): void {
  connection.uncork();
}
