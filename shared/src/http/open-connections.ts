import type { Server, Socket } from 'node:net';
import { Server as TlsServer } from 'node:tls';

/**
 * All connections that a server has accepted. Node's own list has only connections that speak HTTP/1.1, so it misses
 * WebSockets, HTTP/2, and connections in their TLS handshake.
 */
export class OpenConnections {
  readonly #accepted: ReadonlySet<Socket>;
  /**
   * The sockets from which requests are read. With TLS, a connection gets such a socket at the end of its handshake.
   */
  readonly #established: ReadonlySet<Socket>;

  constructor(server: Server) {
    this.#accepted = track(server, 'connection');
    this.#established = server instanceof TlsServer ? track(server, 'secureConnection') : this.#accepted;
  }

  /** Closes the connections on which no request has begun to arrive. */
  closeSilent(): void {
    const used = [...this.#established].filter(({ bytesRead }) => bytesRead > 0);
    if (used.length === this.#accepted.size) return;
    const usedEndpoints = new Set(used.map(endpointsOf));
    for (const socket of this.#accepted) if (!usedEndpoints.has(endpointsOf(socket))) socket.destroy();
  }

  closeAll(): void {
    for (const socket of this.#established.union(this.#accepted)) socket.destroy();
  }
}

function track(server: Server, event: 'connection' | 'secureConnection'): ReadonlySet<Socket> {
  const sockets = new Set<Socket>();
  function forget(this: Socket): void {
    sockets.delete(this);
  }
  server.on(event, (socket: Socket) => sockets.add(socket.on('close', forget)));
  return sockets;
}

/** Node does not say which TCP socket lies below a TLS socket, but both have the same endpoints. */
function endpointsOf({ localAddress, remoteAddress, remotePort }: Socket): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`;
}
