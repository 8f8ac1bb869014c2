import { resolve } from 'node:path';
import type { Command } from 'commander';
import { CommandError } from '../command-error.ts';
import type { Context } from '../context.ts';
import { exitCodes } from '../exit-codes.ts';
import { readClusterFile } from '../files/cluster-file.ts';
import { isInstalled } from '../services.ts';

/** The gateway that a command uses, and its credentials. */
export interface Target {
  /** Without a trailing slash. */
  readonly url: string;
  readonly token: string;
}

export interface TargetOptions extends DataDirOptions {
  readonly url?: string;
  readonly token?: string;
}

export interface JsonOptions extends TargetOptions {
  readonly json?: boolean;
}

/** How help texts describe the default data directory. */
export const defaultDataDir = './grapevine-data; in a checkout, its directory data';

export interface DataDirOptions {
  readonly dataDir?: string;
}

export function addDataDirOption(command: Command): Command {
  return command.option(
    '--data-dir <directory>',
    `directory of the local cluster (default: $GRAPEVINE_DATA_DIR, else ${defaultDataDir})`,
  );
}

export function addTargetOptions(command: Command): Command {
  addDataDirOption(command)
    .option('--url <url>', 'gateway (default: $GRAPEVINE_URL, else the local cluster)')
    .option('--token <token>', "bearer token (default: $GRAPEVINE_TOKEN, else the local cluster's)");
  return command;
}

/**
 * Returns the absolute path of the data directory. In a checkout, the default is in the project, wherever the command
 * is typed. An installed package uses the current directory, because an update replaces everything in the package's own
 * directory.
 */
export function dataDirOf({ root, host }: Context, options: DataDirOptions): string {
  const dataDir = options.dataDir ?? host.env['GRAPEVINE_DATA_DIR'];
  if (dataDir !== undefined) return resolve(host.cwd(), dataDir);
  return isInstalled ? resolve(host.cwd(), 'grapevine-data') : resolve(root, 'data');
}

/**
 * Returns the target from the options, else from the environment, else from the local `cluster.json`. The operator's
 * token in that file is sent only to the local cluster.
 */
export async function findTarget(context: Context, options: TargetOptions): Promise<Target> {
  const { env } = context.host;
  const dataDir = dataDirOf(context, options);
  const givenUrl = options.url ?? env['GRAPEVINE_URL'];
  const givenToken = options.token ?? env['GRAPEVINE_TOKEN'];
  const local = givenUrl === undefined || givenToken === undefined ? await readClusterFile(dataDir) : undefined;
  const url = (givenUrl ?? local?.gateway)?.replace(/\/+$/, '');
  if (url === undefined) {
    const isDefault = dataDir === dataDirOf(context, {});
    const startCommand = isDefault ? 'grapevine up' : `grapevine up --data-dir ${dataDir}`;
    throw new CommandError(
      `no cluster runs from ${dataDir}; start one with \`${startCommand}\`, or select a gateway with --url and --token.`,
      exitCodes.unreachable,
    );
  }
  if (!/^https?:\/\//.test(url) || !URL.canParse(url)) {
    const name = options.url === undefined ? 'GRAPEVINE_URL' : '--url';
    throw new CommandError(`${name} is ${url}; expected http://… or https://…`, exitCodes.usage);
  }
  const { username, password } = new URL(url);
  if (username !== '' || password !== '') {
    throw new CommandError("the gateway's URL contains a user or password; use --token instead.", exitCodes.usage);
  }
  const localToken = url === local?.gateway ? local.tokens.operator : undefined;
  const token = (givenToken ?? localToken)?.trim();
  if (token === undefined) {
    throw new CommandError(
      `there is no token for ${url}; pass one with --token or in GRAPEVINE_TOKEN.`,
      exitCodes.usage,
    );
  }
  if (/[^ -~]/.test(token)) {
    const name = options.token === undefined ? 'GRAPEVINE_TOKEN' : '--token';
    throw new CommandError(
      `${name} contains a line break or a character outside ASCII; copy it again.`,
      exitCodes.usage,
    );
  }
  return { url, token };
}
