import { isIP } from 'node:net';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import type { Config } from '@grapevine/shared/config/schema.ts';
import { parseYaml } from '@grapevine/shared/files/parse-yaml.ts';
import { Document, isSeq } from 'yaml';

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
 Paths are relative to this folder if a service is started with it, as in \`grapevine node --config FOLDER\`.`;

/** The certificate of the host, and the authority that issued those of all hosts. */
const tls = { certFile: 'tls.pem', keyFile: 'tls.key', caFile: 'ca.pem' };
const gatewayPort = 8_443;

/**
 * Processes find the others through their seeds. This many are enough, and longer lists would have to be copied to every
 * host whenever one is added.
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

/** The `grapevine.yaml` of one host, with the comments and options that its users added. */
export class HostConfig {
  readonly host: string;
  readonly #document: Document;
  /** The text of the file, as long as nothing has changed. */
  #text: string | undefined;

  /** `host` is the name or IP address at which the others reach this host; `text` is its current file, if it has one. */
  constructor(host: string, text?: string) {
    this.host = host;
    this.#text = text;
    this.#document = text === undefined ? new Document({}) : parseYaml(text).document;
    if (text === undefined) this.#document.commentBefore = introduction;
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

  /** Whether the host runs the BFF for services. Hosts of earlier releases have only the other two. */
  get hasServiceBff(): boolean {
    return this.#document.has('bffService');
  }

  /** Adds the sections of a role that the host does not have yet. `nodeName` is the name of its node. */
  addRole(role: Role, nodeName: string): void {
    if (this.roles.includes(role)) return;
    const isShared = this.roles.length > 0;
    if (role !== 'gateway') this.#set(['secrets', 'clusterKeyFile'], 'cluster.key');
    if (role !== 'node') this.#set(['secrets', 'edgeKeyFile'], 'edge.key');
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
        // Valid lists, which `connect` replaces.
        upstreamTls: tls,
        upstreams: { web: ['http://127.0.0.1:8081'], mobile: ['http://127.0.0.1:8082'] },
      });
    }
  }

  /** Sets the nodes that vote on the owners of work queues, if the host has a node without this setting. */
  setVoters(names: readonly string[]): void {
    const path = ['node', 'queues', 'voters'];
    if (this.#document.has('node') && !this.#document.hasIn(path)) this.#set(path, names);
  }

  /** Updates the addresses of other hosts. Discovery by DNS or from a file stays as it is. */
  connect({ gossip, nodes, web, mobile, service }: Addresses): void {
    this.#setSeeds(['node', 'seeds'], gossip);
    this.#setSeeds(['bffWeb', 'seeds'], nodes);
    this.#setSeeds(['bffMobile', 'seeds'], nodes);
    this.#setSeeds(['bffService', 'seeds'], nodes);
    // Gateways discover no BFFs, so their lists must be complete.
    this.#setList(['gateway', 'upstreams', 'web'], web);
    this.#setList(['gateway', 'upstreams', 'mobile'], mobile);
    if (service.length === 0) return;
    const path = ['gateway', 'upstreams', 'service'];
    if (this.#document.has('gateway') && !this.#document.hasIn(path)) this.#set(path, service);
    else this.#setList(path, service);
  }

  #setSeeds(path: readonly string[], all: readonly string[]): void {
    const current = this.#listAt(path) ?? [];
    const isEnough = current.length >= Math.min(enoughSeeds, all.length) && current.every((one) => all.includes(one));
    if (!isEnough) this.#setList(path, all);
  }

  #setList(path: readonly string[], all: readonly string[]): void {
    const current = this.#listAt(path);
    if (current === undefined || (current.length === all.length && current.every((one) => all.includes(one)))) return;
    this.#set(path, all);
  }

  #listAt(path: readonly string[]): readonly string[] | undefined {
    const found = this.#document.getIn(path);
    return isSeq(found) ? found.items.map(String) : undefined;
  }

  #set(path: readonly string[], value: unknown): void {
    this.#document.setIn(path, this.#document.createNode(value, { aliasDuplicateObjects: false }));
    this.#text = undefined;
  }
}

/**
 * Returns the address to listen on: all addresses of the machine, because the one at which others reach it may be
 * translated on the way, and its own name may resolve to loopback.
 */
function listenHost(host: string): string {
  if (/^127\./.test(host)) return host;
  return isIP(host) === 6 ? '::' : '0.0.0.0';
}
