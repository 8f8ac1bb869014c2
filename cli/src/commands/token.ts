import { loadConfig } from '@grapevine/shared/config/load.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { addDataDirOption, type DataDirOptions, dataDirOf } from '../calls/target.ts';
import type { Context } from '../context.ts';
import { readGatewayCells, warnOfUnknownCell } from '../deployment/gateway-cells.ts';
import { secretsDir } from '../supervisor/plan.ts';
import { parseDuration } from '../terminal/duration.ts';
import { addPrincipalOptions, type PrincipalOptions } from '../tokens/principal-options.ts';
import { signToken } from '../tokens/sign-token.ts';
import { readTokenKey, type TokenAlgorithm, tokenAlgorithms } from '../tokens/token-keys.ts';

interface TokenOptions extends DataDirOptions, PrincipalOptions {
  readonly ttl: number;
  readonly alg: TokenAlgorithm;
  readonly claim?: Readonly<Record<string, string>>;
  readonly config?: string;
  readonly json?: boolean;
}

export function addToken(program: Command, context: Context): void {
  const command = program
    .command('token')
    .description("Sign a bearer token with the local cluster's key and print it.");
  addPrincipalOptions(command)
    .addOption(
      new Option('--ttl <duration>', 'lifetime, such as 15m, 12h or 30d').argParser(parseDuration).default(3_600, '1h'),
    )
    .addOption(new Option('--alg <algorithm>', 'signature algorithm').choices([...tokenAlgorithms]).default('EdDSA'))
    .option('--claim <name=text>', 'a further claim; can be repeated', addClaim)
    .option('--config <file>', 'configuration file, for issuer, audience and the claim of cells')
    .option('--json', 'print {"token", "expiresInSeconds"}')
    .addHelpText(
      'after',
      `
Examples:
  grapevine token --subject ada --ttl 7d
  grapevine token --subject ada --scope 'messages:read:rooms/* messages:post:rooms/*'   # for a browser or phone
  grapevine token --scope 'messages:read cluster:read' --alg HS256
  grapevine token --own-scope orders:read --claim email=ada@example.org`,
    );
  addDataDirOption(command);
  command.action(async (options: TokenOptions) => {
    const dataDir = dataDirOf(context, options);
    const { gateway } = loadConfig({ file: options.config, environment: context.host.env });
    const { issuer, audience } = gateway.auth;
    const cells = (options.config === undefined ? readGatewayCells(context, dataDir) : undefined) ?? gateway;
    const key = await readTokenKey(secretsDir(dataDir), options.alg);
    const { subject, scope, ownScope = [], claim, cell, ttl, alg } = options;
    const others = { ...claim, ...(cell && { [cells.cellClaim]: cell }) };
    warnOfUnknownCell(context, cells, others[cells.cellClaim]);
    const claims = { subject, scopes: [...scope, ...ownScope], ttlSeconds: ttl, issuer, audience, others };
    const token = await signToken(claims, alg, key, systemClock, systemRandom);
    context.stdout.write(`${options.json === true ? JSON.stringify({ token, expiresInSeconds: ttl }) : token}\n`);
  });
}

/** Claims that the command sets itself, or that are not text. */
const reservedClaims = ['iss', 'aud', 'sub', 'scope', 'iat', 'exp', 'nbf', 'jti'];

function addClaim(text: string, claims: TokenOptions['claim']): TokenOptions['claim'] {
  const [, name, value = ''] = /^([^=]+)=(.*)$/s.exec(text) ?? [];
  if (name !== undefined && !reservedClaims.includes(name)) return { ...claims, [name]: value };
  throw new InvalidArgumentError(`Expected name=text, with a name other than ${reservedClaims.join(', ')}.`);
}
