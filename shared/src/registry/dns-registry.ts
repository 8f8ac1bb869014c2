import { lookup, Resolver } from 'node:dns/promises';
import type { Logger } from 'pino';
import { checkedAddress, distinctPeers, type PeerAddress, samePeers } from './peer-address.ts';
import type { PeerRegistry, PeersListener } from './peer-registry.ts';
import { type Environment, isInHostsFile, type SearchRules, searchOrder, systemSearchRules } from './resolver-rules.ts';

export interface DnsRegistryOptions {
  readonly name: string;
  /**
   * Port of the peers at all addresses of `name`. Without a port, the SRV records of `name` contain hosts and ports
   * (RFC 2782).
   */
  readonly port?: number | undefined;
  /** The address family to which this process can send: A records for 4, AAAA records for 6. */
  readonly family: 4 | 6 | 'both';
  /** Most milliseconds between a response and the next query. A shorter TTL of A or AAAA records takes precedence. */
  readonly intervalMs: number;
  /** Name servers as `address:port`; by default the servers of the system. */
  readonly servers?: readonly string[] | undefined;
  /** The variables of the process, which can change the rules of the system's resolver. */
  readonly environment?: Environment | undefined;
  /** How a name is completed; by default as the system does. */
  readonly searchRules?: () => Promise<SearchRules>;
  readonly logger: Logger;
}

/** Timeout of a query in milliseconds, and number of attempts. */
const queryLimits = { timeout: 2_000, tries: 2 } as const;
/** Shortest time between two queries that are caused by a TTL, or by `refresh`. */
const minPauseMs = 1_000;

/**
 * Peers from DNS, which is queried again when its records expire. A failure, an empty response or an invalid address
 * does not change the list. If the first query fails, the process starts without peers, because the name may only exist
 * once this process is running.
 *
 * Names are tried in the system's order, but the system's resolver (getaddrinfo) gets only the names in the hosts file.
 * That resolver returns neither SRV records nor TTLs, and tries the next domain when a server fails. And its calls
 * cannot be cancelled: two calls that wait for a silent server would block every other lookup of the process.
 */
export class DnsRegistry implements PeerRegistry {
  readonly name = 'DNS registry';
  readonly #options: DnsRegistryOptions;
  #resolver = new Resolver(queryLimits);
  /** The system's name servers at the time when `#resolver` was created. */
  #systemServers = this.#resolver.getServers().join();
  readonly #listeners = new Set<PeersListener>();
  #peers: readonly PeerAddress[] = [];
  #timer: NodeJS.Timeout | undefined;
  #stopped = false;
  #querying: Promise<void> | undefined;
  #refreshedMs = -Infinity;
  /** The TTL of the last addresses. Node does not report the TTL of SRV records. */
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
   * Returns the peers in a stable order, because servers change the order of their records. Throws if there are no
   * peers, or if a peer is invalid.
   */
  async #resolve(): Promise<readonly PeerAddress[]> {
    const found = await this.#search();
    const peers = found.map((peer) => ({ ...peer, ...checkedAddress(peer.host, peer.port, this.#options.name) }));
    return distinctPeers(peers.sort(inOrder), this.#options.name);
  }

  /**
   * Returns the peers of the first name that has records. If no name has records, this method throws the error of the
   * name as written, or the first error if that name was not tried.
   */
  async #search(): Promise<PeerAddress[]> {
    const { name, port, servers, environment = {}, searchRules = () => systemSearchRules(environment) } = this.#options;
    if (port !== undefined && servers === undefined && (await isInHostsFile(name))) return this.#askSystem(port);
    if (servers === undefined) this.#followSystemServers();
    const errors = new Map<string, unknown>();
    for (const candidate of searchOrder(name, await searchRules())) {
      if (this.#stopped) break;
      try {
        const found = await this.#records(candidate);
        this.#nameInUse = candidate;
        return found;
      } catch (error) {
        if (this.#isOutage(error, candidate)) throw error;
        errors.set(candidate, error);
      }
    }
    throw errors.get(name) ?? errors.values().next().value;
  }

  /**
   * A resolver reads the system's name servers only when it is created. The resolver is kept while the name servers
   * stay the same, because it remembers which servers do not respond.
   */
  #followSystemServers(): void {
    const resolver = new Resolver(queryLimits);
    const servers = resolver.getServers().join();
    if (servers === this.#systemServers) return;
    this.#resolver = resolver;
    this.#systemServers = servers;
  }

  /** Whether the search must end, because `name` may exist. A later name can belong to another service. */
  #isOutage(error: unknown, name: string): boolean {
    return codeOf(error) === 'ETIMEOUT' || (name === this.#nameInUse && !isAbsent(error));
  }

  async #askSystem(port: number): Promise<PeerAddress[]> {
    const { name, family } = this.#options;
    const hosts = await lookup(name, { family: family === 'both' ? 0 : family, all: true });
    this.#ttlMs = Infinity;
    return hosts.map(({ address }) => ({ host: address, port }));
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
    // If there are no addresses, fail with the error of the first query.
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

function codeOf(error: unknown): unknown {
  return error instanceof Error && 'code' in error ? error.code : undefined;
}
