import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { Command } from 'commander';
import { z } from 'zod';
import { type GatewayClient, gatewayFor } from '../../calls/gateway-client.ts';
import type { JsonOptions } from '../../calls/target.ts';
import type { Context } from '../../context.ts';
import { printableJson } from '../../terminal/printable.ts';
import { table } from '../../terminal/table.ts';
import { wholeNumber } from '../../terminal/whole-number.ts';
import { allGroups, groupCommand, groupSchema, type ListOptions, pathOf, requireGroup } from './group.ts';
import { settingsOf } from './setting-options.ts';

const reportSchema = groupSchema.extend({
  unsettled: z.array(
    z.looseObject({
      id: z.string(),
      attempts: z.int(),
      why: z.string(),
      until: z.string().default(''),
      reason: z.string().default(''),
    }),
  ),
  next: z.string().nullable(),
});

const activityQuery = `query ($group: String!) {
  queueGroup(name: $group) { activity { failedLastMinute failingShare } }
}`;
const activitySchema = z.object({
  queueGroup: z.object({
    activity: z.object({ failedLastMinute: z.int(), failingShare: z.number().nullable() }).nullable(),
  }),
});

const noOwnerNote =
  'Some groups have no node that delivers their jobs. After a crash, another node takes over within seconds, unless too few voters run: `grapevine queue show GROUP` names those that are missing.';

export function addList(queue: Command, context: Context): void {
  const command = queue
    .command('list')
    .description('List the groups, and how much each has to do.')
    .option('--json', 'print [{"name", "depth", "oldestAt", "retrying", "deadLetters", …}, …]')
    .addHelpText(
      'after',
      `
Example:
  grapevine queue list --json | jq -r '.[] | select(.deadLetters > 0) | .name'`,
    );
  command.action(async (options: JsonOptions) => {
    const groups = await allGroups(await gatewayFor(context, options));
    if (options.json === true) return void context.stdout.write(`${printableJson(groups)}\n`);
    if (groups.length === 0) return void context.stdout.write('There are no groups yet.\n');
    const rows = groups.map(({ name, depth, oldestAt, retrying, deadLetters, paused, owner }) => {
      const state = paused ? 'paused' : (owner ?? 'no node');
      return [name, String(depth), oldestAt ?? '', String(retrying), String(deadLetters), state];
    });
    const heading = ['group', 'unsettled', 'oldest', 'retrying', 'dead letters', 'delivered by'];
    context.stdout.write(`${table([heading, ...rows], context.stdout.columns)}\n`);
    if (groups.some(({ owner }) => owner === null)) context.stdout.write(`\n${noOwnerNote}\n`);
  });
}

export function addShow(queue: Command, context: Context): void {
  const command = groupCommand(queue, 'show')
    .description('Show the state of a group, and why each of its first messages is waiting.')
    .option('--limit <count>', 'most messages to show (default: 20)', wholeNumber(1, limits.pageSize))
    .option('--json', 'print the whole response')
    .addHelpText(
      'after',
      `
Messages wait for: no-worker · in-flight, a worker has it · retry, the last attempt failed · scheduled · key, an earlier
message with its key · previous-owner, a worker that may still have its key · corrupted, its own repair · repair, a
corrupted message that may have its key · in-flight-limit · rate-limit · paused · recording · backlog
Examples:
  grapevine queue show invoices
  grapevine queue show invoices --limit 100 --json | jq '.unsettled[] | select(.why == "retry") | .reason'`,
    );
  command.action(async (group: string, options: ListOptions) => {
    const client = await gatewayFor(context, options);
    const query = options.limit === undefined ? '' : `?limit=${options.limit}`;
    const report = await client.get(reportSchema, `${pathOf(group)}${query}`);
    if (options.json === true) return void context.stdout.write(`${printableJson(report)}\n`);
    const { owner, depth, inFlight, retrying, deadLetters, unsettled } = report;
    // The messages of a topic without a group wait for the first worker of the group with the topic's name.
    if (depth === 0) await requireGroup(client, group);
    const counts = `${depth} unsettled · ${inFlight ?? 0} in flight · ${retrying} retrying · ${deadLetters} dead letters`;
    context.stdout.write(`${settingsOf(report)} · delivered by ${owner ?? 'no node'}\n${counts}\n`);
    context.stdout.write(await failuresOf(client, group));
    if (unsettled.length === 0) return;
    const rows = unsettled.map(({ id, attempts, why, until, reason }) => {
      return [id, String(attempts), why, until, reason];
    });
    const heading = ['message', 'failed', 'waits for', 'until', 'last reason'];
    context.stdout.write(`${table([heading, ...rows], context.stdout.columns)}\n`);
  });
}

/**
 * Returns a line about the attempts that failed in the last minute; an empty text if no attempt failed, or bff-web does
 * not report failures.
 */
async function failuresOf(client: GatewayClient, group: string): Promise<string> {
  const data = await client.graphql(activitySchema, activityQuery, { group }).catch(() => undefined);
  const { failedLastMinute = 0, failingShare } = data?.queueGroup.activity ?? {};
  if (failedLastMinute === 0) return '';
  return `${Math.ceil((failingShare ?? 0) * 100)} % of the attempts failed in the last minute (${failedLastMinute})\n`;
}
