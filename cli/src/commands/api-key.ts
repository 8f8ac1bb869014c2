import { type ApiKeyEntry, apiKeyFileSchema, makeApiKey } from '@grapevine/shared/identity/api-key.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { type Command, InvalidArgumentError } from 'commander';
import { addDataDirOption, type DataDirOptions, dataDirOf } from '../calls/target.ts';
import type { Context } from '../context.ts';
import { readGatewayCells, warnOfUnknownCell } from '../deployment/gateway-cells.ts';
import { addApiKeyEntry } from '../files/key-files.ts';
import { apiKeysFile } from '../supervisor/plan.ts';
import { parseDuration } from '../terminal/duration.ts';
import { addPrincipalOptions, type PrincipalOptions } from '../tokens/principal-options.ts';

interface ApiKeyOptions extends DataDirOptions, PrincipalOptions {
  readonly ttl?: number;
  readonly rate?: ApiKeyEntry['rate'];
  readonly json?: boolean;
}

export function addApiKey(program: Command, context: Context): void {
  const command = program
    .command('api-key')
    .description(
      'Create an API key for the local cluster and print it. Only its hash is stored, so it cannot be shown again.',
    );
  addPrincipalOptions(command)
    .option('--ttl <duration>', 'lifetime, such as 12h or 30d (default: no expiry)', parseDuration)
    .option(
      '--rate <perSecond[/burst]>',
      "rate limit of this key instead of its principal's: requests per second and burst",
      parseRate,
    )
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
    await addApiKeyEntry(apiKeysFile(dataDir), entry);
    warnOfUnknownCell(context, readGatewayCells(context, dataDir), cell);
    const output = options.json === true ? JSON.stringify({ key, id, expires: expires ?? null }) : key;
    context.stdout.write(`${output}\n`);
  });
}

function parseRate(text: string): ApiKeyEntry['rate'] {
  const [, perSecond, burst = perSecond] = /^(\d{1,8})(?:\/(\d{1,8}))?$/.exec(text) ?? [];
  const parsed = apiKeyFileSchema.shape.keys.element.shape.rate.safeParse({
    perSecond: Number(perSecond),
    burst: Number(burst),
  });
  if (parsed.success) return parsed.data;
  throw new InvalidArgumentError(
    'Expected requests per second, optionally with a slash and a burst that is at least as large, such as 50/200.',
  );
}
