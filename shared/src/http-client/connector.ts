import type { LookupFunction, Socket } from 'node:net';
import { buildConnector } from 'undici';
import type { Handshakes } from './handshakes.ts';
import { lastingLookup } from './lasting-lookup.ts';

type WriteCallback = (error?: Error | null) => void;

export interface ConnectorOptions {
  /** Longest time to open a connection. */
  readonly timeoutMs: number;
  /** With `tls`: longest time for the handshake, which then is not included in `timeoutMs`. */
  readonly handshakeMs?: number;
  /** With `handshakeMs`: lets the caller give up handshakes earlier. */
  readonly handshakes?: Handshakes;
  /** Opens connections with certificates of our own, as `MutualTls` does. Default: the certificates of the system. */
  readonly tls?: { connector(timeoutMs: number, lookup?: LookupFunction): buildConnector.connector } | undefined;
  /** Resolves names. Default: `lastingLookup`. */
  readonly lookup?: LookupFunction;
  /** Called when the server closes a connection. */
  readonly onEnd?: (() => void) | undefined;
}

/** Returns a function that opens connections for HTTP/1.1. Connections with TLS share their sessions. */
export function connector(options: ConnectorOptions): buildConnector.connector {
  const { onEnd } = options;
  const connect = plainOrSecure(options);
  return (address, done) =>
    connect(address, (...result) => {
      const [error, socket] = result;
      if (error === null) delayWriteErrors(socket);
      if (onEnd !== undefined) socket?.once('end', onEnd);
      done(...result);
    });
}

function plainOrSecure(options: ConnectorOptions): buildConnector.connector {
  const { timeoutMs, handshakeMs, handshakes, tls, lookup = lastingLookup } = options;
  // The type also requires a port, which is taken from the URL.
  const open = buildConnector({ timeout: timeoutMs, lookup, allowH2: false } as buildConnector.BuildOptions);
  if (tls === undefined) return open;
  const secure = tls.connector(handshakeMs ?? timeoutMs, lookup);
  if (handshakeMs === undefined) return secure;
  return (address, done) => {
    // `secure` refuses other protocols.
    if (address.protocol !== 'https:') return secure(address, done);
    open({ ...address, protocol: 'http:', port: address.port || '443' }, (...[error, httpSocket]) => {
      if (error !== null) return done(error, null);
      if (handshakes?.closed) {
        httpSocket.destroy();
        return done(new Error('the client has closed'), null);
      }
      secure({ ...address, httpSocket }, (...result) => {
        handshakes?.delete(httpSocket);
        done(...result);
      });
      handshakes?.add(httpSocket);
    });
  };
}

/**
 * Lets a socket read what has arrived before a failed write destroys it. A server that refuses an upload responds and
 * closes; the next write then fails while the response is still unread (RFC 9112 section 9.5).
 */
function delayWriteErrors(socket: Socket): void {
  const write = socket._write.bind(socket);
  const writev = socket._writev?.bind(socket);
  socket._write = (chunk, encoding, done) => write(chunk, encoding, afterReading(done));
  if (writev !== undefined) socket._writev = (chunks, done) => writev(chunks, afterReading(done));
}

/** The event loop reads its sockets between two immediates. */
function afterReading(done: WriteCallback): WriteCallback {
  return (error) => {
    if (error) setImmediate(() => setImmediate(done, error));
    else done();
  };
}
