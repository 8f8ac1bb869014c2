import { writeFile } from 'node:fs/promises';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import { longPeriods, rateSchema } from '@grapevine/shared/contracts/edge/rate.ts';
import { type ApiKeyEntry, makeApiKey } from '@grapevine/shared/identity/api-key.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { type Command, InvalidArgumentError } from 'commander';
import { addDataDirOption, type DataDirOptions, dataDirOf } from '../calls/target.ts';
import { CommandError } from '../command-error.ts';
import type { Context } from '../context.ts';
import { readGatewayCells, warnOfUnknownCell } from '../deployment/gateway-cells.ts';
import { enterDirectory } from '../files/enter-directory.ts';
import { addApiKeyEntry } from '../files/key-files.ts';
import { apiKeysFile } from '../supervisor/plan.ts';
import { parseDuration } from '../terminal/duration.ts';
import { addPrincipalOptions, type PrincipalOptions } from '../tokens/principal-options.ts';

interface ApiKeyOptions extends DataDirOptions, PrincipalOptions {
  readonly config?: string;
  readonly ttl?: number;
  readonly rate?: ApiKeyEntry['rate'];
  readonly json?: boolean;
}

export function addApiKey(program: Command, context: Context): void {
  const command = program
    .command('api-key')
    .description('Create an API key and print it. Only its hash is stored, so it cannot be shown again.');
  addPrincipalOptions(command)
    .option('--ttl <duration>', 'lifetime, such as 12h or 30d (default: no expiry)', parseDuration)
    .option(
      '--rate <perSecond[/burst]>',
      "rate limit of this key instead of its principal's: requests per second and burst, or 1000/minute, /hour or /day; can be repeated",
      parseRate,
    )
    .option('--config <path>', 'add it to the gateway.auth.apiKeysFile of this configuration, not to the local cluster')
    .option('--json', 'print {"key", "id", "expires"}; expires is null if the key never expires')
    .addHelpText(
      'after',
      `
The gateway accepts the key within a second. Send it as X-API-Key: <key>, or use it like a token.
To revoke it, remove its entry from secrets/api-keys.json, or add its id (the part between the underscores) to
secrets/revoked.json.
Examples:
  grapevine api-key --subject importer --scope messages:write --rate 50/200
  grapevine api-key --subject dashboard --scope 'messages:read cluster:read' --ttl 90d`,
    );
  addDataDirOption(command);
  command.action(async (options: ApiKeyOptions) => {
    const { key, id, sha256 } = makeApiKey(systemRandom);
    const { subject, scope, ownScope, cell, ttl, rate } = options;
    const expires = ttl === undefined ? undefined : new Date(systemClock.wallMs() + ttl * 1_000).toISOString();
    const entry: ApiKeyEntry = {
      id,
      sha256,
      subject,
      scopes: [...scope],
      ownScopes: ownScope?.slice(),
      cell,
      rate,
      expires,
    };
    const dataDir = dataDirOf(context, options);
    const { config } = options;
    await addApiKeyEntry(config === undefined ? apiKeysFile(dataDir) : await configuredFile(context, config), entry);
    if (config === undefined) warnOfUnknownCell(context, readGatewayCells(context, dataDir), cell);
    const output = options.json === true ? JSON.stringify({ key, id, expires: expires ?? null }) : key;
    context.stdout.write(`${output}\n`);
  });
}

/** Returns the file of API keys that a configuration names. Creates it if it is missing. */
async function configuredFile({ host }: Context, config: string): Promise<string> {
  const path = loadConfig({ file: enterDirectory(config, host), environment: host.env }).gateway.auth.apiKeysFile;
  if (path === undefined)
    throw new CommandError(`set gateway.auth.apiKeysFile in ${config}, to api-keys.json for example.`);
  // Errors are ignored here: if the file cannot be written, adding the key reports that.
  await writeFile(path, '{"keys": []}', { flag: 'wx', mode: 0o600 }).catch(() => {});
  return path;
}

function parseRate(text: string, earlier: ApiKeyEntry['rate']): ApiKeyEntry['rate'] {
  const [, count, second = count] = /^(\d{1,10})(?:\/(\d{1,8}|minute|hour|day))?$/.exec(text) ?? [];
  const period = longPeriods.find(({ name }) => name === second);
  const limits = period ? { [period.option]: Number(count) } : { perSecond: Number(count), burst: Number(second) };
  const parsed = rateSchema.safeParse({ ...earlier, ...limits });
  if (parsed.success) return parsed.data;
  throw new InvalidArgumentError(
    'Expected requests per second, optionally with a slash and a burst that is at least as large, such as 50/200; or 1000/day.',
  );
}
