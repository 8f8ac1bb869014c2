import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';

/**
 * Returns a signal that is aborted if the connection closes before the response is complete. Afterwards nothing needs the signal any more, and
 * aborting it would take longer than parsing a small request.
 */
export function disconnectSignal(response: ServerResponse): AbortSignal {
  const disconnected = new AbortController();
  response.once('close', () => {
    if (!response.writableFinished) disconnected.abort();
  });
  return disconnected.signal;
}

const closeSignals = new WeakMap<Socket, AbortSignal>();

/** Returns a signal that is aborted when a connection closes. All its requests share it, because creating one costs more than a short request. */
export function closeSignal(socket: Socket): AbortSignal {
  return closeSignals.getOrInsertComputed(socket, watchClose);
}

function watchClose(socket: Socket): AbortSignal {
  if (socket.destroyed) return AbortSignal.abort();
  const closed = new AbortController();
  socket.once('close', () => closed.abort());
  return closed.signal;
}
