import type { RequestListener, Server } from 'node:http';
import { createServer, type Http2ServerRequest, type Http2ServerResponse, type ServerHttp2Session } from 'node:http2';
import type { Socket } from 'node:net';
import { offerHttp2 } from '@grapevine/shared/http/offer-http2.ts';

/**
 * How much of the requests may be on its way, for each stream and for the whole connection. Node's default of 64 KB
 * would limit a stream of messages from another data centre to a few megabytes per second.
 */
const streamWindowBytes = 256 * 1024;
const connectionWindowBytes = 4 * 1024 * 1024;
/**
 * Megabytes of responses that may wait to be sent on one connection. Above this limit, Node refuses new calls on the
 * connection, and a gateway sends the calls of up to 100 clients on one connection. The limit lets each client have the
 * largest page, of 30 MB.
 */
const maxSessionMemory = 3_000;

/**
 * Serves HTTP/2, which gRPC needs, on the port of `server` too. The returned function asks clients to use another
 * connection for their next calls; connections close after their last call.
 */
export function serveHttp2(server: Server, app: RequestListener): () => void {
  const sessions = new Set<ServerHttp2Session>();
  // Node's classes for both versions have all members that are used here, but not the same types.
  const listener = app as unknown as (request: Http2ServerRequest, response: Http2ServerResponse) => void;
  const http2 = createServer({ settings: { initialWindowSize: streamWindowBytes }, maxSessionMemory }, listener);
  http2.on('session', (session) => {
    sessions.add(session);
    session.setLocalWindowSize(connectionWindowBytes);
    session.once('close', () => sessions.delete(session));
    // A lost connection also ends its calls, which report it.
    session.on('error', () => {});
  });
  offerHttp2(server, (socket: Socket) => {
    // A client that closes its side cannot end its requests separately, so it has disconnected.
    socket.allowHalfOpen = false;
    http2.emit('connection', socket);
  });
  const { closeAllConnections } = server;
  server.closeAllConnections = () => {
    closeAllConnections.call(server);
    for (const session of sessions) session.destroy();
  };
  return () => {
    for (const session of sessions) if (!session.closed) session.close();
  };
}
