import type { LookupFunction, Socket } from 'node:net';
import { buildConnector } from 'undici';
import { lastingLookup } from './lasting-lookup.ts';

type WriteCallback = (error?: Error | null) => void;

export interface ConnectorOptions {
  /** Longest time to open a connection. */
  readonly timeoutMs: number;
  /** Opens connections with certificates of our own, as `MutualTls` does. Default: the certificates of the system. */
  readonly tls?: { connector(timeoutMs: number, lookup?: LookupFunction): buildConnector.connector } | undefined;
  /** Resolves names. Default: `lastingLookup`. */
  readonly lookup?: LookupFunction;
  /** Called when the server closes a connection. */
  readonly onEnd?: (() => void) | undefined;
}

/** Returns a function that opens connections for HTTP/1.1. Those with TLS share their sessions. */
export function connector({
  timeoutMs,
  tls,
  lookup = lastingLookup,
  onEnd,
}: ConnectorOptions): buildConnector.connector {
  // The type also requires a port, which is taken from the URL.
  const options = { timeout: timeoutMs, lookup, allowH2: false } as buildConnector.BuildOptions;
  const connect = tls?.connector(timeoutMs, lookup) ?? buildConnector(options);
  return (address, done) =>
    connect(address, (...result) => {
      const [error, socket] = result;
      if (error === null) delayWriteErrors(socket);
      if (onEnd !== undefined) socket?.once('end', onEnd);
      done(...result);
    });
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
