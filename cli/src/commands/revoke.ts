import { documents } from '@grapevine/client/documents/documents.ts';
import { type Command, Option } from 'commander';
import { z } from 'zod';
import { gatewayFor } from '../calls/gateway-client.ts';
import { addTargetOptions, type JsonOptions } from '../calls/target.ts';
import { CommandError } from '../command-error.ts';
import type { Context } from '../context.ts';
import { exitCodes } from '../exit-codes.ts';
import { requireConsent } from '../terminal/confirm.ts';
import { parseDuration } from '../terminal/duration.ts';
import { printable, printableJson } from '../terminal/printable.ts';
import { table } from '../terminal/table.ts';

interface RevokeOptions extends JsonOptions {
  readonly subject?: string;
  readonly tokenId?: string;
  /** Seconds. */
  readonly for?: number;
  /** Seconds. */
  readonly ban?: number;
  readonly list?: boolean;
  readonly yes?: boolean;
}

const revocationSchema = z.object({
  kind: z.string(),
  id: z.string(),
  issuedUntil: z.string().nullable(),
  expiresAt: z.string(),
  author: z.string(),
  createdAt: z.string(),
});
const revokedSchema = z.object({ revoke: z.object({ revocation: revocationSchema, heldBy: z.number() }) });
const listSchema = z.object({ revocations: z.object({ items: z.array(revocationSchema), total: z.number() }) });

export function addRevoke(program: Command, context: Context): void {
  const command = program
    .command('revoke')
    .description('Make all gateways reject a token, or all that a principal has. This cannot be undone.')
    .argument('[token]', 'the token to revoke')
    .option('--subject <name>', 'everything that this principal was issued so far')
    .option('--token-id <jti>', 'the token with this id')
    .addOption(
      new Option('--for <duration>', 'longest lifetime of these tokens, such as 12h (default: 365d)').argParser(
        parseDuration,
      ),
    )
    .addOption(
      new Option(
        '--ban <duration>',
        'with --subject: also reject its new tokens and sign-ins for this time, such as 7d',
      )
        .argParser(parseDuration)
        .conflicts(['for', 'list']),
    )
    .option('--list', 'print the newest revocations instead; --subject or --token-id selects some')
    .option('--yes', 'do not ask for confirmation')
    .option('--json', 'print {"revocation", "heldBy"}, or with --list {"items", "total"}')
    .addHelpText(
      'after',
      `
Open streams of the revoked credentials end. Without --ban, tokens that the principal gets later are valid; its API keys are rejected until the
revocation expires. Needs a token with the scope cluster:revoke or cluster:admin.
Exit codes: ${exitCodes.ok} revoked · ${exitCodes.failed} refused, or not confirmed · ${exitCodes.unreachable} unreachable · ${exitCodes.usage} wrong usage
Examples:
  grapevine revoke --subject mallory
  grapevine revoke --subject id:mallory --ban 7d
  grapevine revoke "$LEAKED_TOKEN" --yes
  grapevine revoke --list`,
    );
  addTargetOptions(command);
  command.action(async (token: string | undefined, options: RevokeOptions) => {
    if (options.list !== true) await revoke(context, token, options);
    else if (token === undefined) await list(context, options);
    else throw new CommandError('--list takes no token.', exitCodes.usage);
  });
}

async function revoke(context: Context, token: string | undefined, options: RevokeOptions): Promise<void> {
  const { subject, tokenId, ban, for: seconds = ban } = options;
  if (ban !== undefined && subject === undefined) throw new CommandError('--ban needs --subject.', exitCodes.usage);
  if ([token, subject, tokenId].filter((one) => one !== undefined).length !== 1) {
    throw new CommandError('name one of a token, --subject and --token-id.', exitCodes.usage);
  }
  if (token !== undefined && seconds !== undefined) {
    throw new CommandError('a token is revoked until it expires; leave out --for.', exitCodes.usage);
  }
  const client = await gatewayFor(context, options);
  const what =
    subject === undefined
      ? 'the token'
      : `all ${ban === undefined ? '' : 'present and future '}credentials of ${printable(subject)}`;
  if (options.yes !== true) await requireConsent(context, `revoke ${what}`, `Revoke ${what} at all gateways?`);
  const expiresAt = seconds === undefined ? undefined : new Date(Date.now() + seconds * 1_000);
  const { revoke: revoked } = await client.graphql(revokedSchema, documents.revoke, {
    token,
    subject,
    tokenId,
    issuedUntil: ban === undefined ? undefined : expiresAt,
    expiresAt,
  });
  const nodes = revoked.heldBy === 1 ? 'one node has' : `${revoked.heldBy} nodes have`;
  const note =
    subject === undefined || ban !== undefined
      ? ''
      : '\nNew tokens and sign-ins of this principal are valid; --ban rejects these too.';
  const line = `Revoked ${what} until ${revoked.revocation.expiresAt}; ${nodes} the revocation.${note}`;
  context.stdout.write(`${options.json === true ? printableJson(revoked) : line}\n`);
}

async function list(context: Context, options: RevokeOptions): Promise<void> {
  const client = await gatewayFor(context, options);
  const id = options.subject ?? options.tokenId;
  const { revocations } = await client.graphql(listSchema, documents.revocations, { id });
  const { items, total } = revocations;
  if (options.json === true) return void context.stdout.write(`${printableJson(revocations)}\n`);
  if (total === 0) return void context.stdout.write('There are no revocations.\n');
  const rows = items.map((one) => [
    one.issuedUntil === one.expiresAt ? 'ban' : one.kind.toLowerCase(),
    one.id,
    one.createdAt,
    one.expiresAt,
    one.author,
  ]);
  context.stdout.write(`${table([['kind', 'id', 'revoked', 'expires', 'by'], ...rows], undefined)}\n`);
  if (total > items.length) context.stdout.write(`and ${total - items.length} older ones\n`);
}
