import { cellName } from '@grapevine/shared/config/fields.ts';
import { type GrantedScope, isGrantedScope, maxScopesLength, scopes } from '@grapevine/shared/contracts/scopes.ts';
import { maxOwnScopes } from '@grapevine/shared/identity/api-key.ts';
import { isOwnScope } from '@grapevine/shared/identity/own-scopes.ts';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { CommandError } from '../command-error.ts';
import { exitCodes } from '../exit-codes.ts';

/** The principal of a credential, and what it allows. */
export interface PrincipalOptions {
  readonly scope: readonly GrantedScope[];
  readonly ownScope?: readonly string[];
  readonly subject: string;
  readonly cell?: string;
}

export function addPrincipalOptions(command: Command): Command {
  return command
    .addOption(
      new Option(
        '--scope <scopes>',
        `scopes, separated by spaces: any of ${scopes.join(', ')}; for some topics, messages:read:team-a/*`,
      )
        .argParser(parseScopeList)
        .default(['messages:read', 'messages:write'], 'messages:read messages:write'),
    )
    .addOption(
      new Option(
        '--own-scope <scopes>',
        'scopes for your own services, such as orders:read; --scope then has no default',
      )
        .argParser(parseOwnScopes)
        .implies({ scope: [] }),
    )
    .option('--cell <name>', 'the only cell in which it is valid, if the gateway has cells', parseCell)
    .option('--subject <name>', 'principal; becomes the author of what it publishes', parseSubject, 'cli');
}

function parseScopeList(text: string): GrantedScope[] {
  const names = text.split(/[\s,]+/).filter((name) => name !== '');
  if (names.length === 0) throw new InvalidArgumentError(`Expected at least one of ${scopes.join(', ')}.`);
  const { length } = names.join(' ');
  if (length > maxScopesLength) {
    // Not an `InvalidArgumentError`, for which Commander would repeat the whole list in its message.
    const message = `--scope has ${length} characters; expected at most ${maxScopesLength}. Use patterns that cover several topics.`;
    throw new CommandError(message, exitCodes.usage);
  }
  return names.map((name) => {
    if (isGrantedScope(name)) return name;
    throw new InvalidArgumentError(
      `There is no scope ${name}; expected some of ${scopes.join(', ')}, or messages:read:PATTERN and messages:write:PATTERN for some topics. Scopes for your own services go into --own-scope.`,
    );
  });
}

function parseOwnScopes(text: string): string[] {
  const names = text.split(/[\s,]+/).filter((name) => name !== '');
  if (names.length > 0 && names.length <= maxOwnScopes && names.every(isOwnScope)) return names;
  throw new InvalidArgumentError(
    `Expected 1 to ${maxOwnScopes} scopes such as orders:read. Those of Grapevine go into --scope.`,
  );
}

export function parseCell(text: string): string {
  if (cellName.safeParse(text).success) return text;
  throw new InvalidArgumentError('Expected a letter and up to 31 of a-z 0-9 -.');
}

/** 1 to 256 characters, the limit of the identity header. */
function parseSubject(text: string): string {
  if (text.length >= 1 && text.length <= 256) return text;
  throw new InvalidArgumentError('Expected 1 to 256 characters.');
}
