import type { Socket } from 'node:net';
import { windowSize } from '@grapevine/shared/contracts/edge/link.ts';
import { ReadProgress } from '@grapevine/shared/web-sockets/read-progress.ts';
import type { WebSocket } from 'ws';
import type { ClientSocket, SocketListener } from './client-socket.ts';

/** A WebSocket that a gateway passes through, because it has no link to this BFF. */
export class DirectSocket implements ClientSocket {
  readonly #webSocket: WebSocket;
  readonly #connection: Socket;
  readonly #progress: ReadProgress;

  constructor(webSocket: WebSocket, connection: Socket) {
    this.#webSocket = webSocket;
    this.#connection = connection;
    this.#progress = new ReadProgress(webSocket);
  }

  get protocol(): string {
    return this.#webSocket.protocol;
  }

  listen(listener: SocketListener): void {
    const socket = this.#webSocket;
    socket.on('message', (data) => socket.readyState === socket.OPEN && listener.onMessage(String(data)));
    socket.on('pong', (data) => this.#progress.isShownBy(data) && listener.onProgress());
    socket.on('close', () => listener.onClose());
    this.#connection.on('drain', () => listener.onDrain());
  }

  /** What is sent in one turn of the event loop needs only one write. */
  send(prefix: string, shared: string, suffix: string): boolean {
    const connection = this.#connection;
    if (connection.writableCorked === 0) {
      connection.cork();
      setImmediate(uncork, connection);
    }
    this.#webSocket.send(prefix + shared + suffix);
    this.#progress.sent(prefix.length + shared.length + suffix.length);
    return connection.writableLength < windowSize || !connection.writableNeedDrain;
  }

  close(code: number, reason: string): void {
    this.#webSocket.close(code, reason);
  }

  terminate(): void {
    this.#webSocket.terminate();
  }
}

function uncork(connection: Socket): void {
  connection.uncork();
}
