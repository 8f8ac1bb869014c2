import { platform } from 'node:os';
import { maxDatagramBytes } from '../wire/limits.ts';

/**
 * The datagram size in bytes that fits every network path without fragmentation. Ethernet leaves 1,472 bytes for UDP,
 * and tunnels a little less.
 */
const anyPath = 1_400;
/**
 * The datagram size on loopback under Linux and Windows: the largest that UDP allows. A segment is pushed only if it
 * fits into one datagram. Otherwise each peer has to be nudged and to pull it, which makes a batch of 100 jobs a tenth
 * more expensive.
 */
const loopback = maxDatagramBytes;
/** The datagram size on loopback under other systems. BSDs, including macOS, send at most 9,216 bytes by default. */
const loopbackAnywhere = 8_192;

/**
 * Default for the largest datagram that a node sends if its socket is bound to `host`. A node that listens on loopback
 * has all its peers there.
 */
export function defaultDatagramBytes(host: string): number {
  const isLoopback = host === 'localhost' || host === '::1' || host.startsWith('127.');
  if (!isLoopback) return anyPath;
  return platform() === 'linux' || platform() === 'win32' ? loopback : loopbackAnywhere;
}
