import type { NodeConfig } from '@grapevine/shared/config/schema.ts';
import { DnsRegistry } from '@grapevine/shared/registry/dns-registry.ts';
import { FileRegistry } from '@grapevine/shared/registry/file-registry.ts';
import { isWildcard } from '@grapevine/shared/registry/one-machine.ts';
import type { PeerRegistry } from '@grapevine/shared/registry/peer-registry.ts';
import type { Environment } from '@grapevine/shared/registry/resolver-rules.ts';
import type { Logger } from 'pino';
import { StaticRegistry } from './static-registry.ts';

/** Opens the registry that the configuration selects. Throws `CONFIG_INVALID` if it cannot be used. */
export async function openRegistry(
  { host, registry, seeds }: NodeConfig,
  logger: Logger,
  environment: Environment,
): Promise<PeerRegistry> {
  switch (registry.kind) {
    case 'static':
      return new StaticRegistry(seeds);
    case 'file':
      return FileRegistry.open({ path: registry.path, logger });
    case 'dns':
      return DnsRegistry.open({ ...registry, family: familyOf(host), environment, logger });
  }
}

/** The address family to which a node that listens on `host` can send. */
function familyOf(host: string): 4 | 6 | 'both' {
  if (!host.includes(':')) return 4;
  return isWildcard(host) ? 'both' : 6;
}
