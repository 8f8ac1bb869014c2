import type { ClientSocket } from './client-socket.ts';

interface Wait {
  readonly drained: Promise<boolean>;
  readonly end: () => void;
}

/** Sends text to a client, and limits how long it may take to read it. */
export class SocketWriter {
  readonly #socket: ClientSocket;
  readonly #readTimeoutMs: number;
  #wait: Wait | undefined;

  constructor(socket: ClientSocket, readTimeoutMs: number) {
    this.#socket = socket;
    this.#readTimeoutMs = readTimeoutMs;
  }

  /** Whether the client has to read before it gets more. */
  get isFull(): boolean {
    return this.#wait !== undefined;
  }

  /**
   * Returns a promise if the client has to read first. It resolves with true when the client has read or disconnected,
   * and with false after the read timeout. After twice that time, the connection is closed.
   */
  send(prefix: string, shared: string, suffix: string): Promise<boolean> | undefined {
    if (this.#socket.send(prefix, shared, suffix)) return undefined;
    this.#wait ??= this.#startWaiting();
    return this.#wait.drained;
  }

  /** Call it when the client has read or disconnected. */
  endWait(): void {
    this.#wait?.end();
    this.#wait = undefined;
  }

  #startWaiting(): Wait {
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const late = setTimeout(resolve, this.#readTimeoutMs, false);
    const cut = setTimeout(() => this.#socket.terminate(), 2 * this.#readTimeoutMs);
    const end = (): void => {
      clearTimeout(late);
      clearTimeout(cut);
      resolve(true);
    };
    return { drained: promise, end };
  }
}
