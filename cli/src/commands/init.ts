import { isIP } from 'node:net';
import { resolve } from 'node:path';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { writePrivateFile } from '@grapevine/shared/files/private-file.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { type Command, InvalidArgumentError } from 'commander';
import { CommandError } from '../command-error.ts';
import type { Context } from '../context.ts';
import { type Hosts, operatorFileOf } from '../deployment/cells.ts';
import type { Role } from '../deployment/host-config.ts';
import type { DeploymentReport, HostReport } from '../deployment/write-deployment.ts';
import { readIfExists } from '../files/read-if-exists.ts';
import { printableJson } from '../terminal/printable.ts';
import { table } from '../terminal/table.ts';
import { parseCell } from '../tokens/principal-options.ts';
import { signToken } from '../tokens/sign-token.ts';
import { readTokenKey } from '../tokens/token-keys.ts';
import { programName } from '../typed-command.ts';

interface InitOptions extends Hosts {
  readonly out: string;
  readonly json?: boolean;
}

/** What to start on a host of each role. */
const servicesOf: Readonly<Record<Role, readonly string[]>> = {
  node: ['node'],
  bff: ['bff-web', 'bff-mobile', 'bff-service'],
  gateway: ['gateway'],
};
/** How long the operator's token is valid: 30 days. Every run writes a new token. */
const tokenSeconds = 2_592_000;

export function addInit(program: Command, context: Context): void {
  program
    .command('init')
    .description(
      'Write configuration, keys and certificates for a cluster on several machines: one directory per host.',
    )
    .option('--nodes <hosts>', 'hosts that store messages: names or IP addresses, separated by commas', parseHosts)
    .option('--bffs <hosts>', "hosts of the BFFs (default for a new deployment: the nodes' hosts)", parseHosts)
    .option('--gateways <hosts>', "hosts of gateways (default for a new deployment: the BFFs' hosts)", parseHosts)
    .option(
      '--cell <name>',
      'cell of these nodes and BFFs: one of several clusters behind the same gateways',
      parseCell,
    )
    .option('--cell-hosts <hosts>', 'host names at which gateways serve only this cell', parseHosts)
    .option('--domains <names>', "public names for which gateways get a certificate from Let's Encrypt", parseHosts)
    .option('--balancer <hosts>', "names or addresses of a load balancer, for the gateways' certificates", parseHosts)
    .option('--out <directory>', 'directory of the deployment', 'deployment')
    .option('--json', 'print {"hosts": [{"host", "cell", "roles", "written"}], "gateway"}')
    .addHelpText(
      'after',
      `
Run it again to add hosts: existing keys and your changes to configurations are kept. To remove a host, delete its directory first.
Examples:
  grapevine init --nodes a.example,b.example
  grapevine init --nodes a.example,b.example,c.example --bffs d.example,e.example --gateways f.example,g.example
  grapevine init --nodes h.example        adds a node
  grapevine init --cell eu --nodes a.example,b.example --gateways g.example
  grapevine init --cell us --nodes c.example,d.example        adds a cell`,
    )
    .action(async (options: InitOptions) => {
      const directory = resolve(context.host.cwd(), options.out);
      const report = await write(directory, options);
      for (const cell of clustersIn(report)) await writeOperatorFile(directory, report, cell);
      const { warnings, ...printed } = report;
      const output = options.json === true ? printableJson(printed) : describe(report, options.out, context);
      context.stdout.write(`${output}\n`);
      for (const warning of warnings) context.stderr.write(`grapevine: warning: ${warning}\n`);
    });
}

async function write(directory: string, hosts: Hosts): Promise<DeploymentReport> {
  // Loaded here, because the library for certificates would delay all other commands.
  const { writeDeployment } = await import('../deployment/write-deployment.ts');
  try {
    return await writeDeployment({ directory, hosts, clock: systemClock, random: systemRandom });
  } catch (error) {
    const { syscall, message } = error as NodeJS.ErrnoException;
    if (syscall === undefined) throw error;
    throw new CommandError(`cannot write the deployment: ${message}`, 1, { cause: error });
  }
}

/** Returns the names of the cells; the only cluster of a deployment without cells has no name. */
function clustersIn({ hosts }: DeploymentReport): readonly (string | undefined)[] {
  return [...new Set(hosts.flatMap(({ cell, roles }) => (roles.includes('node') ? [cell] : [])))];
}

/**
 * Writes a file that a shell reads to use the deployment's gateway as an operator, if there is a gateway. Replaces only
 * the first line that sets each variable, so that the operator's own lines stay.
 */
async function writeOperatorFile(
  directory: string,
  { hosts, gateway, gateways }: DeploymentReport,
  cell?: string,
): Promise<void> {
  const host = hosts.find(({ roles }) => roles.includes('gateway'))?.host;
  if (gateway === undefined) return;
  const { cellClaim, auth } = loadConfig({ file: `${directory}/${host}/grapevine.yaml`, environment: {} }).gateway;
  const others = cell === undefined ? {} : { [cellClaim]: cell };
  const { issuer, audience } = auth;
  const claims = { subject: 'operator', scopes, ttlSeconds: tokenSeconds, issuer, audience, others };
  const key = await readTokenKey(`${directory}/secrets`, 'EdDSA');
  const token = await signToken(claims, 'EdDSA', key, systemClock, systemRandom);
  const variables = {
    GRAPEVINE_URL: gateway,
    GRAPEVINE_TOKEN: token,
    NODE_EXTRA_CA_CERTS: `${directory}/secrets/ca.pem`,
    GRAPEVINE_GATEWAYS: gateways.join(' '),
  };
  const path = `${directory}/${operatorFileOf(cell)}`;
  let text = (await readIfExists(path)) ?? '# `grapevine init` updates the next four lines. Add your own below them.\n';
  for (const [name, value] of Object.entries(variables)) {
    const line = `export ${name}='${value.replaceAll("'", "'\\''")}'`;
    const old = new RegExp(`^export ${name}=.*`, 'm');
    text = old.test(text) ? text.replace(old, () => line) : `${text.trimEnd()}\n${line}\n`;
  }
  await writePrivateFile(path, text);
}

function describe(report: DeploymentReport, out: string, { host, stdout }: Context): string {
  const { hosts, gateway } = report;
  const [first] = clustersIn(report);
  const ifCells = (text: string): string[] => (first === undefined ? [] : [text]);
  const program = programName(host);
  const rows = hosts.map((one) => [
    one.host,
    ...ifCells(one.cell ?? '-'),
    one.roles.flatMap((role) => servicesOf[role]).join(' '),
    changesOf(one),
  ]);
  const check =
    gateway === undefined ? '' : `\nWhen all run: . ${out}/${operatorFileOf(first)} && ${program} status --check`;
  return `${table([['HOST', ...ifCells('CELL'), 'SERVICES', 'FILES'], ...rows], stdout.columns)}

Copy the files in ${out}/HOST to a directory of each host, and run there: ${program} serve --config DIRECTORY${check}`;
}

function changesOf({ written }: HostReport): string {
  if (written.includes('grapevine.yaml') && written.includes('tls.key')) return 'new';
  return written.length === 0 ? 'unchanged' : `changed: ${written.join(' ')}`;
}

const hostName = /^[a-z0-9]([a-z0-9_-]{0,61}[a-z0-9])?(\.[a-z0-9]([a-z0-9_-]{0,61}[a-z0-9])?)*$/;
/** The longest host name that fits into a node's messages. */
const maxHostLength = 120;

function parseHosts(text: string): string[] {
  const hosts = text.split(',').map((one) =>
    one
      .trim()
      .toLowerCase()
      .replace(/^\[(.*)\]$/, '$1'),
  );
  for (const host of hosts) {
    // No host may be called `secrets`, because the directory with that name has the secrets of the deployment.
    const isUsable = host !== 'secrets' && host.length <= maxHostLength && (isIP(host) !== 0 || hostName.test(host));
    if (!isUsable)
      throw new InvalidArgumentError(
        `Expected host names or IP addresses without ports, found ${JSON.stringify(host)}.`,
      );
  }
  return [...new Set(hosts)];
}
