import dns, { type LookupAddress, type LookupOptions } from 'node:dns';
import type { LookupFunction } from 'node:net';
import { LRUCache } from 'lru-cache';

type Addresses = [LookupAddress, ...LookupAddress[]];

interface Name {
  last?: Addresses | undefined;
  /** What callers get while the system's resolver works on this name. */
  pending?: Promise<Addresses> | undefined;
}

/**
 * How long to wait for the resolver before the name's last addresses are used. This wait is part of the timeout for a
 * connection, which can be as short as 500 ms.
 */
const waitMs = 200;
/** A cluster has at most 1,024 processes, and TCP and UDP ask with different options. */
const maxNames = 4_096;

const names = new LRUCache<string, Name>({ max: maxNames, memoMethod: () => ({}) });

/**
 * Asks the system's resolver. If the resolver is slow or fails, returns the addresses that the name last had, so that a
 * name server cannot separate processes that know each other. A name that no longer exists is forgotten.
 */
export function lastingAddresses(host: string, { family = 0, hints = 0 }: LookupOptions): Promise<Addresses> {
  const name = names.memo(`${host} ${family} ${hints}`);
  // A query cannot be cancelled, and only two run at a time. More queries for the same name would pile up.
  name.pending ??= new Promise((resolve, reject) => {
    const { last } = name;
    const timer = last && setTimeout(resolve, waitMs, last);
    dns.lookup(host, { family, hints, all: true }, (error, found) => {
      clearTimeout(timer);
      name.pending = undefined;
      // The resolver reports a name without addresses as an error.
      if (error === null) name.last = found as Addresses;
      else if (error.code === 'ENOTFOUND') name.last = undefined;
      if (name.last === undefined) reject(error);
      else resolve(name.last);
    });
  });
  return name.pending;
}

/** Offers `lastingAddresses` as the `lookup` of a TCP socket. */
export const lastingLookup: LookupFunction = (host, options, callback) => {
  lastingAddresses(host, options).then(
    (all) => (options.all === true ? callback(null, all) : callback(null, all[0].address, all[0].family)),
    (error: NodeJS.ErrnoException) => callback(error, ''),
  );
};
