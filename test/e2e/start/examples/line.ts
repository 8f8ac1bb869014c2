import { once } from 'node:events';
import { connect, createServer, type Server, type Socket } from 'node:net';
import { lastingPort } from '../../../fixtures/lasting-port.ts';

/** A connection to the gateway that a test can cut and restore, as a network does. */
export class Line implements AsyncDisposable {
  readonly url: string;
  readonly #port: number;
  readonly #target: number;
  readonly #sockets = new Set<Socket>();
  #server: Server | undefined;

  private constructor(port: number, target: number) {
    this.url = `http://127.0.0.1:${port}`;
    this.#port = port;
    this.#target = target;
  }

  /** `gateway` is a URL. The line is up. */
  static async to(gateway: string): Promise<Line> {
    const line = new Line(await lastingPort(), Number(new URL(gateway).port));
    await line.restore();
    return line;
  }

  async restore(): Promise<void> {
    this.#server = createServer((client) => {
      const target = connect({ port: this.#target, host: '127.0.0.1' });
      for (const [socket, other] of [[client, target] as const, [target, client] as const]) {
        this.#sockets.add(socket);
        socket.pipe(other);
        socket.on('error', () => undefined);
        socket.once('close', () => {
          this.#sockets.delete(socket);
          other.destroy();
        });
      }
    });
    await once(this.#server.listen(this.#port, '127.0.0.1'), 'listening');
  }

  /** Closes all connections and refuses new ones. */
  async cut(): Promise<void> {
    const server = this.#server;
    if (server === undefined) return;
    this.#server = undefined;
    const closed = once(server, 'close');
    server.close();
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.cut();
  }
}
