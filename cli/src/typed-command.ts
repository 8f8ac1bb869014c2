import { basename, delimiter, dirname, relative } from 'node:path';
import type { HostProcess } from './context.ts';

/** Returns this program as its user typed it, such as `grapevine`, `npx grapevine` or `bin/grapevine.js`. */
export function programName({ argv, env, cwd }: HostProcess): string {
  const file = argv[1] ?? 'grapevine';
  const name = basename(file);
  if (env['npm_command'] === 'exec' || dirname(file).endsWith('/node_modules/.bin')) return `npx ${name}`;
  if ((env['PATH'] ?? '').split(delimiter).includes(dirname(file))) return name;
  const path = relative(cwd(), file);
  return path.startsWith('..') ? file : path;
}

/**
 * Messages contain commands in backquotes, such as `grapevine status --json`. Returns `message` with the program's name
 * as this user types it.
 */
export function asTyped(message: string, host: HostProcess): string {
  const program = programName(host);
  const start = isNpmStart(host) ? ['npm start', 'npm start --'] : [`${program} up`, `${program} up`];
  return message
    .replaceAll('`grapevine up`', `\`${start[0]}\``)
    .replaceAll('`grapevine up ', `\`${start[1]} `)
    .replaceAll('`grapevine ', `\`${program} `);
}

/**
 * Flags of `up` with placeholders for their values; undefined for flags without a value. `--json` is missing, because
 * npm has a flag with that name.
 */
const startFlags = { 'base-port': 'PORT', 'data-dir': 'DIRECTORY', nodes: 'COUNT', config: 'FILE', single: undefined };

/**
 * Returns the command to type instead if npm has consumed flags of `npm start`; undefined if it has not. npm turns
 * `--base-port=28080` into the variable `npm_config_base_port`. For `--base-port 28080`, the variable is `true`, and
 * the value stays among the arguments.
 */
export function withFlagsForNpm(args: readonly string[], host: HostProcess): string | undefined {
  if (!isNpmStart(host)) return undefined;
  const consumed = Object.entries(startFlags).flatMap(([flag, placeholder]) => {
    const value = host.env[`npm_config_${flag.replaceAll('-', '_')}`];
    return value === undefined ? [] : [{ flag, value: value === 'true' ? undefined : value, placeholder }];
  });
  if (consumed.length === 0) return undefined;
  const values = args.slice(1);
  // With several values, it is unknown which belongs to which flag.
  const withoutValue = consumed.filter(({ value, placeholder }) => value === undefined && placeholder !== undefined);
  const isUnambiguous = values.length === 1 && withoutValue.length === 1;
  const flags = consumed.map(({ flag, value, placeholder }) =>
    placeholder === undefined ? `--${flag}` : `--${flag} ${value ?? (isUnambiguous ? values[0] : placeholder)}`,
  );
  return `npm start -- ${flags.join(' ')}`;
}

/**
 * Whether this process was started by `npm start`, with a script that ends in `grapevine up` and its flags. The script
 * is checked because an application's `start` script may run another command of this program.
 */
function isNpmStart({ env }: HostProcess): boolean {
  const endsWithUp = /grapevine(\.js)? up( [^&|;]*)?$/.test(env['npm_lifecycle_script'] ?? '');
  return env['npm_lifecycle_event'] === 'start' && endsWithUp;
}
