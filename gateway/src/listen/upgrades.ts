import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { lingeringClose } from '../http/linger.ts';
import { announcedBytes } from '../limit/body-size.ts';
import type { EdgeApp } from './edge-app.ts';
import { type Http1Request, Http1Response } from './http1-exchange.ts';
import type { EdgeServer } from './protocol-errors.ts';

/**
 * Whether a request asks for a WebSocket. The gateway ignores other upgrades, as a server may (RFC 9110 section 7.8). A
 * handshake has no body: a body would be read as frames, or by an upstream as a request of its own.
 */
export function isWebSocketUpgrade({ method, httpVersion, headers }: IncomingMessage): boolean {
  if (announcedBytes({ headers }) > 0 || headers['transfer-encoding'] !== undefined) return false;
  return method === 'GET' && httpVersion === '1.1' && headers.upgrade?.toLowerCase() === 'websocket';
}

/**
 * Passes upgrade requests through the same steps as all other requests; Node reports upgrade requests separately, with
 * a bare socket. If a step rejects the upgrade, the client gets a response and the connection closes.
 */
export function handleUpgrades(server: EdgeServer, app: EdgeApp): void {
  server.on('upgrade', (request: Http1Request, socket: Duplex, head: Buffer) => {
    socket.on('error', () => socket.destroy());
    const response = new Http1Response(request);
    try {
      response.assignSocket(request.socket);
    } catch {
      // The upgrade request was sent before the previous response had finished. The two cannot share the connection.
      socket.destroy();
      return;
    }
    if (head.length > 0) socket.unshift(head);
    response.shouldKeepAlive = false;
    // After an upgrade, the server no longer passes `drain` on to the response. A long refusal would wait for that
    // event for ever.
    request.socket.on('drain', () => response.emit('drain'));
    response.once('finish', () => lingeringClose(socket));
    request.context.upgrade = socket;
    app(request, response);
  });
}
