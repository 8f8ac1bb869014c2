import type { Server } from 'node:http';
import type { AddressLimit } from './address-limit.ts';
import type { WarnClosed } from './closed-connections.ts';

/**
 * Closes new connections of an address that already has the maximum number. Returns a function with the number of
 * closed connections, including connections over the limit for all clients together.
 */
export function limitConnections(server: Server, limit: AddressLimit, warnClosed: WarnClosed): () => number {
  let closed = 0;
  server.on('drop', (dropped?: { readonly remoteAddress?: string }) => {
    closed++;
    warnClosed('gateway.maxConnections', dropped?.remoteAddress);
  });
  server.on('connection', (socket) => {
    const leave = limit.open(socket.remoteAddress);
    if (leave !== undefined) return void socket.once('close', leave);
    closed++;
    warnClosed('gateway.maxConnectionsPerAddress', socket.remoteAddress);
    socket.destroy();
  });
  return () => closed;
}
