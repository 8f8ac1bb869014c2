import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import type { Config } from '@grapevine/shared/config/schema.ts';
import { decodeText } from '@grapevine/shared/files/decode-text.ts';
import { ignoreInGit } from '@grapevine/shared/files/ignore-in-git.ts';
import { makeFolder } from '@grapevine/shared/files/make-folder.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { CommandError } from '../command-error.ts';
import { readKeyFile } from '../files/key-files.ts';
import { writePrivateFile } from '../files/private-file.ts';
import { readIfExists } from '../files/read-if-exists.ts';
import { makeMissingSecrets } from '../supervisor/secrets.ts';
import { chooseVoters } from '../voters.ts';
import { CertificateAuthority } from './certificates.ts';
import { type Addresses, HostConfig, type Role, roles } from './host-config.ts';

/** Shared secrets that each role needs, copied from the folder `secrets`. */
const secretsOf: Readonly<Record<Role, readonly string[]>> = {
  node: ['cluster.key', 'ca.pem'],
  bff: ['cluster.key', 'edge.key', 'ca.pem'],
  gateway: ['edge.key', 'jwks.json', 'api-keys.json', 'revoked.json', 'ca.pem'],
};
const configFile = 'grapevine.yaml';

/**
 * Hosts to add, as names or IP addresses. In a new deployment, all hosts with nodes also get BFFs by default, and all
 * hosts with BFFs a gateway.
 */
export interface Hosts {
  readonly nodes?: readonly string[];
  readonly bffs?: readonly string[];
  readonly gateways?: readonly string[];
}

export interface DeploymentOptions {
  /** Absolute path. */
  readonly folder: string;
  readonly hosts: Hosts;
  readonly clock: Clock;
  readonly random: Random;
}

export interface HostReport {
  readonly host: string;
  readonly roles: readonly Role[];
  /** Files that this run wrote; empty if the host has everything already. */
  readonly written: readonly string[];
}

export interface DeploymentReport {
  readonly hosts: readonly HostReport[];
  /** URL of a gateway; undefined if there is none. */
  readonly gateway: string | undefined;
}

/**
 * Writes one folder for each host, with its configuration and secrets, and the folder `secrets` with those of the whole
 * deployment. Keys that exist are kept. Hosts that have a folder belong to the deployment: deleting one and writing the
 * deployment again removes the host from the configurations of the others. Writes nothing to a host's folder unless all files are valid.
 */
export async function writeDeployment(options: DeploymentOptions): Promise<DeploymentReport> {
  const { folder, clock, random } = options;
  const configs = await readConfigs(folder);
  addHosts(configs, options.hosts);
  const addresses = addressesOf(configs);
  const voters = votersOf(configs);
  requireComplete(configs, addresses);
  for (const config of configs) {
    config.connect(addresses);
    config.setVoters(voters);
  }
  for (const { host, text } of configs) loadConfig({ file: `${folder}/${host}/${configFile}`, text, environment: {} });
  makeFolder(folder);
  ignoreInGit(folder, ['/secrets/', '/operator.env', ...configs.map(({ host }) => `/${host}/`)]);
  const secrets = `${folder}/secrets`;
  await makeMissingSecrets(secrets, random);
  const authority = await CertificateAuthority.open(secrets, clock);
  const texts = new Map<string, string>();
  for (const name of new Set(Object.values(secretsOf).flat())) texts.set(name, await readKeyFile(`${secrets}/${name}`));
  const hosts: HostReport[] = [];
  for (const config of configs) {
    const dir = `${folder}/${config.host}`;
    makeFolder(dir);
    const written = (await authority.ensureCertificate(dir, config.host)) ? ['tls.pem', 'tls.key'] : [];
    for (const [name, text] of texts) {
      const isNeeded = config.roles.some((role) => secretsOf[role].includes(name));
      if (isNeeded && (await writeIfChanged(`${dir}/${name}`, text))) written.push(name);
    }
    // Written last: a folder without this file is not a host yet, and the next run completes it.
    if (config.isChanged && (await writeIfChanged(`${dir}/${configFile}`, config.text))) written.push(configFile);
    hosts.push({ host: config.host, roles: config.roles, written });
  }
  const gateway = configs.find(({ roles }) => roles.includes('gateway'));
  return { hosts, gateway: gateway && urlOf(gateway, 'https', gateway.config.gateway.port) };
}

/** Returns the configurations of the hosts that have a folder. Throws `CONFIG_INVALID` for an invalid one. */
async function readConfigs(folder: string): Promise<HostConfig[]> {
  const configs: HostConfig[] = [];
  for (const host of await foldersIn(folder)) {
    const file = `${folder}/${host}/${configFile}`;
    if (!existsSync(file)) continue;
    loadConfig({ file, environment: {} });
    configs.push(new HostConfig(host, decodeText(await readFile(file))));
  }
  return configs;
}

function addHosts(configs: HostConfig[], { nodes = [], ...others }: Hosts): void {
  const isNew = configs.length === 0;
  const bffs = others.bffs ?? (isNew ? nodes : []);
  const gateways = others.gateways ?? (isNew ? bffs : []);
  const hosts = { node: nodes, bff: bffs, gateway: gateways };
  const names = new Set(configs.filter(({ roles }) => roles.includes('node')).map(({ config }) => config.node.name));
  for (const role of roles) {
    for (const host of hosts[role]) {
      let config = configs.find((one) => one.host === host);
      if (config === undefined) {
        config = new HostConfig(host);
        configs.push(config);
      }
      const name = nodeNameOf(host, names);
      if (role === 'node') names.add(name);
      config.addRole(role, name);
    }
  }
}

/** The first label of a host name if no other node has it, else the whole name or address, with dashes. */
function nodeNameOf(host: string, taken: ReadonlySet<string>): string {
  const [label = host] = isIP(host) === 0 ? host.split('.') : [host];
  const [short, long] = [label, host].map((text) => text.replaceAll(/[^a-z0-9]/g, '-').slice(0, 63));
  return short === undefined || taken.has(short) ? (long ?? host) : short;
}

function addressesOf(configs: readonly HostConfig[]): Addresses {
  const having = (role: Role): HostConfig[] => configs.filter(({ roles }) => roles.includes(role));
  const [nodes, bffs] = [having('node'), having('bff')];
  return {
    gossip: nodes.map(({ host, config }) => `${bracketed(host)}:${config.node.udpPort}`),
    nodes: nodes.map((node) => urlOf(node, 'https', node.config.node.httpPort)),
    web: bffs.map((bff) => bffUrl(bff, bff.config.bffWeb)),
    mobile: bffs.map((bff) => bffUrl(bff, bff.config.bffMobile)),
    service: bffs.filter(({ hasServiceBff }) => hasServiceBff).map((bff) => bffUrl(bff, bff.config.bffService)),
  };
}

/** Those that some host has already, because all have to use the same and a change needs a restart of all nodes. */
function votersOf(configs: readonly HostConfig[]): readonly string[] {
  const nodes = configs.filter(({ roles }) => roles.includes('node')).map(({ config }) => config.node);
  return (
    nodes.map(({ queues }) => queues.voters).find(({ length }) => length > 0) ??
    chooseVoters(nodes.map(({ name }) => name))
  );
}

function requireComplete(configs: readonly HostConfig[], { nodes, web }: Addresses): void {
  if (nodes.length === 0) throw new CommandError('a deployment needs at least one node; add --nodes HOST.');
  if (web.length === 0 && configs.some(({ roles }) => roles.includes('gateway'))) {
    throw new CommandError('gateways need at least one host with BFFs; add --bffs HOST.');
  }
}

function bffUrl(host: HostConfig, { port, tls }: Config['bffWeb' | 'bffMobile' | 'bffService']): string {
  return urlOf(host, tls === undefined ? 'http' : 'https', port);
}

function urlOf({ host }: HostConfig, scheme: string, port: number): string {
  return `${scheme}://${bracketed(host)}:${port}`;
}

function bracketed(host: string): string {
  return host.includes(':') ? `[${host}]` : host;
}

async function writeIfChanged(path: string, text: string): Promise<boolean> {
  if ((await readIfExists(path)) === text) return false;
  await writePrivateFile(path, text);
  return true;
}

async function foldersIn(folder: string): Promise<string[]> {
  try {
    const entries = await readdir(folder, { withFileTypes: true });
    return entries.flatMap((entry) => (entry.isDirectory() ? [entry.name] : [])).sort();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}
