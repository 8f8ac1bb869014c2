import { Resolver } from 'node:dns/promises';
import type { Logger } from 'pino';
import { checkedAddress, distinctPeers, type PeerAddress, samePeers } from './peer-address.ts';
import type { PeerRegistry, PeersListener } from './peer-registry.ts';
import { systemSearchList } from './search-list.ts';

export interface DnsRegistryOptions {
  readonly name: string;
  /**
   * Port of the peers at all addresses of `name`. Without it, the SRV records of `name` contain hosts and ports (RFC
   * 2782).
   */
  readonly port?: number | undefined;
  /** The address family to which this process can send: A records for 4, AAAA records for 6. */
  readonly family: 4 | 6 | 'both';
  /** Most milliseconds between a response and the next query. A shorter TTL of A or AAAA records comes first. */
  readonly intervalMs: number;
  /** Name servers as `address:port`; by default those of the system. */
  readonly servers?: readonly string[] | undefined;
  /** Domains in which an unknown name is searched; by default those of the system. */
  readonly searchList?: () => Promise<readonly string[]>;
  readonly logger: Logger;
}

/** Timeout of a query in milliseconds, and number of attempts. */
const queryLimits = { timeout: 2_000, tries: 2 } as const;
/** Shortest time between two queries that a TTL causes, and between two that `refresh` does. */
const minPauseMs = 1_000;

/**
 * Peers from DNS, which is queried again when its records expire. A failure, an empty response or an invalid address
 * does not change the list. If the first query fails, the process starts without peers, because the name may only exist
 * once this process is running.
 */
export class DnsRegistry implements PeerRegistry {
  readonly name = 'DNS registry';
  readonly #options: DnsRegistryOptions;
  readonly #resolver = new Resolver(queryLimits);
  readonly #listeners = new Set<PeersListener>();
  #peers: readonly PeerAddress[] = [];
  #timer: NodeJS.Timeout | undefined;
  #stopped = false;
  #querying: Promise<void> | undefined;
  #refreshedMs = -Infinity;
  /** Of the last addresses. Node does not report the TTL of SRV records. */
  #ttlMs = Infinity;
  /** The last logged problem, so that it is not logged again at every interval. */
  #lastProblem: string | undefined;
  /** The name, with its domain of the search list, that had records last. */
  #nameInUse: string | undefined;

  private constructor(options: DnsRegistryOptions) {
    this.#options = options;
    if (options.servers !== undefined) this.#resolver.setServers(options.servers);
  }

  /** Sends the first query and starts the interval. */
  static async open(options: DnsRegistryOptions): Promise<DnsRegistry> {
    const registry = new DnsRegistry(options);
    await registry.#query();
    return registry;
  }

  peers(): readonly PeerAddress[] {
    return this.#peers;
  }

  onChange(listener: PeersListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  refresh(): Promise<void> | undefined {
    if (this.#stopped || this.#querying !== undefined) return this.#querying;
    if (performance.now() - this.#refreshedMs < minPauseMs) return undefined;
    this.#refreshedMs = performance.now();
    return this.#startQuery();
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    clearTimeout(this.#timer);
    this.#listeners.clear();
    this.#resolver.cancel();
  }

  #startQuery(): Promise<void> {
    clearTimeout(this.#timer);
    this.#querying = this.#query();
    return this.#querying;
  }

  async #query(): Promise<void> {
    const { name, intervalMs, logger } = this.#options;
    try {
      this.#update(await this.#resolve());
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      if (!this.#stopped && reason !== this.#lastProblem)
        logger.error({ asked: name, reason }, 'DNS returned no usable peers');
      this.#lastProblem = reason;
    }
    this.#querying = undefined;
    const pauseMs = Math.min(intervalMs, Math.max(minPauseMs, this.#ttlMs));
    if (!this.#stopped) this.#timer = setTimeout(() => void this.#startQuery(), pauseMs);
  }

  /**
   * Returns the peers in a stable order, because servers change the order of their records. Throws if there are none,
   * or if one is invalid.
   */
  async #resolve(): Promise<readonly PeerAddress[]> {
    const found = await this.#search();
    const peers = found.map((peer) => ({ ...peer, ...checkedAddress(peer.host, peer.port, this.#options.name) }));
    return distinctPeers(peers.sort(inOrder), this.#options.name);
  }

  /** Looks up the name itself, then in the domains of the search list, like the system's resolver. */
  async #search(): Promise<PeerAddress[]> {
    const { name, searchList = systemSearchList } = this.#options;
    try {
      return await this.#use(name);
    } catch (error) {
      if (name.endsWith('.') || !isUnknown(error, name) || this.#isOutage(error, name)) throw error;
      for (const domain of await searchList()) {
        try {
          return await this.#use(`${name}.${domain}`);
        } catch (reason) {
          if (this.#isOutage(reason, `${name}.${domain}`)) throw reason;
        }
      }
      throw error;
    }
  }

  async #use(name: string): Promise<PeerAddress[]> {
    const found = await this.#records(name);
    this.#nameInUse = name;
    return found;
  }

  /** Whether the name in use may still exist. A later domain can have another service of that name. */
  #isOutage(error: unknown, name: string): boolean {
    return name === this.#nameInUse && !isAbsent(error);
  }

  async #records(name: string): Promise<PeerAddress[]> {
    const { port, family } = this.#options;
    if (port === undefined) {
      const records = await this.#resolver.resolveSrv(name);
      return records.map(({ name: host, port: at, priority, weight }) => ({ host, port: at, priority, weight }));
    }
    const queries = [
      ...(family === 6 ? [] : [this.#resolver.resolve4(name, { ttl: true })]),
      ...(family === 4 ? [] : [this.#resolver.resolve6(name, { ttl: true })]),
    ];
    const found = await Promise.allSettled(queries);
    // Many hosts only have addresses of one family.
    const hosts = found.flatMap((response) => (response.status === 'fulfilled' ? response.value : []));
    // If there are none, fail with the error of the first query.
    if (hosts.length === 0) await queries[0];
    this.#ttlMs = 1_000 * Math.min(...hosts.map(({ ttl }) => ttl));
    return hosts.map(({ address }) => ({ host: address, port }));
  }

  #update(peers: readonly PeerAddress[]): void {
    this.#lastProblem = undefined;
    if (this.#stopped || samePeers(peers, this.#peers)) return;
    this.#peers = peers;
    this.#options.logger.info({ asked: this.#options.name, peers: peers.length }, 'the peers in DNS changed');
    for (const listener of this.#listeners) listener(peers);
  }
}

/** Sorts by priority first, so that the best record of a duplicate address is kept. */
function inOrder(a: PeerAddress, b: PeerAddress): number {
  const { priority: first = 0 } = a;
  const { priority: second = 0 } = b;
  if (first !== second) return first - second;
  return a.host === b.host ? a.port - b.port : a.host < b.host ? -1 : 1;
}

/** Whether the server reported that there is no such name or record. */
function isAbsent(error: unknown): boolean {
  return codeOf(error) === 'ENOTFOUND' || codeOf(error) === 'ENODATA';
}

/** For unknown names without a dot, some servers return other errors. */
function isUnknown(error: unknown, name: string): boolean {
  return isAbsent(error) || (!name.includes('.') && codeOf(error) !== 'ETIMEOUT');
}

function codeOf(error: unknown): unknown {
  return error instanceof Error && 'code' in error ? error.code : undefined;
}
