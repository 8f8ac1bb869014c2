import type { Socket } from 'node:net';
import { delayWriteErrors } from './write-errors.ts';

/** What a connection reports to the request that uses it. */
export interface ConnectionUser {
  onData(bytes: Buffer): void;
  /** The server has closed the connection. After a reset, some of its data may be lost. */
  onEnd(isReset: boolean): void;
  fail(error: Error): void;
}

export interface ConnectionOwner {
  /** The connection can take another request. `serverIdleMs`: after this time without one, the server closes it. */
  onIdle(connection: Connection, serverIdleMs: number): void;
  /** Called once, when the connection was closed or has changed its protocol. */
  onGone(connection: Connection): void;
}

/** A socket that carries one request at a time. */
export class Connection {
  readonly socket: Socket;
  /** While it is idle: the monotonic time from which it must not be used any more. */
  usableUntilMs = 0;
  readonly #owner: ConnectionOwner;
  #user: ConnectionUser | undefined = undefined;
  #isGone = false;

  constructor(socket: Socket, owner: ConnectionOwner) {
    this.socket = socket;
    this.#owner = owner;
    delayWriteErrors(socket);
    socket.on('data', this.#onData).on('end', this.#onEnd).on('error', this.#onError).on('close', this.#onClose);
  }

  use(user: ConnectionUser): void {
    this.#user = user;
    this.socket.ref();
  }

  /** The request has ended, and another one may follow. An idle connection does not keep the process running. */
  release(serverIdleMs: number): void {
    this.#user = undefined;
    this.socket.unref();
    this.#owner.onIdle(this, serverIdleMs);
  }

  /** A request that still uses the connection fails with `error`. */
  close(error?: Error): void {
    const user = this.#user;
    this.socket.destroy();
    this.#leave();
    if (error !== undefined) user?.fail(error);
  }

  /** Returns the paused socket for another protocol, whose first bytes have been read already. */
  detach(firstBytes: Buffer): Socket {
    const { socket } = this;
    socket.pause().off('data', this.#onData).off('end', this.#onEnd).off('close', this.#onClose);
    if (firstBytes.length > 0) socket.unshift(firstBytes);
    this.#leave();
    return socket;
  }

  #leave(): void {
    this.#user = undefined;
    if (this.#isGone) return;
    this.#isGone = true;
    this.#owner.onGone(this);
  }

  readonly #onData = (bytes: Buffer): void => {
    // Data that no request has asked for would become the response to the next one.
    if (this.#user === undefined) this.close();
    else this.#user.onData(bytes);
  };

  readonly #onEnd = (): void => {
    this.#user?.onEnd(false);
    this.#onClose();
  };

  readonly #onError = (error: NodeJS.ErrnoException): void => {
    if (error.code === 'ECONNRESET') this.#user?.onEnd(true);
    this.close(error);
  };

  readonly #onClose = (): void => this.close(this.#user && new Error('the server has closed the connection'));
}
