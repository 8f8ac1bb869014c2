import { lookup as systemLookup } from 'node:dns';
import { BlockList, isIP, type LookupFunction } from 'node:net';
import { lastingLookup } from '../http-client/lasting-lookup.ts';

/**
 * Link-local addresses (RFC 3927, RFC 4291 section 2.5.6) and the metadata addresses of clouds that use other
 * addresses. Metadata services return credentials to every process on the machine. No upstream has such an address, so
 * a request to such an address is an attempt to make the gateway fetch these credentials (SSRF).
 */
const forbidden = new BlockList();
forbidden.addSubnet('169.254.0.0', 16, 'ipv4');
forbidden.addSubnet('fe80::', 10, 'ipv6');
forbidden.addAddress('fd00:ec2::254', 'ipv6');
forbidden.addAddress('100.100.100.200', 'ipv4');
const forbiddenNames = /^metadata(\.google\.internal)?\.?$/i;

/** Returns why requests to `host`, a name or an address as in a URL, are forbidden; undefined if they are allowed. */
export function forbiddenTarget(host: string): string | undefined {
  const [bare = ''] = host.replace(/^\[|\]$/g, '').split('%', 1);
  const family = isIP(bare);
  const isForbidden = family === 0 ? forbiddenNames.test(bare) : forbidden.check(bare, family === 6 ? 'ipv6' : 'ipv4');
  return isForbidden ? `${host} is a link-local or metadata address, and requests to it are forbidden` : undefined;
}

/**
 * Returns a `lookup` for sockets that fails for names with an address that must not be connected to: `reasonAgainst`
 * returns why. The socket then connects to an address that was checked, whatever the name resolves to later.
 */
export function checkedLookup(
  reasonAgainst: (host: string) => string | undefined,
  lookup: LookupFunction = systemLookup as LookupFunction,
): LookupFunction {
  return (hostname, options, callback) => {
    lookup(hostname, options, (error, address, family) => {
      const found = typeof address === 'string' ? [address] : (address ?? []).map((one) => one.address);
      const reason = error === null ? found.map(reasonAgainst).find((one) => one !== undefined) : undefined;
      callback(reason === undefined ? error : new Error(`${hostname}: ${reason}`), address, family);
    });
  };
}

/** Resolves names like `lastingLookup`, but fails for names that resolve to a forbidden address. */
export const guardedLookup = checkedLookup(forbiddenTarget, lastingLookup);
