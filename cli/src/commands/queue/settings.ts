import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { RateLimit } from '@grapevine/shared/contracts/queues/queue-api.ts';
import type { Command } from 'commander';
import { type GatewayClient, gatewayFor } from '../../calls/gateway-client.ts';
import { addTargetOptions, type TargetOptions } from '../../calls/target.ts';
import type { Context } from '../../context.ts';
import { exitCodes } from '../../exit-codes.ts';
import { requireConsent } from '../../terminal/confirm.ts';
import { addFilterOptions, type FilterOptions, filterOf } from '../../terminal/filter-options.ts';
import { parsePastTime } from '../../terminal/past-time.ts';
import { wholeNumber } from '../../terminal/whole-number.ts';
import { groupHelp, groupSchema, pathOf, requireGroup, settingsOf } from './group.ts';
import { parseRateLimit } from './rate-limit.ts';

interface DefineOptions extends TargetOptions, FilterOptions {
  readonly topic?: readonly string[];
  readonly ordered?: boolean;
  readonly orderAcrossAuthors?: boolean;
  readonly maxAttempts?: number;
  readonly maxInFlight?: number;
  /** False ends the limit. */
  readonly rateLimit?: RateLimit | false;
  readonly maxDepth?: number | false;
  readonly keepResults?: boolean;
  readonly skipBefore?: string;
}

interface RemoveOptions extends TargetOptions {
  readonly yes?: boolean;
}

interface ReplayOptions extends TargetOptions {
  readonly from: string;
}

export function addDefine(queue: Command, context: Context): void {
  const command = queue
    .command('define')
    .description('Define a group, or change its settings. Those that are left out stay as they are.')
    .argument('<group>', groupHelp)
    .option(
      '--topic <name...>',
      `topics to read, at most ${limits.groupTopics} (default: the one with the group's name)`,
    )
    .option('--ordered', 'deliver messages with the same key in order, one at a time')
    .option('--no-ordered', 'deliver them independently (default)')
    .option('--order-across-authors', 'like --ordered, and the same key of different end users is one key')
    .option('--no-order-across-authors', 'each end user has keys of its own (default)')
    .option(
      '--max-attempts <count>',
      'failed attempts after which a message becomes a dead letter (default: 5)',
      wholeNumber(1, limits.attempts),
    )
    .option(
      '--max-in-flight <count>',
      `messages that workers can have at the same time (default: ${limits.inFlight})`,
      wholeNumber(1, limits.inFlight),
    )
    .option('--rate-limit <jobs/period>', 'most jobs for all workers together, such as 100/m or 5/10s', parseRateLimit)
    .option('--no-rate-limit', 'deliver at any rate (default)')
    .option(
      '--max-depth <count>',
      'unsettled messages at which publishes to its topics fail with QUEUE_FULL',
      wholeNumber(1, limits.depth),
    )
    .option('--no-max-depth', 'accept any number (default)')
    .option('--keep-results', 'keep the results of all jobs')
    .option('--no-keep-results', 'keep only those of jobs that ask for it (default)')
    .option('--skip-before <time>', 'skip earlier messages, for a new group; 1s skips all that exist', parsePastTime)
    .addHelpText(
      'after',
      `
Topics, filter and order cannot change once the group has delivered messages: use another name for the group.
The filter belongs to the topics: with --topic and without --key, --author or --header, the group has none.
Exit codes: ${exitCodes.ok} defined · ${exitCodes.failed} refused · ${exitCodes.unreachable} unreachable · ${exitCodes.usage} wrong usage
Examples:
  grapevine queue define audit --topic invoices refunds --ordered
  grapevine queue define bookings --order-across-authors
  grapevine queue define invoices --max-attempts 10
  grapevine queue define mails --rate-limit 100/m --max-depth 10000
  grapevine queue define eu-invoices --topic invoices --header region=eu`,
    );
  addFilterOptions(command);
  addTargetOptions(command);
  command.action(async (group: string, options: DefineOptions) => {
    const client = await gatewayFor(context, options);
    const { topic: topics, ordered, maxAttempts, maxInFlight, rateLimit, maxDepth, keepResults, skipBefore } = options;
    await change(context, client, group, {
      topics,
      filter: filterOf(options),
      ordered,
      orderAcrossAuthors: options.orderAcrossAuthors,
      maxAttempts,
      maxInFlight,
      rateLimit: rateLimit === false ? null : rateLimit,
      maxDepth: maxDepth === false ? null : maxDepth,
      keepResults,
      skipBefore,
    });
  });
}

export function addPauseAndResume(queue: Command, context: Context): void {
  for (const [name, paused, description] of [
    ['pause', true, 'Let the messages of a group wait. Workers can still settle those that they have.'],
    ['resume', false, 'Continue a group that was paused.'],
  ] as const) {
    const command = queue
      .command(name)
      .description(description)
      .argument('<group>', groupHelp)
      .addHelpText('after', `\nExample:\n  grapevine queue ${name} invoices`);
    addTargetOptions(command);
    command.action(async (group: string, options: TargetOptions) => {
      const client = await gatewayFor(context, options);
      await requireGroup(client, group);
      await change(context, client, group, { paused });
    });
  }
}

export function addRemove(queue: Command, context: Context): void {
  const command = queue
    .command('remove')
    .description('Remove a group that is not needed any more.')
    .argument('<group>', groupHelp)
    .option('--yes', 'do not ask for confirmation')
    .addHelpText(
      'after',
      `
Its messages stay in their topics, and retention can erase them. Workers that still run get an error. If you define the group
again, it starts as a new one. Its dead letters stay too: grapevine queue dead GROUP.
Exit codes: ${exitCodes.ok} removed · ${exitCodes.failed} refused, or not confirmed · ${exitCodes.unreachable} unreachable · ${exitCodes.usage} wrong usage
Example:
  grapevine queue remove invoices`,
    );
  addTargetOptions(command);
  command.action(async (group: string, { yes = false, ...options }: RemoveOptions) => {
    const client = await gatewayFor(context, options);
    if (!yes) {
      const { depth } = await client.get(groupSchema, pathOf(group));
      const left = depth === 1 ? 'one unsettled message' : `${depth} unsettled messages`;
      await requireConsent(context, `remove ${group}`, `Remove the group ${group}, with ${left}?`);
    }
    await client.delete(pathOf(group));
    context.stdout.write(`Removed the group ${group}.\n`);
  });
}

export function addReplay(queue: Command, context: Context): void {
  const command = queue
    .command('replay')
    .description('Deliver every message once more that was published since a time.')
    .argument('<group>', groupHelp)
    .requiredOption('--from <time>', 'such as 2026-01-31T12:00:00Z, or 2h for two hours ago', parsePastTime)
    .addHelpText('after', '\nOther groups are not affected.\nExample:\n  grapevine queue replay invoices --from 2h');
  addTargetOptions(command);
  command.action(async (group: string, { from, ...options }: ReplayOptions) => {
    const client = await gatewayFor(context, options);
    await requireGroup(client, group);
    const { depth } = await client.post(groupSchema, `${pathOf(group)}/replay`, { from });
    context.stdout.write(`Repeats the messages since ${from}: ${depth} are unsettled now.\n`);
  });
}

async function change(context: Context, client: GatewayClient, group: string, settings: object): Promise<void> {
  const changed = await client.call(groupSchema, { method: 'PATCH', path: pathOf(group), body: settings });
  context.stdout.write(`${settingsOf(changed)}\n`);
}
