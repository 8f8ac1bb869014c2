import type { LookupFunction } from 'node:net';
import { buildConnector } from 'undici';
import { delayWriteErrors } from './write-errors.ts';

export interface ConnectorOptions {
  /** Longest time to open a connection. */
  readonly timeoutMs: number;
  /** Opens connections with certificates of our own, as `MutualTls` does. Default: the certificates of the system. */
  readonly tls?: { connector(timeoutMs: number, lookup?: LookupFunction): buildConnector.connector } | undefined;
  /** Resolves names. Default: that of the system. */
  readonly lookup?: LookupFunction;
}

/** Returns a function that opens connections for HTTP/1.1. Those with TLS share their sessions. */
export function connector({ timeoutMs, tls, lookup }: ConnectorOptions): buildConnector.connector {
  // The type also requires a port, which is taken from the URL.
  const options = { timeout: timeoutMs, lookup, allowH2: false } as buildConnector.BuildOptions;
  const connect = tls?.connector(timeoutMs, lookup) ?? buildConnector(options);
  return (address, done) =>
    connect(address, (...result) => {
      const [error, socket] = result;
      if (error === null) delayWriteErrors(socket);
      done(...result);
    });
}
