import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import { decodeText } from '@grapevine/shared/files/decode-text.ts';
import { ignoreInGit } from '@grapevine/shared/files/ignore-in-git.ts';
import { makeDirectory } from '@grapevine/shared/files/make-directory.ts';
import { writePrivateFile } from '@grapevine/shared/files/private-file.ts';
import { newPrivateKey } from '@grapevine/shared/http/pem.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { CommandError } from '../command-error.ts';
import { readKeyFile } from '../files/key-files.ts';
import { readIfExists } from '../files/read-if-exists.ts';
import { writeJson } from '../files/write-json.ts';
import { bracketed } from '../supervisor/plan.ts';
import { makeMissingSecrets, makeMissingSharedKeys, sharedKeyFiles } from '../supervisor/secrets.ts';
import { chooseVoters } from '../voters.ts';
import { checkCell, clustersOf, type Hosts, operatorFileOf, requireSeparateCells } from './cells.ts';
import { CertificateAuthority } from './certificates.ts';
import {
  type Addresses,
  acmeKeyFile,
  edgeKeyFileOf,
  HostConfig,
  processesFile,
  type Role,
  roles,
} from './host-config.ts';
import { type LastRun, readLastRun, requireUnedited } from './last-run.ts';
import { processesText, urlOf } from './planned-processes.ts';

/** Shared secrets that each role needs, copied from the directory `secrets`. */
const secretsOf: Readonly<Record<Role, readonly string[]>> = {
  node: ['cluster.key', 'ca.pem'],
  bff: ['cluster.key', 'edge.key', 'ca.pem'],
  gateway: ['edge.key', 'jwks.json', 'api-keys.json', 'revoked.json', 'ca.pem'],
};
const configFile = 'grapevine.yaml';
const lastRunFile = 'last-run.json';
const weekSeconds = 604_800;

export interface DeploymentOptions {
  /** Absolute path. */
  readonly directory: string;
  readonly hosts: Hosts;
  readonly clock: Clock;
  readonly random: Random;
}

export interface HostReport {
  readonly host: string;
  readonly cell: string | undefined;
  readonly roles: readonly Role[];
  /** Files that this run wrote; empty if the host has everything already. */
  readonly written: readonly string[];
}

export interface DeploymentReport {
  readonly hosts: readonly HostReport[];
  /** URL of a gateway; undefined if there is none. */
  readonly gateway: string | undefined;
  /** URLs of all gateways. */
  readonly gateways: readonly string[];
  readonly warnings: readonly string[];
}

/**
 * Writes one directory per host, with its configuration and secrets, and the directory `secrets` with the secrets of
 * the whole deployment. Keys that exist are kept. Hosts that have a directory belong to the deployment: deleting a
 * directory and writing the deployment again removes the host from the configurations of the other hosts. Writes
 * nothing to a host's directory unless all files are valid, and no change of the operator would be lost.
 */
export async function writeDeployment(options: DeploymentOptions): Promise<DeploymentReport> {
  const { directory, clock, random } = options;
  const secrets = `${directory}/secrets`;
  const lastRun = await readLastRun(`${secrets}/${lastRunFile}`);
  const configs = await readConfigs(directory, lastRun);
  requireSecrets(directory, configs);
  const isAdopted = checkCell(configs, options.hosts);
  addHosts(configs, options.hosts, isAdopted);
  requireSeparateCells(configs);
  const cells = [...clustersOf(configs).keys()].filter((cell) => cell !== undefined);
  const gateways = configs.filter(({ roles }) => roles.includes('gateway'));
  if (cells.length > 0) writeCells(gateways, cells, options.hosts, isAdopted);
  connectHosts(configs, gateways);
  for (const config of configs) config.addMonitoring();
  const known = gateways.find(({ domains }) => domains !== undefined)?.domains;
  for (const gateway of gateways) {
    const domains = options.hosts.domains ?? (gateway.hadGateway ? undefined : known);
    if (domains !== undefined) gateway.setDomains(domains);
  }
  for (const { host, text } of configs)
    loadConfig({ file: `${directory}/${host}/${configFile}`, text, environment: {} });
  makeDirectory(directory);
  const operatorFiles = [undefined, ...cells].map((cell) => `/${operatorFileOf(cell)}`);
  ignoreInGit(directory, ['/secrets/', ...operatorFiles, ...configs.map(({ host }) => `/${host}/`)]);
  await makeMissingSecrets(secrets, random);
  const acmeKey = `${secrets}/${acmeKeyFile}`;
  if (gateways.some(({ domains }) => domains) && !existsSync(acmeKey)) await writePrivateFile(acmeKey, newPrivateKey());
  for (const cell of cells) await makeCellKeys(secrets, cell, isAdopted, random);
  const authority = await CertificateAuthority.open(secrets, clock);
  const texts = new Map<string, string>();
  const balancer = options.hosts.balancer ?? Object.values(lastRun)[0]?.balancer ?? [];
  const thisRun: LastRun = {};
  for (const config of configs) {
    const { host, addresses } = config;
    const copies: Record<string, string> = {};
    await authority.requireOwnCertificate(`${directory}/${host}`);
    for (const [name, path] of secretsFor(config, cells)) {
      const text = texts.get(path) ?? (await readKeyFile(`${secrets}/${path}`));
      await requireUnedited(`${directory}/${host}/${name}`, `${secrets}/${path}`, text, lastRun[host]?.copies[name]);
      texts.set(path, text);
      copies[name] = hash('sha256', text);
    }
    thisRun[host] = { addresses: [...addresses], copies, balancer: [...balancer] };
  }
  const hosts: HostReport[] = [];
  for (const config of configs) {
    const dir = `${directory}/${config.host}`;
    makeDirectory(dir);
    const names = [config.host, ...Object.values(config.config.gateway.cells).flatMap((cell) => cell.hosts)];
    if (config.roles.includes('gateway')) names.push(...balancer);
    const written = (await authority.ensureCertificate(dir, names)) ? ['tls.pem', 'tls.key'] : [];
    const files = new Map(Array.from(secretsFor(config, cells), ([name, path]) => [name, texts.get(path) ?? '']));
    if (config.roles.includes('bff')) files.set(processesFile, processesText(config, configs));
    // Written last: a directory without this file is not a host yet, and the next run completes it.
    if (config.isChanged) files.set(configFile, config.text);
    for (const [name, text] of files) if (await writeIfChanged(`${dir}/${name}`, text)) written.push(name);
    hosts.push({ host: config.host, cell: config.cell, roles: config.roles, written });
  }
  await writeJson(`${secrets}/${lastRunFile}`, thisRun);
  const urls = gateways.map(({ host, config }) => urlOf(host, config.gateway));
  return { hosts, gateway: urls[0], gateways: urls, warnings: [...warningsOf(configs)] };
}

/** New secrets would replace the hosts' copies, which may be the only remaining copies, and lock out every client. */
function requireSecrets(directory: string, configs: readonly HostConfig[]): void {
  if (existsSync(`${directory}/secrets`) || !configs.some(({ host }) => existsSync(`${directory}/${host}/ca.pem`)))
    return;
  throw new CommandError(
    `${directory}/secrets is missing. Restore it. To replace all keys, API keys and certificates instead, create it empty.`,
  );
}

function* warningsOf(configs: readonly HostConfig[]): Generator<string> {
  // A voter is missing, for example, after the directory of a dead host was deleted.
  for (const name of [...clustersOf(configs).values()].flatMap(missingVotersOf)) {
    yield `no host has the voter ${name}. If a new node replaces it, set its node.name to ${name} before its first start.`;
  }
  for (const { host, doubtful } of configs.filter(({ doubtful }) => doubtful.size > 0)) {
    yield `removed from ${host}/${configFile}, because no host has them: ${[...doubtful].join(', ')}. If you add them again, they stay.`;
  }
}

/** Returns the secrets that a host needs: their paths in the directory `secrets`, by their names at the host. */
function secretsFor({ roles, cell, domains }: HostConfig, cells: readonly string[]): ReadonlyMap<string, string> {
  const isNeeded = (name: string): boolean => roles.some((role) => secretsOf[role].includes(name));
  const pathOf = (name: string): string =>
    cell !== undefined && sharedKeyFiles.includes(name) ? `cells/${cell}/${name}` : name;
  const names = Object.values(secretsOf).flat().filter(isNeeded);
  const paths = new Map(names.map((name) => [name, pathOf(name)]));
  if (roles.includes('gateway')) for (const one of cells) paths.set(edgeKeyFileOf(one), `cells/${one}/edge.key`);
  if (domains !== undefined) paths.set(acmeKeyFile, acmeKeyFile);
  return paths;
}

/** A cluster that becomes a cell keeps its keys. */
async function makeCellKeys(secrets: string, cell: string, isAdopted: boolean, random: Random): Promise<void> {
  const dir = `${secrets}/cells/${cell}`;
  await makeMissingSharedKeys(dir, random);
  if (!isAdopted) return;
  for (const name of sharedKeyFiles) await writePrivateFile(`${dir}/${name}`, await readKeyFile(`${secrets}/${name}`));
}

function writeCells(gateways: readonly HostConfig[], cells: readonly string[], hosts: Hosts, isAdopted: boolean): void {
  const known = Object.assign({}, ...gateways.map(({ writtenCells }) => writtenCells));
  const { cell, cellHosts } = hosts;
  if (gateways.length === 0 && (cellHosts !== undefined || isAdopted)) throw new CommandError('add --gateways HOST.');
  for (const gateway of gateways) {
    gateway.setCells(cells, known, isAdopted ? cell : undefined);
    if (cell === undefined) continue;
    if (cellHosts !== undefined) gateway.setCellOption(cell, 'hosts', cellHosts);
    // The adopted cell is the default, because its existing clients have credentials that name no cell.
    if (isAdopted) gateway.setCellOption(cell, 'default', true);
  }
}

function connectHosts(configs: readonly HostConfig[], gateways: readonly HostConfig[]): void {
  const clusters = clustersOf(configs);
  if (clusters.size === 0) throw new CommandError('a deployment needs at least one node; add --nodes HOST.');
  for (const [cell, members] of clusters) {
    const addresses = addressesOf(members);
    const voters = votersOf(members);
    // All nodes need the same value, and the operator of an existing cluster decides whether it prunes.
    const existing = members.find(({ hadNode }) => hadNode);
    const pruneAfterSeconds = existing === undefined ? weekSeconds : existing.config.node.pruneAfterSeconds;
    requireComplete(cell, addresses, gateways.length > 0);
    requireDistinctNames(members);
    for (const member of members) {
      member.connectNodes(addresses);
      member.setVoters(voters);
      member.setPruning(pruneAfterSeconds);
    }
    for (const gateway of gateways) gateway.connectBffs(addresses, cell);
  }
}

/**
 * Returns the configurations of the hosts that have a directory. Throws `CONFIG_INVALID` for an invalid configuration.
 */
async function readConfigs(directory: string, lastRun: LastRun): Promise<HostConfig[]> {
  const configs: HostConfig[] = [];
  const entries = existsSync(directory) ? await readdir(directory, { withFileTypes: true }) : [];
  for (const host of entries.flatMap((entry) => (entry.isDirectory() ? [entry.name] : [])).sort()) {
    const file = `${directory}/${host}/${configFile}`;
    if (!existsSync(file)) continue;
    loadConfig({ file, environment: {} });
    configs.push(new HostConfig(host, decodeText(await readFile(file)), lastRun[host]?.addresses));
  }
  return configs;
}

/**
 * In a new cluster, all hosts with nodes also get BFFs by default. Without cells, all hosts with BFFs get a gateway.
 */
function addHosts(configs: HostConfig[], { nodes = [], cell, ...others }: Hosts, isAdopted: boolean): void {
  const clusters = clustersOf(configs);
  if (isAdopted && cell !== undefined) for (const member of clusters.get(undefined) ?? []) member.joinCell(cell);
  const isNew = cell === undefined ? configs.length === 0 : !clusters.has(cell);
  const bffs = others.bffs ?? (isNew ? nodes : []);
  const gateways = others.gateways ?? (isNew && cell === undefined ? bffs : []);
  const hosts = { node: nodes, bff: bffs, gateway: gateways };
  const names = new Set(nodesOf(configs).map(({ name }) => name));
  for (const role of roles) {
    for (const host of hosts[role]) {
      let config = configs.find((one) => one.host === host);
      if (config === undefined) {
        config = new HostConfig(host);
        configs.push(config);
      }
      const name = nodeNameOf(host, names);
      if (role === 'node') names.add(name);
      if (cell !== undefined && role !== 'gateway') config.joinCell(cell);
      config.addRole(role, name);
    }
  }
}

/**
 * The first label of a host name if no other node has it, else the whole name or address, with dashes. If that is taken
 * too, it gets a number.
 */
function nodeNameOf(host: string, taken: ReadonlySet<string>): string {
  const [label = host] = isIP(host) === 0 ? host.split('.') : [host];
  const nameOf = (text: string, end = ''): string => text.replaceAll(/[^a-z0-9]/g, '-').slice(0, 63 - end.length) + end;
  let name = taken.has(nameOf(label)) ? nameOf(host) : nameOf(label);
  for (let number = 2; taken.has(name); number++) name = nameOf(host, `-${number}`);
  return name;
}

function addressesOf(configs: readonly HostConfig[]): Addresses {
  const having = (role: Role): HostConfig[] => configs.filter(({ roles }) => roles.includes(role));
  const nodes = having('node');
  const bffs = having('bff');
  return {
    gossip: nodes.map(({ host, config }) => `${bracketed(host)}:${config.node.udpPort}`),
    nodes: nodes.map(({ host, config: { node } }) => urlOf(host, { port: node.httpPort, tls: node.tls })),
    web: bffs.map((bff) => urlOf(bff.host, bff.config.bffWeb)),
    mobile: bffs.map((bff) => urlOf(bff.host, bff.config.bffMobile)),
    service: bffs.filter(({ hasServiceBff }) => hasServiceBff).map((bff) => urlOf(bff.host, bff.config.bffService)),
  };
}

/**
 * Returns the voters. If a host has voters already, these are kept, because all nodes need the same list, and a change
 * needs a restart of all nodes.
 */
function votersOf(configs: readonly HostConfig[]): readonly string[] {
  const nodes = nodesOf(configs);
  return (
    nodes.map(({ queues }) => queues.voters).find(({ length }) => length > 0) ??
    chooseVoters(nodes.map(({ name }) => name))
  );
}

function missingVotersOf(configs: readonly HostConfig[]): string[] {
  return votersOf(configs).filter((voter) => !nodesOf(configs).some(({ name }) => name === voter));
}

function nodesOf(configs: readonly HostConfig[]): HostConfig['config']['node'][] {
  return configs.filter(({ roles }) => roles.includes('node')).map(({ config }) => config.node);
}

/** Two nodes get the same name if an operator copies the directory of a host. */
function requireDistinctNames(members: readonly HostConfig[]): void {
  const nodes = members.filter(({ roles }) => roles.includes('node'));
  for (const [first, second] of Map.groupBy(nodes, ({ config }) => config.node.name).values()) {
    if (first === undefined || second === undefined) continue;
    throw new CommandError(
      `${first.host} and ${second.host} have the same node.name. Move the copy away, or change its node.name and node.advertiseHost.`,
    );
  }
}

function requireComplete(cell: string | undefined, { nodes, web }: Addresses, hasGateways: boolean): void {
  const [whole, flag] = cell === undefined ? ['a deployment', ''] : [`the cell ${cell}`, `--cell ${cell} `];
  if (nodes.length === 0) throw new CommandError(`${whole} needs at least one node; add ${flag}--nodes HOST.`);
  if (web.length === 0 && hasGateways) {
    throw new CommandError(`gateways need at least one host with BFFs; add ${flag}--bffs HOST.`);
  }
}

async function writeIfChanged(path: string, text: string): Promise<boolean> {
  if ((await readIfExists(path)) === text) return false;
  await writePrivateFile(path, text);
  return true;
}
