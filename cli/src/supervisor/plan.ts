import type { Config } from '@grapevine/shared/config/schema.ts';
import { CommandError } from '../command-error.ts';
import { chooseVoters } from '../voters.ts';

/** A workspace with a `main.ts`. */
export type ServiceName = 'cluster-node' | 'bff-web' | 'bff-mobile' | 'bff-service' | 'gateway' | ClientServiceName;
/** Services that are clients of the gateway. */
export type ClientServiceName = 'webhooks' | 'bridge';

export interface PortUse {
  readonly protocol: 'tcp' | 'udp';
  readonly host: string;
  readonly port: number;
  /** What the port is used for, as error messages name it: `gateway` or `node-2 gossip`, for example. */
  readonly use: string;
}

/** One child process. */
export interface ProcessPlan {
  readonly name: string;
  readonly service: ServiceName;
  /** Configuration set by the supervisor. It overrides the file and the user's environment. */
  readonly environment: Readonly<Record<string, string>>;
  readonly ports: readonly PortUse[];
  /** Base URL for callers. */
  readonly http: string;
  /** `host:port` of the gossip socket. */
  readonly udp?: string;
  /** URL that returns 200 once the process is ready. */
  readonly readiness: string;
  /** Time that its configuration asks for a graceful shutdown, in milliseconds. */
  readonly stopMs?: number;
}

export interface ClusterPlan {
  readonly gateway: string;
  readonly admin: string;
  /** The nodes that vote on the owners of work queues. */
  readonly voters: readonly string[];
  /** Started in this order and stopped in reverse, so that a layer stops before the layer that it calls. */
  readonly stages: readonly (readonly ProcessPlan[])[];
}

export interface PlanOptions {
  readonly nodes: number;
  readonly basePort: number;
  /** Absolute path. */
  readonly dataDir: string;
  readonly config: Config;
}

/**
 * Limit of nodes on one machine: more would only compete for its cores. The port ranges of nodes are large enough for
 * 99.
 */
export const maxNodes = 32;
/** The gateway's default port. All other ports have a fixed distance to it. */
export const defaultBasePort = 8_080;

/** Time that the gateway needs to stop after its open requests have ended, in milliseconds. */
const afterDrainMs = 5_000;

const adminOffset = 1_000;
const webOffset = 1;
const mobileOffset = 2;
const serviceOffset = 3;
const webhooksOffset = 4;
const bridgeOffset = 5;
export const nodeHttpOffset = -980;
export const nodeUdpOffset = -880;

/** Base ports that keep all other ports between 1,024 (below needs privileges) and 65,535. */
const minBasePort = 1_024 - nodeHttpOffset;
const maxBasePort = 65_535 - adminOffset;

/**
 * Returns the processes of a local cluster and their ports: the gateway at `basePort`, its admin listener at `basePort`
 * + 1,000, the BFFs at + 1, + 2 and + 3, node i at - 980 + i (HTTP) and - 880 + i (UDP). If the configuration has
 * endpoints for webhooks, their service runs as well, at + 4, and at + 5 the bridge, if there are routes.
 */
export function planCluster({ nodes, basePort, dataDir, config }: PlanOptions): ClusterPlan {
  requireBetween('--nodes', nodes, 1, maxNodes);
  requireBetween('--base-port', basePort, minBasePort, maxBasePort);
  const secrets = secretsSettings(dataDir);
  const numbers = Array.from({ length: nodes }, (_, index) => index + 1);
  const nodePlans = numbers.map((number) => planNode(number, numbers, { basePort, dataDir, config, secrets }));
  const seeds = setting(nodePlans.map((node) => node.http));
  const admin = urlOf(config.gateway.adminHost, basePort + adminOffset);
  const forBffs = { secrets, seeds, tlsOfNodes: config.node.tls };
  const web = planBff('bff-web', config.bffWeb, basePort + webOffset, forBffs, {
    GRAPEVINE_BFF_WEB__GATEWAY_METRICS: setting(config.bffWeb.gatewayMetrics ?? `${admin}/metrics`),
  });
  const mobile = planBff('bff-mobile', config.bffMobile, basePort + mobileOffset, forBffs);
  const service = planBff('bff-service', config.bffService, basePort + serviceOffset, forBffs);
  const { bffWeb, bffMobile, bffService } = config;
  const upstreamTls = config.gateway.upstreamTls ?? bffWeb.tls ?? bffMobile.tls ?? bffService.tls;
  const gateway: ProcessPlan = {
    name: 'gateway',
    service: 'gateway',
    environment: {
      ...secrets,
      GRAPEVINE_GATEWAY__AUTH__JWKS_FILE: setting(`${secretsDir(dataDir)}/jwks.json`),
      GRAPEVINE_GATEWAY__AUTH__API_KEYS_FILE: setting(apiKeysFile(dataDir)),
      GRAPEVINE_GATEWAY__AUTH__REVOCATIONS_FILE: setting(`${secretsDir(dataDir)}/revoked.json`),
      GRAPEVINE_GATEWAY__PORT: setting(basePort),
      // All services share this machine's cores; more workers would take them from the nodes.
      GRAPEVINE_GATEWAY__WORKERS: setting(config.gateway.workers === 'auto' ? 1 : config.gateway.workers),
      GRAPEVINE_GATEWAY__ADMIN_PORT: setting(basePort + adminOffset),
      ...(upstreamTls === undefined ? {} : { GRAPEVINE_GATEWAY__UPSTREAM_TLS: setting(upstreamTls) }),
      GRAPEVINE_GATEWAY__UPSTREAMS__WEB: setting([web.http]),
      GRAPEVINE_GATEWAY__UPSTREAMS__MOBILE: setting([mobile.http]),
      GRAPEVINE_GATEWAY__UPSTREAMS__SERVICE: setting([service.http]),
    },
    ports: [
      { protocol: 'tcp', host: config.gateway.host, port: basePort, use: 'gateway' },
      { protocol: 'tcp', host: config.gateway.adminHost, port: basePort + adminOffset, use: 'gateway admin' },
    ],
    http: urlOf(config.gateway.host, basePort, config.gateway.tls === undefined ? 'http' : 'https'),
    readiness: `${admin}/readyz`,
    stopMs: config.gateway.drainMs + afterDrainMs,
  };
  const planClient = (name: ClientServiceName, parts: object, offset: number): ProcessPlan[] =>
    Object.keys(parts).length === 0 ? [] : [planClientService(name, config, basePort + offset, dataDir, gateway.http)];
  const clients = [
    ...planClient('webhooks', config.webhooks.endpoints, webhooksOffset),
    ...planClient('bridge', config.bridge.routes, bridgeOffset),
  ];
  const stages = [nodePlans, [web, mobile, service], [gateway], ...(clients.length === 0 ? [] : [clients])];
  return { gateway: gateway.http, admin, voters: votersAmong(numbers, config), stages };
}

/** Returns the numbers of the nodes whose directories are among `names`, the entries of a cluster's data directory. */
export function nodeNumbers(names: readonly string[]): number[] {
  return names.flatMap((name) => /^node-(\d+)$/.exec(name)?.[1] ?? []).map(Number);
}

export function secretsDir(dataDir: string): string {
  return `${dataDir}/secrets`;
}

export function apiKeysFile(dataDir: string): string {
  return `${secretsDir(dataDir)}/api-keys.json`;
}

/** The file with the token of a service that is a client of the gateway. */
export function clientTokenFile(dataDir: string, name: ClientServiceName): string {
  return `${secretsDir(dataDir)}/${name}.token`;
}

interface NodeContext {
  readonly basePort: number;
  readonly dataDir: string;
  readonly config: Config;
  readonly secrets: Readonly<Record<string, string>>;
}

function planNode(number: number, numbers: readonly number[], context: NodeContext): ProcessPlan {
  const { basePort, dataDir, config, secrets } = context;
  const name = nameOfNode(number);
  const host = config.node.advertiseHost ?? reachable(config.node.host);
  const gossipAt = (other: number) => `${bracketed(host)}:${basePort + nodeUdpOffset + other}`;
  const httpPort = basePort + nodeHttpOffset + number;
  const udpPort = basePort + nodeUdpOffset + number;
  const http = urlOf(host, httpPort, config.node.tls === undefined ? 'http' : 'https');
  return {
    name,
    service: 'cluster-node',
    environment: {
      ...secrets,
      GRAPEVINE_NODE__NAME: setting(name),
      GRAPEVINE_NODE__ADVERTISE_HOST: setting(host),
      GRAPEVINE_NODE__HTTP_PORT: setting(httpPort),
      GRAPEVINE_NODE__UDP_PORT: setting(udpPort),
      GRAPEVINE_NODE__DATA_DIR: setting(`${dataDir}/${name}`),
      GRAPEVINE_NODE__SEEDS: setting(numbers.filter((other) => other !== number).map(gossipAt)),
      GRAPEVINE_NODE__QUEUES__VOTERS: setting(votersAmong(numbers, config)),
    },
    ports: [
      { protocol: 'tcp', host: config.node.host, port: httpPort, use: name },
      { protocol: 'udp', host: config.node.host, port: udpPort, use: `${name} gossip` },
    ],
    http,
    udp: gossipAt(number),
    readiness: `${http}/readyz`,
  };
}

function votersAmong(numbers: readonly number[], { node: { queues } }: Config): readonly string[] {
  return queues.voters.length > 0 ? queues.voters : chooseVoters(numbers.map(nameOfNode));
}

function nameOfNode(number: number): string {
  return `node-${number}`;
}

function planBff(
  name: 'bff-web' | 'bff-mobile' | 'bff-service',
  { host, tls, nodeTls }: Config['bffMobile'],
  port: number,
  { secrets, seeds, tlsOfNodes }: Pick<NodeContext, 'secrets'> & { seeds: string; tlsOfNodes: Config['node']['tls'] },
  others: Readonly<Record<string, string>> = {},
): ProcessPlan {
  const prefix = `GRAPEVINE_${name.replace('-', '_').toUpperCase()}__`;
  const own = { [`${prefix}PORT`]: setting(port), [`${prefix}SEEDS`]: seeds };
  if (tlsOfNodes !== undefined) own[`${prefix}NODE_TLS`] = setting(nodeTls ?? tlsOfNodes);
  const environment = { ...secrets, ...own, ...others };
  const http = urlOf(host, port, tls === undefined ? 'http' : 'https');
  const ports = [{ protocol: 'tcp', host, port, use: name }] as const;
  return { name, service: name, environment, ports, http, readiness: `${http}/readyz` };
}

function planClientService(
  name: ClientServiceName,
  config: Config,
  port: number,
  dataDir: string,
  gatewayUrl: string,
): ProcessPlan {
  const { host } = config[name];
  const http = urlOf(host, port);
  const prefix = `GRAPEVINE_${name.toUpperCase()}__`;
  const environment = {
    [`${prefix}PORT`]: setting(port),
    [`${prefix}TOKEN_FILE`]: setting(clientTokenFile(dataDir, name)),
    // The gateway's certificate names its public host, which only the configuration knows.
    ...(config.gateway.tls === undefined ? { [`${prefix}GATEWAY`]: setting(gatewayUrl) } : {}),
  };
  const ports = [{ protocol: 'tcp', host, port, use: name }] as const;
  // Uses `/healthz` as readiness: the service waits for the gateway by itself, and must not delay the start.
  return { name, service: name, environment, ports, http, readiness: `${http}/healthz` };
}

function secretsSettings(dataDir: string): Record<string, string> {
  return {
    GRAPEVINE_SECRETS__CLUSTER_KEY_FILE: setting(`${secretsDir(dataDir)}/cluster.key`),
    GRAPEVINE_SECRETS__EDGE_KEY_FILE: setting(`${secretsDir(dataDir)}/edge.key`),
  };
}

/**
 * Environment values are parsed as YAML. JSON is valid YAML, and its quoted strings are never parsed as another type.
 */
function setting(value: string | number | object): string {
  return JSON.stringify(value);
}

function urlOf(host: string, port: number, scheme = 'http'): string {
  return `${scheme}://${bracketed(reachable(host))}:${port}`;
}

/** Returns the address at which this machine reaches a service that listens on `host`. */
function reachable(host: string): string {
  if (host === '0.0.0.0') return '127.0.0.1';
  return host === '::' ? '::1' : host;
}

export function bracketed(host: string): string {
  return host.includes(':') ? `[${host}]` : host;
}

function requireBetween(flag: string, value: number, min: number, max: number): void {
  if (!Number.isInteger(value) || value < min || value > max) {
    throw new CommandError(`${flag} is ${value}; expected a whole number from ${min} to ${max}.`);
  }
}
