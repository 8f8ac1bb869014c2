import type { Socket } from 'node:dgram';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';

/** Sends the port of `server` to the benchmark, and ends when the benchmark ends. */
export function announce(server: Server | Socket): void {
  const send = (): void =>
    void process.send?.({ type: 'ready', ports: { http: (server.address() as AddressInfo).port } });
  if ('listening' in server && server.listening) send();
  else server.once('listening', send);
  process.once('disconnect', () => process.exit(0));
}
