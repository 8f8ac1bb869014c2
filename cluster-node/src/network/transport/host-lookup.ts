import { type LookupAddress, V4MAPPED } from 'node:dns';
import { isIP } from 'node:net';
import { lastingAddresses } from '@grapevine/shared/http-client/lasting-lookup.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { isOneMachine } from '@grapevine/shared/registry/one-machine.ts';
import { LRUCache } from 'lru-cache';

export type LookupCallback = (error: NodeJS.ErrnoException | null, address: string, family: number) => void;

/** Queries the system's resolver. Rejects with an error that has a code if there is no such host. */
export type Resolve = (host: string, family: number) => Promise<LookupAddress>;

/** For IPv6 sockets, hosts that only have an IPv4 address are returned in mapped form. */
export const systemResolve: Resolve = (host, family) =>
  lastingAddresses(host, { family, hints: family === 6 ? V4MAPPED : 0 }).then(([first]) => first);

/**
 * Maps an IPv4 address for an IPv6 socket (RFC 4291, section 2.5.5.2), since a socket that listens on `::` supports
 * both.
 */
function mapped({ address }: LookupAddress): LookupAddress {
  return { address: `::ffff:${address}`, family: 6 };
}

/**
 * How long results are cached, in milliseconds. A node that moved is found after this time, and 1,000 datagrams per
 * second to one node need only one query.
 */
const cacheMs = 5_000;
/** Limit for cached hosts: more than a cluster has nodes. */
const maxHosts = 1_024;

/**
 * Resolves host names for a UDP socket and caches the results, including failures. Without the cache, every datagram to
 * a name would occupy one of the process's four threads for DNS, and disk writes would wait behind them.
 */
export class HostLookup {
  readonly #resolve: Resolve;
  readonly #clock: Clock;
  readonly #results = new LRUCache<string, { untilMs: number; result: Promise<LookupAddress> }>({ max: maxHosts });
  /** IP addresses that were checked, in the form that the socket needs. */
  readonly #addresses = new LRUCache<string, LookupAddress>({ max: maxHosts });

  constructor(resolve: Resolve, clock: Clock) {
    this.#resolve = resolve;
    this.#clock = clock;
  }

  /**
   * Implements `lookup` of `dgram.createSocket`. Calls back immediately for IP addresses. `family` is 4 or 6. Rejects
   * addresses that do not belong to a single machine with `EADDRNOTAVAIL`, so that neither a member record nor a name
   * server can make a node send to many machines.
   */
  lookup(host: string, family: number, callback: LookupCallback): void {
    const known = this.#addresses.get(host);
    if (known !== undefined) {
      callback(null, known.address, known.family);
      return;
    }
    const ipFamily = isIP(host);
    if (ipFamily !== 0) {
      const own = { address: host, family: ipFamily };
      this.#returnAddress(host, ipFamily < family ? mapped(own) : own, callback);
      return;
    }
    this.#resultFor(host, family).then(
      (result) => this.#returnAddress(result.address, result, callback),
      (error: NodeJS.ErrnoException) => callback(error, '', 0),
    );
  }

  #returnAddress(host: string, result: LookupAddress, callback: LookupCallback): void {
    const { address, family } = result;
    if (!isOneMachine(address, family)) {
      callback(
        Object.assign(new Error(`${address} is not the address of a single machine`), { code: 'EADDRNOTAVAIL' }),
        '',
        0,
      );
      return;
    }
    this.#addresses.set(host, result);
    callback(null, address, family);
  }

  #resultFor(host: string, family: number): Promise<LookupAddress> {
    const known = this.#results.get(host);
    if (known !== undefined && this.#clock.monotonicMs() < known.untilMs) return known.result;
    // `cacheMs` counts from the arrival of the result. Queries to a silent name server take longer than `cacheMs`, and
    // would pile up.
    const fresh = { untilMs: Number.POSITIVE_INFINITY, result: this.#resolve(host, family) };
    const startExpiry = (): void => {
      fresh.untilMs = this.#clock.monotonicMs() + cacheMs;
    };
    fresh.result.then(startExpiry, startExpiry);
    this.#results.set(host, fresh);
    return fresh.result;
  }
}
