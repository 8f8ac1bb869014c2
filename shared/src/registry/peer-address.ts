import { isIP } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import { GrapevineError } from '../errors/grapevine-error.ts';
import { isOneMachine } from './one-machine.ts';

/** The checked address of a peer: a host name or the IP address of a single machine, and a port. */
export interface PeerAddress {
  readonly host: string;
  readonly port: number;
  /**
   * From an SRV record (RFC 2782): use the lowest priority that works, and share the load by weight within that
   * priority.
   */
  readonly priority?: number;
  /** From an SRV record or a file. */
  readonly weight?: number;
}

/**
 * Maximum number of peers in one registry, like the limit for seeds. One reachable peer is enough to find all other
 * peers.
 */
export const maxPeers = 1_024;

/** As in SRV records. */
export const maxWeight = 65_535;

const hostPattern = /^[A-Za-z0-9._:-]{1,253}$/;

/**
 * Checks an address. Throws `CONFIG_INVALID` if the host is neither a name nor the address of a single machine, or if
 * the port is not between 1 and 65535. `source` is the start of the error message.
 */
export function checkedAddress(host: string, port: number, source: string): PeerAddress {
  const family = isIP(host);
  const isUsable = family === 0 ? isName(host) : isOneMachine(host, family);
  if (!hostPattern.test(host) || !isUsable) {
    throw invalid(`${source}: found the host ${quoted(host)}, expected a host name or the IP address of one machine.`);
  }
  if (!Number.isInteger(port) || port < 1 || port > 65_535) {
    throw invalid(`${source}: found the port ${port}, expected 1 to 65535.`);
  }
  return { host, port };
}

/** Parses `host:port` or `[IPv6 address]:port`. Throws `CONFIG_INVALID`. `source` is the start of the error message. */
export function parsePeerAddress(text: string, source: string): PeerAddress {
  const [, bracketed, plain, port] = /^(?:\[([^\]]*)\]|([^:]*)):(\d{1,5})$/.exec(text) ?? [];
  const host = bracketed ?? plain;
  if (host === undefined) throw invalid(`${source}: found ${quoted(text)}, expected host:port.`);
  return checkedAddress(host, Number(port), source);
}

/** Keeps the first of equal addresses, and the order. Throws `CONFIG_INVALID` for more than `maxPeers`. */
export function distinctPeers(peers: readonly PeerAddress[], source: string): readonly PeerAddress[] {
  const byText = new Map<string, PeerAddress>();
  for (const peer of peers) byText.getOrInsert(`${peer.host} ${peer.port}`, peer);
  if (byText.size > maxPeers) throw invalid(`${source}: found ${byText.size} peers, expected at most ${maxPeers}.`);
  return [...byText.values()];
}

/** Whether both lists have the same peers with the same ranks in the same order. */
export function samePeers(a: readonly PeerAddress[], b: readonly PeerAddress[]): boolean {
  return a.length === b.length && a.every((peer, i) => isDeepStrictEqual(peer, b[i]));
}

/** URLs read a host that ends in a number as an IPv4 address, also in octal or as one number, or reject such a host. */
function isName(host: string): boolean {
  return URL.parse(`http://${host}`)?.hostname === host.toLowerCase();
}

/** Shortens a text and quotes it, so that it fits on one line. */
function quoted(text: string): string {
  return JSON.stringify(text.slice(0, 80));
}

function invalid(message: string): GrapevineError {
  return new GrapevineError('CONFIG_INVALID', message);
}
