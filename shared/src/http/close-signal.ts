import type { Socket } from 'node:net';

const closeSignals = new WeakMap<Socket, AbortSignal>();

/**
 * Returns a signal that is aborted when a connection closes. All requests of the connection share the signal, because
 * creating a signal costs more than a short request.
 */
export function closeSignal(socket: Socket): AbortSignal {
  return closeSignals.getOrInsertComputed(socket, watchClose);
}

function watchClose(socket: Socket): AbortSignal {
  if (socket.destroyed) return AbortSignal.abort();
  const closed = new AbortController();
  socket.once('close', () => closed.abort());
  return closed.signal;
}
