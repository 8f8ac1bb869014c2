import { isIPv6 } from 'node:net';

/**
 * Groups of an IPv6 address that identify a customer's network, usually a /64. A customer can use any address inside
 * that network.
 */
const networkGroups = 4;

/** Returns the peer's address as text, with IPv4-mapped IPv6 written as IPv4. */
export function addressOf(remoteAddress: string | undefined): string {
  const address = remoteAddress ?? 'unknown';
  return address.startsWith('::ffff:') && address.includes('.') ? address.slice('::ffff:'.length) : address;
}

/** Returns the key under which requests are counted: an IPv4 address, or the /64 network of an IPv6 address. */
export function rateKeyOf(address: string): string {
  return address.includes(':') && isIPv6(address)
    ? `${expand(address).slice(0, networkGroups).join(':')}::/64`
    : address;
}

/** Returns the groups of an IPv6 address with `::` written out. Only the first half is exact. */
function expand(address: string): readonly string[] {
  const [head = '', tail = ''] = address.split('%', 1).join('').split('::', 2);
  const left = head === '' ? [] : head.split(':');
  const right = tail === '' ? [] : tail.split(':');
  // An IPv4 tail such as ::1.2.3.4 counts as two groups.
  const groups = left.length + right.length + (address.includes('.') ? 1 : 0);
  const zeros = new Array<string>(Math.max(0, 8 - groups)).fill('0');
  return [...left, ...zeros, ...right];
}
