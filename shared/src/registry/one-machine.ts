import { BlockList, isIP } from 'node:net';

/** Addresses that do not belong to a single machine: unspecified, broadcast and multicast addresses. */
const notOneMachine = new BlockList();
notOneMachine.addSubnet('0.0.0.0', 8, 'ipv4');
notOneMachine.addSubnet('224.0.0.0', 4, 'ipv4');
notOneMachine.addAddress('255.255.255.255', 'ipv4');
notOneMachine.addAddress('::', 'ipv6');
notOneMachine.addSubnet('ff00::', 8, 'ipv6');

/**
 * Whether an IP address of family 4 or 6 can belong to a single machine. False for unspecified, broadcast and multicast
 * addresses.
 */
export function isOneMachine(address: string, family: number): boolean {
  return !notOneMachine.check(address, family === 6 ? 'ipv6' : 'ipv4');
}

const wildcards = new BlockList();
wildcards.addAddress('0.0.0.0', 'ipv4');
wildcards.addAddress('::', 'ipv6');

/**
 * Whether `host` means all addresses of a machine. A process can listen on such an address, but other processes cannot
 * connect to it.
 */
export function isWildcard(host: string): boolean {
  const family = isIP(host);
  return family !== 0 && wildcards.check(host, family === 6 ? 'ipv6' : 'ipv4');
}

/** Whether a process may be able to listen on `host`: a name, the address of a single machine, or all addresses. */
export function isListenable(host: string): boolean {
  const family = isIP(host);
  return family === 0 || isWildcard(host) || isOneMachine(host, family);
}
