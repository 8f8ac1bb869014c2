import type { Duplex } from 'node:stream';

/**
 * Interval between two checks whether the peer still sends. Timeouts are measured in these ticks instead of elapsed
 * time, so that after a stall of the event loop, waiting data is read before the peer is treated as silent.
 */
const tickMs = 500;
/** Ticks without data after which the peer has read the response, or never will: 2 s. */
const maxIdleTicks = 4;
/** Maximum number of ticks to wait, even while data still arrives: 30 s. */
const maxTicks = 60;

/**
 * Writes the last bytes to a connection and closes it. Data that still arrives is discarded until the peer closes too,
 * pauses, or has sent for too long (RFC 9112 section 9.6). Unread bytes would reset the connection, and the client
 * could lose the response. `mayBeBehind` says that the peer may still have megabytes to read, so a pause does not show
 * that the peer has read everything.
 */
export function lingeringClose(socket: Duplex, lastBytes?: string | Uint8Array, mayBeBehind = false): void {
  if (socket.destroyed) return;
  // The peer may already have disconnected. Without a listener, its reset would end the process.
  socket.on('error', () => socket.destroy());
  let ticks = 0;
  let idleTicks = 0;
  const linger = setInterval(() => {
    ticks++;
    if (!mayBeBehind) idleTicks++;
    if (idleTicks >= maxIdleTicks || ticks >= maxTicks) socket.destroy();
  }, tickMs);
  socket.on('data', () => {
    idleTicks = 0;
  });
  socket.once('close', () => clearInterval(linger));
  if (lastBytes === undefined || socket.writableEnded) socket.end();
  else socket.end(lastBytes);
  socket.resume();
}
