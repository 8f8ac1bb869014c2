/**
 * Communication of a rival's process with the benchmark: it gets the upstream's URL as argument, and sends its port as
 * a message.
 */
import type { Socket } from 'node:dgram';
import type { Server } from 'node:http';
import type { AddressInfo } from 'node:net';

export function upstreamFromArguments(): string {
  const [url] = process.argv.slice(2);
  if (url === undefined) throw new Error("Expected the upstream's URL as the argument.");
  return url;
}

/** Sends the port of `server` to the benchmark, and ends when the benchmark ends. */
export function announce(server: Server | Socket): void {
  const send = (): void =>
    void process.send?.({ type: 'ready', ports: { http: (server.address() as AddressInfo).port } });
  if ('listening' in server && server.listening) send();
  else server.once('listening', send);
  process.once('disconnect', () => process.exit(0));
}
