import { isIP } from 'node:net';
import { hostNameOf, isSameHost } from '@grapevine/shared/http/host-name.ts';

/** Names that nobody can register in the public DNS: without a dot, or in a domain for private networks. */
const privateName = /^[^.]*$|\.(localhost|local|internal|svc|home\.arpa)$/;

/**
 * Whether a `Host` header names the admin listener. The owner of any other name could point it at this machine (DNS
 * rebinding), and read the responses with a page in an operator's browser.
 */
export function isAdminHost(host: string | undefined, allowed: readonly string[]): boolean {
  const name = hostNameOf(host) ?? '';
  if (isIP(name.replace(/^\[(.*)\]$/, '$1')) !== 0 || privateName.test(name)) return true;
  return allowed.some((pattern) => isSameHost(pattern.toLowerCase(), name));
}
