import type { NamedUpstream } from '@grapevine/shared/config/gateway/all-upstreams.ts';
import {
  type InstancesConfig,
  type UpstreamOptions,
  upstreamOptions,
} from '@grapevine/shared/config/gateway/upstream-schema.ts';
import { forbiddenTarget } from '@grapevine/shared/http/forbidden-target.ts';
import { DnsRegistry } from '@grapevine/shared/registry/dns-registry.ts';
import { FileRegistry } from '@grapevine/shared/registry/file-registry.ts';
import type { PeerAddress } from '@grapevine/shared/registry/peer-address.ts';
import type { PeerRegistry } from '@grapevine/shared/registry/peer-registry.ts';
import type { Environment } from '@grapevine/shared/registry/resolver-rules.ts';
import type { Logger } from 'pino';
import { RefCountedMap } from '../../collections/ref-counted.ts';
import { type Rank, rankByWeight } from './ranked-choice.ts';

/** An instance's base URL, with its priority and weight. */
type Listed = Rank & { readonly url: string };

/** The current instances of an upstream. */
export interface InstanceSource {
  list(): readonly Listed[];
  /** Calls `listener` after every change until the returned function is called. */
  onChange(listener: () => void): () => void;
  readonly refresh?: PeerRegistry['refresh'];
}

/** An upstream's options, with the source of its instances opened. */
export type OpenUpstream = NamedUpstream & Omit<UpstreamOptions, 'instances'> & { readonly instances: InstanceSource };

type Discovered = Extract<InstancesConfig, { kind: string }>;

/** Finds the instances of upstreams. Equal configurations share one registry. */
export class Discovery {
  readonly #logger: Logger;
  readonly #environment: Environment;
  readonly #registries = new RefCountedMap<Promise<DiscoveredInstances>>((found) => {
    // If the registry could not be opened, there is nothing to stop.
    found.then((one) => one.stop()).catch(() => {});
  });

  constructor(logger: Logger, environment: Environment = {}) {
    this.#logger = logger;
    this.#environment = environment;
  }

  /**
   * Returns the upstreams with their sources, and adds the references to `resources`. All registries are opened
   * in parallel, so that slow DNS names do not exceed the time for a reload together. Throws `CONFIG_INVALID` for a
   * file that cannot be used.
   */
  async acquireAll(upstreams: readonly NamedUpstream[], resources: DisposableStack): Promise<readonly OpenUpstream[]> {
    const pending = upstreams.map(async (upstream) => {
      const options = upstreamOptions(upstream.config);
      return { ...upstream, ...options, instances: await this.#acquire(options.instances, resources) };
    });
    return await Promise.all(pending);
  }

  #acquire(config: InstancesConfig, resources: DisposableStack): InstanceSource | Promise<InstanceSource> {
    if (Array.isArray(config)) return staticSource(config);
    const open = (): Promise<DiscoveredInstances> => discover(config, this.#logger, this.#environment);
    return resources.use(this.#registries.acquire(JSON.stringify(config), open)).value;
  }
}

function staticSource(list: Exclude<InstancesConfig, Discovered>): InstanceSource {
  const entries = list.map((entry) => (typeof entry === 'string' ? { url: entry, weight: undefined } : entry));
  return { list: () => entries.map(({ url, weight }) => ({ url, ...rankByWeight(weight) })), onChange: () => () => {} };
}

async function discover(config: Discovered, logger: Logger, environment: Environment): Promise<DiscoveredInstances> {
  const registry =
    config.kind === 'file'
      ? FileRegistry.open({ path: config.path, logger })
      : DnsRegistry.open({ ...config, environment, logger });
  return new DiscoveredInstances(await registry, config.scheme, logger);
}

/**
 * Instances from a registry. A list that contains a forbidden address is ignored as a whole, and the previous list
 * stays.
 */
class DiscoveredInstances implements InstanceSource {
  readonly #registry: PeerRegistry;
  readonly #scheme: string;
  readonly #logger: Logger;
  readonly #listeners = new Set<() => void>();
  #list: readonly Listed[] = [];

  constructor(registry: PeerRegistry, scheme: string, logger: Logger) {
    this.#registry = registry;
    this.#scheme = scheme;
    this.#logger = logger;
    this.#update(registry.peers());
    registry.onChange((peers) => this.#update(peers));
  }

  list(): readonly Listed[] {
    return this.#list;
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  refresh(): Promise<void> | undefined {
    return this.#registry.refresh?.();
  }

  stop(): Promise<void> {
    this.#listeners.clear();
    return this.#registry.stop();
  }

  #update(peers: readonly PeerAddress[]): void {
    const reason = peers.map(({ host }) => forbiddenTarget(host)).find((one) => one !== undefined);
    if (reason !== undefined) {
      this.#logger.error({ reason }, 'cannot use the instances that were found; the previous ones remain in use');
      return;
    }
    this.#list = peers.map((peer) => ({ url: urlOf(peer, this.#scheme), ...rankByWeight(peer.weight), ...peer }));
    for (const listener of this.#listeners) listener();
  }
}

function urlOf({ host, port }: PeerAddress, scheme: string): string {
  return `${scheme}://${host.includes(':') ? `[${host}]` : host}:${port}`;
}
