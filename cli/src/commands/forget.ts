import { originSchema } from '@grapevine/shared/contracts/input/identifiers.ts';
import { memberStateSchema } from '@grapevine/shared/contracts/node-api.ts';
import type { Command } from 'commander';
import { z } from 'zod';
import { type GatewayClient, gatewayFor } from '../calls/gateway-client.ts';
import { addTargetOptions, type JsonOptions } from '../calls/target.ts';
import { CommandError } from '../command-error.ts';
import type { Context } from '../context.ts';
import { exitCodes } from '../exit-codes.ts';
import { confirm } from '../terminal/confirm.ts';
import { painter } from '../terminal/paint.ts';
import { printableJson } from '../terminal/printable.ts';
import { table } from '../terminal/table.ts';

interface ForgetOptions extends JsonOptions {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}

const reportSchema = z.object({
  node: z.string(),
  origin: originSchema,
  state: memberStateSchema,
  dryRun: z.boolean(),
  missing: z.array(z.object({ origin: originSchema, held: z.int(), reported: z.int() })),
  unreached: z.array(z.string()),
});
type Report = z.infer<typeof reportSchema>;

const mutation = `mutation ($node: ID!, $dryRun: Boolean) {
  forget(node: $node, dryRun: $dryRun) { node origin state dryRun missing { origin held reported } unreached }
}`;

export function addForget(program: Command, context: Context): void {
  const command = program
    .command('forget')
    .description('Remove a node that is gone for good from the member lists of all others.')
    .argument('<node>', 'name of a node, such as node-3')
    .option('--dry-run', 'show which messages only this node had, change nothing')
    .option('--yes', 'do not ask for confirmation')
    .option('--json', 'print the whole report')
    .addHelpText(
      'after',
      `
After this, \`grapevine status\` no longer waits for the node. Its messages stay on the others, and nothing is deleted: if it
starts again, it rejoins with everything that it has. Also remove it from the seeds and registries that name it.
Refuses a node that is still running. Asks for confirmation only if the node had messages that no other node has.
Needs a token with the scope cluster:admin.
Exit codes: ${exitCodes.ok} forgotten · ${exitCodes.failed} refused, or not confirmed · ${exitCodes.unreachable} unreachable · ${exitCodes.usage} wrong usage
Examples:
  grapevine forget node-3
  grapevine forget node-3 --dry-run --json`,
    );
  addTargetOptions(command);
  command.action(async (node: string, options: ForgetOptions) => {
    const { dryRun = false, yes = false, json = false } = options;
    const client = await gatewayFor(context, options);
    const print = (report: Report): void =>
      void context.stdout.write(`${json ? printableJson(report) : describe(report, context)}\n`);
    if (dryRun || yes) return print(await forget(client, node, dryRun));
    const plan = await forget(client, node, true);
    if (plan.missing.length > 0) {
      context.stderr.write(`${describeMissing(plan, context)}\n\n`);
      if (context.stdin.isTTY !== true) {
        throw new CommandError(`nothing was changed; add --yes to forget ${node} and these messages.`);
      }
      if (!(await confirm(context, `Forget ${node} anyway?`))) throw new CommandError('nothing was changed.');
    }
    print(await forget(client, node, false));
  });
}

async function forget(client: GatewayClient, node: string, dryRun: boolean): Promise<Report> {
  return (await client.graphql(z.object({ forget: reportSchema }), mutation, { node, dryRun })).forget;
}

function describe(report: Report, context: Context): string {
  const { node, state, dryRun, missing, unreached } = report;
  const { green, yellow } = painter(context.stdout);
  const gone = state === 'left' ? 'has left' : 'is dead';
  const first = dryRun ? `${node} ${gone} and can be forgotten` : `${node} is forgotten`;
  const later = unreached.map((name) => `${name} has not confirmed it yet, and learns of it from the others`);
  if (missing.length > 0) return [yellow(first), '', describeMissing(report, context), ...later].join('\n');
  return [green(`${first}; other nodes have all messages that it reported`), ...later].join('\n');
}

function describeMissing({ node, missing }: Report, { stdout }: Context): string {
  const entries = missing.reduce((sum, { held, reported }) => sum + reported - held, 0);
  const rows = missing.map(({ origin, held, reported }) => [origin, `${held} to ${reported - 1}`]);
  return [
    `Only ${node} had ${entries === 1 ? '1 message' : `${entries} messages`}, as far as the other nodes know:`,
    '',
    table([['origin', 'entries'], ...rows], stdout.columns),
    '',
    `If its disk still exists, start ${node} once more, or restore its backup: the others then copy them.`,
  ].join('\n');
}
