import type { Socket } from 'node:net';

/**
 * The connections of a connector that wait for their TLS handshake. undici cannot end these connections before their
 * timeout.
 */
export class Handshakes {
  readonly #sockets = new Set<Socket>();
  #closed = false;

  /** Whether no more handshakes may begin. */
  get closed(): boolean {
    return this.#closed;
  }

  /** Adds a connection whose handshake has begun. */
  add(socket: Socket): void {
    this.#sockets.add(socket);
  }

  /** Removes a connection whose handshake has ended. */
  delete(socket: Socket): void {
    this.#sockets.delete(socket);
  }

  /** Fails the handshakes that have begun. */
  giveUp(): void {
    // Without an error, undici would never learn that the connection has failed.
    for (const socket of this.#sockets) socket.destroy(new Error('went away before the TLS handshake'));
    this.#sockets.clear();
  }

  /** Fails the handshakes that have begun, and allows no new handshakes. */
  close(): void {
    this.#closed = true;
    this.giveUp();
  }
}
