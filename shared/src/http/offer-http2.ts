import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { type TLSSocket, Server as TlsServer } from 'node:tls';

/** For the option `ALPNProtocols` of a server with TLS (RFC 7301), the preferred protocol first. */
export const offeredProtocols = ['h2', 'http/1.1'];

/**
 * For the option `ALPNCallback` of a server with TLS. Returns the first protocol of the client's list that the server
 * speaks. Node's `fetch` lists HTTP/1.1 first: with HTTP/2, `fetch` fails while more than 10 MB are being uploaded on a
 * connection.
 */
export function preferredProtocol({ protocols }: { readonly protocols: readonly string[] }): string | undefined {
  return protocols.find((protocol) => offeredProtocols.includes(protocol));
}

/** What a client of HTTP/2 sends first (RFC 9113 section 3.4). */
const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
const noBytes = Buffer.alloc(0);

type ServeConnection = (socket: Socket) => void;

/**
 * Passes the connections of clients that speak HTTP/2 to `serveHttp2`. With TLS, clients choose the version in the
 * handshake; without TLS, the version is recognized by a client's first bytes. All other connections stay with
 * `server`, as if it were alone. Call this function before anything else listens to the server's events. `serveHttp2`
 * must also close its connections when the server stops.
 */
export function offerHttp2(server: Server, serveHttp2: ServeConnection): void {
  const isTls = server instanceof TlsServer;
  const event = isTls ? 'secureConnection' : 'connection';
  // The first listener is Node's own.
  const [listener] = server.listeners(event);
  if (listener === undefined) throw new Error('The server does not serve HTTP/1.1.');
  server.removeAllListeners(event);
  const serveHttp1 = (socket: Socket): void => void Reflect.apply(listener, server, [socket]);
  if (isTls) {
    server.on(event, (socket: TLSSocket) => (socket.alpnProtocol === 'h2' ? serveHttp2 : serveHttp1)(socket));
  } else {
    recognizeVersions(server, serveHttp1, serveHttp2);
  }
}

function recognizeVersions(server: Server, serveHttp1: ServeConnection, serveHttp2: ServeConnection): void {
  /** Connections whose clients have not sent enough bytes to show their version of HTTP. */
  const undecided = new Set<Socket>();
  server.on('connection', (socket: Socket) => {
    let received: Buffer = noBytes;
    const decide = (): void => {
      undecided.delete(socket);
      socket.off('data', onData).off('end', onEnd).off('error', onError).off('timeout', onTimeout).off('close', decide);
      socket.setTimeout(0);
    };
    const onData = (chunk: Buffer): void => {
      received = received.length === 0 ? chunk : Buffer.concat([received, chunk]);
      const length = Math.min(received.length, preface.length);
      const isHttp2 = received.compare(preface, 0, length, 0, length) === 0;
      if (isHttp2 && length < preface.length) return;
      decide();
      socket.pause();
      socket.unshift(received);
      if (isHttp2) {
        serveHttp2(socket);
      } else {
        serveHttp1(socket);
        socket.resume();
      }
    };
    // The server treats these clients like clients whose first request is incomplete.
    const reject = (code: string): void => {
      decide();
      const error = Object.assign(new Error('No request arrived.'), { code });
      if (!server.emit('clientError', error, socket)) socket.destroy();
    };
    const onEnd = (): void => reject('HPE_INVALID_EOF_STATE');
    const onTimeout = (): void => reject('ERR_HTTP_REQUEST_TIMEOUT');
    const onError = (): void => void socket.destroy();
    undecided.add(socket);
    socket.on('data', onData).on('end', onEnd).on('error', onError).on('timeout', onTimeout).on('close', decide);
    socket.setTimeout(server.headersTimeout);
  });
  const { closeAllConnections } = server;
  server.closeAllConnections = () => {
    closeAllConnections.call(server);
    for (const socket of undecided) socket.destroy();
  };
}
