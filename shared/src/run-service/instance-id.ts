import { hostname, networkInterfaces } from 'node:os';
import { isWildcard } from '../registry/one-machine.ts';

/** Where a process listens. */
export interface Listening {
  readonly host: string;
  readonly port: number;
}

/**
 * Returns an id that is unique among all monitored processes, such as `edge-1/10.0.0.5:8080`. An address alone is not
 * unique, because many processes listen on 0.0.0.0 or loopback, and containers on different hosts can have the same
 * address. A host name alone is not unique either, because network namespaces share the host name.
 */
export function instanceId({ host, port }: Listening): string {
  const isShared = isWildcard(host) || host === 'localhost' || host === '::1' || host.startsWith('127.');
  const address = isShared ? (outsideAddress() ?? host) : host;
  return `${hostname()}/${address.includes(':') ? `[${address}]` : address}:${port}`;
}

/** Returns the first address of this machine that is not loopback. */
function outsideAddress(): string | undefined {
  const addresses = Object.values(networkInterfaces()).flatMap((found) => found ?? []);
  return addresses.find(({ internal }) => !internal)?.address;
}
