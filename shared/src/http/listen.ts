import type { Server } from 'node:http';
import { type AddressInfo, Server as NetServer } from 'node:net';
import { setImmediate as eventLoopRound } from 'node:timers/promises';
import { Server as TlsServer } from 'node:tls';
import type { Stoppable } from '../process/lifecycle.ts';
import { supportHalfClose } from './half-close.ts';
import { type ListenAddress, listenFailure } from './listen-failure.ts';
import { OpenConnections } from './open-connections.ts';

export interface ListenOptions extends ListenAddress {
  /**
   * Whether several processes listen on the port and the kernel distributes connections among them (`SO_REUSEPORT`).
   */
  readonly reusePort?: boolean;
  /** Milliseconds after `stop` in which open requests may finish; then their connections are closed. */
  readonly drainMs: number;
  /**
   * Milliseconds for which idle connections stay open after `stop` and after the last request. A request that arrives
   * on such a connection in this time still gets a response, which asks the client to use another connection next time.
   * Default: 0.
   */
  readonly idleGraceMs?: number;
  /**
   * Ends the responses that would not end by themselves, such as event streams. Called when the server stops, and then
   * repeatedly until it has stopped, because clients may open more streams on their idle connections.
   */
  readonly endStreams?: () => void;
}

export interface ListeningServer extends Stoppable {
  readonly port: number;
  readonly url: string;
}

/**
 * Connections that the system keeps until they are accepted; the most that Linux allows by default. A process accepts
 * this many connections in about a second. A client that finds the queue full, such as a health check during a burst,
 * waits longer, because its system only tries again each second.
 */
const backlog = 4_096;

/**
 * Starts listening. Throws `PORT_TAKEN` with the port and the flag that changes it, or `CONFIG_INVALID` if this machine
 * cannot listen on the host. `stop` accepts no new connections, closes idle and silent connections after `idleGraceMs`,
 * and closes all other connections after `drainMs`.
 */
export async function listen(server: Server, options: ListenOptions): Promise<ListeningServer> {
  supportHalfClose(server);
  const connections = new OpenConnections(server);
  await new Promise<void>((resolve, reject) => {
    server.once('error', (error) => reject(listenFailure(error, 'Port', options)));
    server.listen(
      { host: options.host, port: options.port, backlog, exclusive: true, reusePort: options.reusePort === true },
      resolve,
    );
  });
  const { port } = server.address() as AddressInfo;
  return {
    name: options.name,
    port,
    url: `${server instanceof TlsServer ? 'https' : 'http'}://${options.host.includes(':') ? `[${options.host}]` : options.host}:${port}`,
    stop: () => close(server, connections, options),
  };
}

/** Time between two checks for streams, and for connections that have become idle. */
const idleCheckMs = 50;

/**
 * Resolves when no connection waits to be accepted, because the system resets such connections when the port closes.
 * Node accepts one connection per turn of the event loop.
 */
async function acceptWaiting(server: Server): Promise<void> {
  let accepted = 0;
  const count = (): void => void accepted++;
  server.on('connection', count).on('drop', count);
  // This turn may be past the point at which the event loop accepts connections.
  await eventLoopRound();
  for (let before = -1; accepted > before && accepted <= backlog; await eventLoopRound()) before = accepted;
  server.off('connection', count).off('drop', count);
}

async function close(server: Server, connections: OpenConnections, options: ListenOptions): Promise<void> {
  const { drainMs, idleGraceMs: idleMs = 0, endStreams = () => {} } = options;
  endStreams();
  const streams = setInterval(endStreams, idleCheckMs);
  let overdue: NodeJS.Timeout | undefined;
  const deadline = setTimeout(() => {
    server.closeAllConnections();
    // This closes the connections that the server does not track, and the connections that it accepts after the
    // deadline.
    overdue = setInterval(() => connections.closeAll(), idleCheckMs);
  }, drainMs);
  let isGraceOver = false;
  const closeUnused = (): void => {
    if (!isGraceOver) return;
    server.closeIdleConnections();
    connections.closeSilent();
  };
  // Timers run before network events. After `setImmediate`, a connection whose request has arrived is not idle.
  const checks = setInterval(() => setImmediate(closeUnused), idleCheckMs);
  const grace = setTimeout(() => {
    isGraceOver = true;
  }, idleMs);
  server.prependListener('request', (_request, response) => {
    response.shouldKeepAlive = false;
    // Callers that still use their connections may be about to send the next request on another connection.
    isGraceOver = false;
    grace.refresh();
  });
  await acceptWaiting(server);
  try {
    await new Promise<void>((resolve) => {
      // `close` of an HTTP server would close idle connections immediately and lose requests that are already on their
      // way.
      if (idleMs > 0) NetServer.prototype.close.call(server, () => resolve());
      else server.close(() => resolve());
    });
  } finally {
    clearTimeout(deadline);
    clearTimeout(grace);
    clearInterval(checks);
    clearInterval(overdue);
    clearInterval(streams);
    if (idleMs > 0) server.close();
  }
}
