import { once } from 'node:events';
import { readlink } from 'node:fs/promises';
import { createServer } from 'node:net';
import type { Stoppable } from '@grapevine/shared/process/lifecycle.ts';

/**
 * Tells the health check of the image (`deploy/healthcheck.mts`) which configured services do not run, one name per
 * line. The check cannot see that at their ports, because the image may run any choice of services.
 *
 * The socket is abstract (unix(7)), so it needs no writable directory. Its name has the namespace of the process,
 * because several containers may share the machine's network.
 */
export async function reportMissingServices(missing: () => readonly string[]): Promise<Stoppable> {
  const server = createServer((socket) => {
    socket.on('error', () => {});
    socket.end(missing().join('\n'), () => socket.destroy());
  });
  // A check whose connection cannot be accepted must not end the process.
  server.on('error', () => {});
  try {
    await once(server.listen(`\0grapevine-serve-${await readlink('/proc/self/ns/pid')}`), 'listening');
  } catch {
    // The system is not Linux, or another `serve` has the name. Neither happens in the image.
  }
  return { name: 'report of missing services', stop: async () => void server.close() };
}
