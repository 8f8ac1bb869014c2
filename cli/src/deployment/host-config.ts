import { isIP } from 'node:net';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import type { Config } from '@grapevine/shared/config/schema.ts';
import { parseYaml } from '@grapevine/shared/files/parse-yaml.ts';
import { Document, isMap, isNode, isSeq, type YAMLSeq } from 'yaml';

/** What a host runs. A host can have several roles. */
export const roles = ['node', 'bff', 'gateway'] as const;
export type Role = (typeof roles)[number];

/** The sections of `grapevine.yaml` by which a host's roles are recognised. */
const sections: Readonly<Record<Role, readonly string[]>> = {
  node: ['node'],
  bff: ['bffWeb', 'bffMobile', 'bffService'],
  gateway: ['gateway'],
};

const introduction = ` Written by \`grapevine init\`. Your changes are kept: later runs only update the addresses of other hosts.
 Paths are relative to this directory if a service is started with it, as in \`grapevine serve --config DIRECTORY\`.
 The units for systemd override \`node.dataDir\`: their node keeps its data in /var/lib/grapevine/node.`;
/**
 * A running gateway rejects a new file that is a prefix of the previous file, because the file looks truncated. Without
 * this last line, removing the last cell or BFF in the file would have that effect.
 */
const lastLine = ' `grapevine init` ends the file with a comment, so that it never looks cut off.';

/** The certificate of the host, and the authority that issued the certificates of all hosts. */
const tls = { certFile: 'tls.pem', keyFile: 'tls.key', caFile: 'ca.pem' };
const gatewayPort = 8_443;
/** All gateways have this key, so that each gateway can respond to the ACME challenges of the other gateways. */
export const acmeKeyFile = 'acme.key';
export const processesFile = 'processes.json';

/**
 * Processes discover each other through their seeds. This many seeds are enough, and complete lists would have to be
 * copied to every host whenever a host is added.
 */
const enoughSeeds = 3;

/** The addresses that the configurations of a deployment contain. */
export interface Addresses {
  /** `host:port` of the nodes' gossip. */
  readonly gossip: readonly string[];
  readonly nodes: readonly string[];
  readonly web: readonly string[];
  readonly mobile: readonly string[];
  /** Empty if no host has this BFF, because the deployment was written by an earlier release. */
  readonly service: readonly string[];
}

/** Returns the file in which a gateway has the edge key of a cell. */
export function edgeKeyFileOf(cell: string): string {
  return `edge-${cell}.key`;
}

/** The `grapevine.yaml` of one host, with the comments and options that its users added. */
export class HostConfig {
  readonly host: string;
  /** Whether the host had a node before this run. */
  readonly hadNode: boolean;
  /** The addresses that this run has assigned to the file's lists. */
  readonly addresses = new Set<string>();
  /** Addresses that this run has removed, although the operator may have added them. */
  readonly doubtful = new Set<string>();
  readonly #lastAddresses: readonly string[] | undefined;
  readonly hadGateway: boolean;
  readonly #document: Document;
  /** The text of the file, as long as nothing has changed. */
  #text: string | undefined;

  /**
   * `host` is the name or IP address at which other hosts reach this host; `text` is its current file, if it has one.
   * `lastAddresses` are the `addresses` of the last run, if they are known. Any other address in a list is then the
   * operator's, and is kept.
   */
  constructor(host: string, text?: string, lastAddresses?: readonly string[]) {
    this.#lastAddresses = lastAddresses;
    this.host = host;
    this.#text = text;
    this.#document = text === undefined ? new Document({}) : parseYaml(text).document;
    if (text === undefined) this.#document.commentBefore = introduction;
    this.#document.comment ??= lastLine;
    this.hadNode = this.#document.has('node');
    this.hadGateway = this.#document.has('gateway');
  }

  get text(): string {
    return this.#text ?? this.#document.toString({ lineWidth: 0 });
  }

  get isChanged(): boolean {
    return this.#text === undefined;
  }

  /** Throws `CONFIG_INVALID`. */
  get config(): Config {
    return loadConfig({ file: `${this.host}/grapevine.yaml`, text: this.text, environment: {} });
  }

  get roles(): readonly Role[] {
    return roles.filter((role) => sections[role].some((section) => this.#document.has(section)));
  }

  /** The cell of the host's node and BFFs. */
  get cell(): string | undefined {
    const cell = this.#document.get('cell');
    return typeof cell === 'string' ? cell : undefined;
  }

  /** `gateway.cells` as it is written; empty if there are none. */
  get writtenCells(): Readonly<Record<string, { readonly edgeKeyFile?: string }>> {
    const found = this.#document.getIn(['gateway', 'cells']);
    return isMap(found) ? found.toJS(this.#document) : {};
  }

  /** Whether the host runs the BFF for services. Hosts of earlier releases have only bff-web and bff-mobile. */
  get hasServiceBff(): boolean {
    return this.#document.has('bffService');
  }

  /** Adds the sections of a role that the host does not have yet. `nodeName` is the name of its node. */
  addRole(role: Role, nodeName: string): void {
    if (this.roles.includes(role)) return;
    const isShared = this.roles.length > 0;
    if (role !== 'gateway') this.#setIfAbsent(['secrets', 'clusterKeyFile'], 'cluster.key');
    if (role !== 'node') this.#setIfAbsent(['secrets', 'edgeKeyFile'], 'edge.key');
    const host = listenHost(this.host);
    if (role === 'node') {
      this.#set(['node'], { name: nodeName, host, advertiseHost: this.host, dataDir: 'data', seeds: [], tls });
    } else if (role === 'bff') {
      this.#set(['bffWeb'], { host, mode: 'production', tls, seeds: [], nodeTls: tls });
      this.#set(['bffMobile'], { host, tls, seeds: [], nodeTls: tls });
      this.#set(['bffService'], { host, tls, seeds: [], nodeTls: tls });
    } else {
      this.#set(['gateway'], {
        host,
        port: gatewayPort,
        healthPath: '/healthz',
        // One worker per core would take the cores from the host's other processes.
        ...(isShared ? { workers: 1 } : {}),
        tls: { certFile: tls.certFile, keyFile: tls.keyFile },
        auth: { jwksFile: 'jwks.json', apiKeysFile: 'api-keys.json', revocationsFile: 'revoked.json' },
        upstreamTls: tls,
      });
    }
  }

  /** Adds the options by which bff-web sees all processes, unless the operator has set them. */
  addMonitoring(): void {
    if (this.roles.includes('bff')) this.#setIfAbsent(['bffWeb', 'processesFile'], processesFile);
    // An admin listener that the operator has opened stays unrestricted, because other machines may use all its
    // endpoints.
    if (!this.roles.includes('gateway') || this.config.gateway.adminHost !== '127.0.0.1') return;
    this.#setIfAbsent(['gateway', 'adminHost'], listenHost(this.host));
    this.#setIfAbsent(['gateway', 'adminLocalOnly'], true);
  }

  /**
   * The names in the gateway's automatic certificate; undefined if there is no such certificate, or the operator has
   * configured it.
   */
  get domains(): readonly string[] | undefined {
    const acme = this.config.gateway.tls?.acme;
    return acme?.accountKeyFile === acmeKeyFile ? acme.domains : undefined;
  }

  setDomains(domains: readonly string[]): void {
    const acme = ['gateway', 'tls', 'acme'];
    this.#setIfAbsent(['gateway', 'httpPort'], 8_080);
    // The systemd unit can write only below `/var/lib/grapevine`.
    this.#setIfAbsent(acme, { domains, folder: '/var/lib/grapevine/acme', accountKeyFile: acmeKeyFile });
    if (this.domains?.join() !== domains.join()) this.#set([...acme, 'domains'], domains);
  }

  joinCell(cell: string): void {
    if (this.cell !== cell) this.#set(['cell'], cell);
  }

  /** Sets the nodes that vote on the owners of work queues, if the host has a node without this setting. */
  setVoters(names: readonly string[]): void {
    if (this.#document.has('node')) this.#setIfAbsent(['node', 'queues', 'voters'], names);
  }

  /** Sets `pruneAfterSeconds` if the host has a new node. */
  setPruning(afterSeconds: number | undefined): void {
    const isNewNode = !this.hadNode && this.#document.has('node');
    if (isNewNode && afterSeconds !== undefined) this.#set(['node', 'pruneAfterSeconds'], afterSeconds);
  }

  /**
   * Updates the addresses of the nodes of the host's cluster. Here and in `connectBffs`, discovery by DNS or from a
   * file stays as it is.
   */
  connectNodes({ gossip, nodes }: Addresses): void {
    this.#setSeeds(['node', 'seeds'], gossip);
    this.#setSeeds(['bffWeb', 'seeds'], nodes);
    this.#setSeeds(['bffMobile', 'seeds'], nodes);
    this.#setSeeds(['bffService', 'seeds'], nodes);
  }

  /**
   * Updates the BFFs of a gateway: the BFFs of `cell`, or of the gateway's only cluster. Gateways do not discover BFFs
   * through seeds, so their lists must be complete.
   */
  connectBffs({ web, mobile, service }: Addresses, cell: string | undefined): void {
    const upstreams = cell === undefined ? ['gateway', 'upstreams'] : ['gateway', 'cells', cell, 'upstreams'];
    for (const [name, urls] of Object.entries({ web, mobile, service })) {
      const path = [...upstreams, name];
      if (urls.length === 0) continue;
      const instances = [...path, 'instances'];
      if (cell !== undefined || name === 'service' || !this.hadGateway) this.#setIfAbsent(path, []);
      this.#setList(this.#document.hasIn(instances) ? instances : path, urls);
    }
  }

  /**
   * Gives a gateway these cells instead of its only cluster, and removes any other cells that an earlier run has
   * written. New cells get the options in `known`, which come from another gateway. The cell `adopted` is the former
   * only cluster, and takes over that cluster's upstreams.
   */
  setCells(names: readonly string[], known: HostConfig['writtenCells'], adopted: string | undefined): void {
    const written = this.writtenCells;
    for (const [name, { edgeKeyFile }] of Object.entries(written)) {
      if (!names.includes(name) && edgeKeyFile === edgeKeyFileOf(name)) this.#delete(['gateway', 'cells', name]);
    }
    for (const name of names.filter((one) => !Object.hasOwn(written, one))) {
      const options = Object.hasOwn(known, name) ? known[name] : {};
      this.#set(['gateway', 'cells', name], { ...options, edgeKeyFile: edgeKeyFileOf(name) });
    }
    for (const name of ['web', 'mobile', 'service']) {
      const upstream = this.#document.getIn(['gateway', 'upstreams', name]);
      if (adopted !== undefined && isNode(upstream)) {
        this.#set(['gateway', 'cells', adopted, 'upstreams', name], upstream.toJS(this.#document));
      }
      this.#delete(['gateway', 'upstreams', name]);
    }
    const others = this.#document.getIn(['gateway', 'upstreams']);
    if (isMap(others) && others.items.length === 0) this.#delete(['gateway', 'upstreams']);
  }

  setCellOption(cell: string, option: 'hosts' | 'default', value: unknown): void {
    this.#set(['gateway', 'cells', cell, option], value);
  }

  #delete(path: readonly string[]): void {
    if (this.#document.hasIn(path) && this.#document.deleteIn(path)) this.#text = undefined;
  }

  #setSeeds(path: readonly string[], all: readonly string[]): void {
    this.#setList(path, all, Math.min(enoughSeeds, all.length));
  }

  /**
   * Sets a list to the addresses `all`, plus the operator's addresses. A list stays as it is if it has at least
   * `enough` of `all`, and no outdated address. Changes only the items, because the list may have comments, or an
   * anchor that other options refer to.
   */
  #setList(path: readonly string[], all: readonly string[], enough = all.length): void {
    const list = this.#listAt(path);
    if (list === undefined) return;
    for (const one of all) this.addresses.add(one);
    const current = list.items.map(String);
    const others = current.filter((one) => !all.includes(one));
    const own = others.filter((one) => this.#lastAddresses?.includes(one) === false);
    if (current.length - others.length >= enough && own.length === others.length) return;
    if (this.#lastAddresses === undefined) for (const one of others) this.doubtful.add(one);
    list.items = [...all, ...own].map((one) => list.items[current.indexOf(one)] ?? this.#document.createNode(one));
    this.#text = undefined;
  }

  #listAt(path: readonly string[]): YAMLSeq | undefined {
    const found = this.#document.getIn(path);
    return isSeq(found) ? found : undefined;
  }

  #setIfAbsent(path: readonly string[], value: unknown): void {
    if (!this.#document.hasIn(path)) this.#set(path, value);
  }

  #set(path: readonly string[], value: unknown): void {
    this.#document.setIn(path, this.#document.createNode(value, { aliasDuplicateObjects: false }));
    this.#text = undefined;
  }
}

/**
 * Returns the address to listen on: all addresses of the machine, because the address that other hosts use may be
 * translated by NAT, and the machine's own name may resolve to loopback.
 */
function listenHost(host: string): string {
  if (/^127\./.test(host)) return host;
  return isIP(host) === 6 ? '::' : '0.0.0.0';
}
