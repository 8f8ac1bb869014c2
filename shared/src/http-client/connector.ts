import type { LookupFunction } from 'node:net';
import { buildConnector } from 'undici';
import type { MutualTls } from '../http/mutual-tls.ts';

export interface ConnectorOptions {
  /** Longest time to open a connection. */
  readonly timeoutMs: number;
  /** Certificates for an https URL. Default: those of the system. */
  readonly tls?: MutualTls | undefined;
  /** Resolves names. Default: that of the system. */
  readonly lookup?: LookupFunction;
}

/** Returns a function that opens connections for HTTP/1.1. Those with TLS share their sessions. */
export function connector({ timeoutMs, tls, lookup }: ConnectorOptions): buildConnector.connector {
  if (tls !== undefined) return tls.connector(timeoutMs, lookup);
  // The type also requires a port, which is taken from the URL.
  return buildConnector({ timeout: timeoutMs, lookup, allowH2: false } as buildConnector.BuildOptions);
}
