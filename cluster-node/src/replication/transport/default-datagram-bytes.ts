import { platform } from 'node:os';

/** Fits every path without fragmentation: Ethernet leaves 1,472 bytes for UDP, tunnels a little less. */
const anyPath = 1_400;
/**
 * Up to this size, a datagram costs about the same whatever its size: one system call and one encryption. Larger
 * datagrams also mean larger segments, so fewer signatures have to be verified. A receive buffer of the usual 208 KiB
 * has room for a whole response.
 */
const loopback = 24_000;
/** Works on every system. BSDs, including macOS, send at most 9,216 bytes by default. */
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
