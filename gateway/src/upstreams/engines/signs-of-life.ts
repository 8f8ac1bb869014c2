import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';

/**
 * Whether an instance still sends anything. A busy process may miss health checks too, but only a frozen process is
 * silent everywhere.
 */
export class SignsOfLife {
  /** Whether the instance's requests should end instead of waiting. The next byte from the instance resets this. */
  isFrozen = false;
  #hasHeard = false;
  /** The functions that end the open streams, which have no timeout. */
  readonly #streams = new Set<() => void>();
  /**
   * WebSockets, with the bytes that each had received at the last check. Their data is not reported, because that would
   * cost time for each message.
   */
  readonly #sockets = new Map<Duplex, number>();

  heard(): void {
    this.#hasHeard = true;
    this.isFrozen = false;
  }

  /** Returns whether the instance has sent anything since the last call. */
  takeNews(): boolean {
    for (const [socket, before] of this.#sockets) {
      if (bytesRead(socket) === before) continue;
      this.#sockets.set(socket, bytesRead(socket));
      this.heard();
    }
    const hasHeard = this.#hasHeard;
    this.#hasHeard = false;
    return hasHeard;
  }

  /** Calls `end` when the instance is found frozen. The returned function cancels this. */
  watchStream(end: () => void, socket?: Duplex): () => void {
    this.#streams.add(end);
    if (socket !== undefined) this.#sockets.set(socket, bytesRead(socket));
    return () => {
      this.#streams.delete(end);
      if (socket !== undefined) this.#sockets.delete(socket);
    };
  }

  declareFrozen(): void {
    this.isFrozen = true;
    for (const end of this.#streams) end();
  }
}

/** All engines upgrade sockets of TCP or TLS. */
function bytesRead(socket: Duplex): number {
  return (socket as Socket).bytesRead;
}
