import type { Socket } from 'node:net';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { WebSocketServer } from 'ws';
import { withoutBearer } from '../../identify/bearer-subprotocol.ts';
import { Http1Request } from '../../listen/http1-exchange.ts';
import type { EdgeRequest, EdgeResponse } from '../../request/request-context.ts';
import type { LinkedSocket } from '../engines/links/linked-socket.ts';

/** Clients reconnect after this close code (RFC 6455 section 7.4.1). */
const goingAway = 1001;
/** Milliseconds for a client to read the last messages and confirm a close frame, before its connection is closed. */
const closeMs = 30_000;
/** What the client has sent after its request is still in its connection. */
const noBytes = Buffer.alloc(0);

/**
 * Completes the handshake of a client whose socket a BFF has accepted, or throws `BAD_REQUEST` for an invalid
 * handshake. `headers` are added to the response, as alternating names and values.
 */
export function acceptClient(
  socket: LinkedSocket,
  headers: readonly string[],
  request: EdgeRequest,
  response: EdgeResponse,
): void {
  if (!(request instanceof Http1Request)) throw new Error('only HTTP/1.1 has WebSockets');
  const options = {
    noServer: true,
    clientTracking: false,
    perMessageDeflate: false,
    autoPong: false,
    closeTimeout: closeMs,
    maxPayload: socket.maxMessageBytes,
    handleProtocols: () => socket.protocol || false,
  };
  const server = new WebSocketServer(options);
  server.on('headers', (lines) => {
    for (let at = 0; at < headers.length; at += 2) lines.push(`${headers[at]}: ${headers[at + 1]}`);
  });
  // `ws` would respond without the gateway's headers. It reports the error before `handleUpgrade` returns.
  server.on('wsClientError', ({ message }) => {
    request.context.setResponseHeader('sec-websocket-version', '13, 8');
    throw new GrapevineError('BAD_REQUEST', `${message}.`);
  });
  // `ws` would reject a token with characters that the name of a subprotocol may not have, such as `=`.
  request.headers['sec-websocket-protocol'] = withoutBearer(request.headers['sec-websocket-protocol']);
  if (request.context.isAccepted) server.on('headers', () => skipNextWrite(request.socket));
  // The function is not called if the client has disconnected.
  server.handleUpgrade(request, request.socket, noBytes, (webSocket) => {
    // The connection was paused after `connection_init`.
    if (request.context.isAccepted) request.socket.resume();
    socket.attach(webSocket, request.socket, request.context);
    // For the access log and the metrics. `ws` has written the response, and this head is never sent.
    response.writeHead(101, []);
    request.context.beginStream(endOf(socket));
  });
}

/**
 * `ws` takes over a connection only by responding to its handshake, but a client that the gateway has accepted already
 * has that response. This function drops the second response, and relies on `ws` sending it with a single `write`.
 */
function skipNextWrite(connection: Socket): void {
  const { write } = connection;
  connection.write = () => {
    connection.write = write;
    return true;
  };
}

/** A closure inside `acceptClient` would keep the server and the headers in memory. */
function endOf(socket: LinkedSocket): () => void {
  return () => socket.end(goingAway);
}
