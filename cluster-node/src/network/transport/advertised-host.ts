import type { NetworkInterfaceInfo } from 'node:os';
import { isWildcard } from '@grapevine/shared/registry/one-machine.ts';

export interface AdvertisedHost {
  readonly host: string;
  /** Other suitable addresses of this machine; empty if the configuration names the host. */
  readonly others: readonly string[];
}

/**
 * The host at which other nodes reach this node: `advertiseHost`, otherwise `host`. If the node listens on all
 * addresses, it is the machine's first address that is neither loopback nor link-local, with IPv4 before IPv6. A
 * machine without any such address uses loopback.
 */
export function advertisedHost(
  { host, advertiseHost }: { readonly host: string; readonly advertiseHost?: string | undefined },
  interfaces: NodeJS.Dict<readonly NetworkInterfaceInfo[]>,
): AdvertisedHost {
  const named = [advertiseHost, host].find((one) => one !== undefined && !isWildcard(one));
  if (named !== undefined) return { host: named, others: [] };
  const outside = Object.values(interfaces)
    .flatMap((addresses) => addresses ?? [])
    .filter(({ internal, address }) => !internal && !/^(fe80:|169\.254\.)/i.test(address));
  const ofFamily = (family: string): string[] =>
    outside.filter((one) => one.family === family).map(({ address }) => address);
  const [first, ...others] = [...ofFamily('IPv4'), ...(host.includes(':') ? ofFamily('IPv6') : [])];
  return { host: first ?? '127.0.0.1', others };
}
