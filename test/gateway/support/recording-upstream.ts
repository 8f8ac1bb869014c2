import { createServer, type IncomingHttpHeaders, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Duplex } from 'node:stream';

/** A request as the upstream received it. */
export interface Received {
  readonly method: string;
  readonly url: string;
  readonly headers: IncomingHttpHeaders;
  readonly rawHeaders: readonly string[];
  readonly body: string;
}

export type UpgradeHandler = (request: IncomingMessage, socket: Duplex) => void;
export type RequestHandler = (request: IncomingMessage, response: ServerResponse) => void;

/** A real HTTP server in place of a BFF. It records complete requests and responds as the test defines. */
export interface RecordingUpstream {
  readonly url: string;
  readonly port: number;
  readonly received: readonly Received[];
  /** Number of requests whose head has arrived, complete or not. */
  readonly started: () => number;
  /** How many of them were health checks at the default path. */
  readonly checks: () => number;
  /** Number of requests that broke off before their response was complete. */
  readonly aborted: () => number;
  respondWith(handler: RequestHandler): void;
  /** Requests for a WebSocket. */
  readonly upgrades: readonly IncomingMessage[];
  upgradeWith(handler: UpgradeHandler): void;
  /** Stops immediately, closing every connection. */
  stop(): Promise<void>;
}

const defaultHandler: RequestHandler = (request, response) => {
  request
    .resume()
    .once('end', () => response.writeHead(200, { 'content-type': 'application/json' }).end('{"ok":true}'));
};

export async function startRecordingUpstream(port = 0): Promise<RecordingUpstream> {
  const received: Received[] = [];
  let handler = defaultHandler;
  let started = 0;
  let checks = 0;
  let aborted = 0;
  const server = createServer((request, response) => {
    started++;
    if (request.url === '/readyz') checks++;
    response.once('close', () => {
      if (!response.writableFinished) aborted++;
    });
    const chunks: Buffer[] = [];
    request.on('data', (chunk: Buffer) => chunks.push(chunk));
    request.once('end', () => {
      const { method = '', url = '', headers, rawHeaders } = request;
      received.push({ method, url, headers, rawHeaders, body: Buffer.concat(chunks).toString() });
    });
    handler(request, response);
  });
  await new Promise<void>((resolve) => {
    server.listen(port, '127.0.0.1', resolve);
  });
  const sockets = new Set<Duplex>();
  const upgrades: IncomingMessage[] = [];
  let upgrade: UpgradeHandler = (_request, socket) => void socket.end('HTTP/1.1 400 Bad Request\r\n\r\n');
  server.on('upgrade', (request, socket) => {
    upgrades.push(request);
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
    upgrade(request, socket);
  });
  const address = server.address() as AddressInfo;
  return {
    url: `http://127.0.0.1:${address.port}`,
    port: address.port,
    received,
    started: () => started,
    checks: () => checks,
    aborted: () => aborted,
    respondWith: (next) => {
      handler = next;
    },
    upgrades,
    upgradeWith: (next) => {
      upgrade = next;
    },
    stop: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        server.closeAllConnections();
        for (const socket of sockets) socket.destroy();
      }),
  };
}
