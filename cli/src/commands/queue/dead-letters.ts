import { hashSchema } from '@grapevine/shared/contracts/input/identifiers.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { Command } from 'commander';
import { z } from 'zod';
import { gatewayFor } from '../../calls/gateway-client.ts';
import { CommandError } from '../../command-error.ts';
import type { Context } from '../../context.ts';
import { exitCodes } from '../../exit-codes.ts';
import { printableJson, printableLine } from '../../terminal/printable.ts';
import { table } from '../../terminal/table.ts';
import { wholeNumber } from '../../terminal/whole-number.ts';
import { addSelection, clearSelection, type SelectionOptions, selectsSeveral } from './clear-letters.ts';
import { groupCommand, groupSchema, type ListOptions, pathOf, requireGroupOrRoute } from './group.ts';

const letterSchema = z.looseObject({
  id: z.string(),
  failedAt: z.string(),
  attempts: z.int(),
  reason: z.string(),
  body: z.string(),
});
const pageSchema = z.object({ items: z.array(letterSchema) });
const redriveSchema = z.object({
  redriven: z.int(),
  refused: z.array(z.object({ id: z.string(), code: z.string(), detail: z.string() })),
  remaining: z.int(),
});
const redrivenSchema = z.object({ id: hashSchema });

/** Longest part of a body in a table. */
const shownBody = 40;

export function addDead(queue: Command, context: Context): void {
  const command = groupCommand(queue, 'dead')
    .description('List messages that failed for good and were not redriven or discarded, with the reason.')
    .option('--limit <count>', 'most messages to show (default: 20)', wholeNumber(1, limits.pageSize))
    .option('--json', 'print [{"id", "reason", "attempts", "body", …}, …]')
    .addHelpText('after', '\nExample:\n  grapevine queue dead invoices');
  command.action(async (group: string, options: ListOptions) => {
    const client = await gatewayFor(context, options);
    const query = options.limit === undefined ? '' : `?limit=${options.limit}`;
    const { items } = await client.get(pageSchema, `${pathOf(group)}/dead-letters${query}`);
    if (options.json === true) return void context.stdout.write(`${printableJson(items)}\n`);
    if (items.length === 0) {
      await requireGroupOrRoute(client, group);
      return void context.stdout.write('There are no dead letters.\n');
    }
    const rows = items.map(({ id, failedAt, attempts, reason, body }) => {
      return [id, failedAt, String(attempts), reason, body.slice(0, shownBody)];
    });
    const heading = ['message', 'failed at', 'attempts', 'reason', 'body'];
    context.stdout.write(`${table([heading, ...rows], context.stdout.columns)}\n`);
  });
}

export function addRedrive(queue: Command, context: Context): void {
  const command = groupCommand(queue, 'redrive')
    .description('Publish the dead letters of a group to their topics once more.')
    .addHelpText(
      'after',
      `
Only this group gets them as jobs. Workers get each with its first author. If the command is interrupted, run
it again: no message is published twice. Needs a token with the scopes queues:work, messages:read and messages:write.
With --reason or --all, it says how many it has found, asks, and leaves those that arrive later.
Exit codes: ${exitCodes.ok} published · ${exitCodes.failed} refused · ${exitCodes.unreachable} unreachable · ${exitCodes.usage} wrong usage
Examples:
  grapevine queue redrive invoices
  grapevine queue redrive invoices --reason 'the response has status 503'
  grapevine queue redrive invoices 93a7be0f25ea04046c1fd66f95e7110f14824d29eaa6cfc6c6f5e3e67059e21d`,
    );
  addSelection(command);
  command.action(async (group: string, ids: readonly string[], options: SelectionOptions) => {
    if (selectsSeveral(ids, options)) return await clearSelection(context, 'redrive', group, ids, options);
    const client = await gatewayFor(context, options);
    const [id] = ids;
    if (id !== undefined) {
      const job = await client.post(redrivenSchema, `${pathOf(group)}/dead-letters/${id}/redrive`, {});
      return void context.stdout.write(`Published it once more, as ${job.id}.\n`);
    }
    const left = new Set<string>();
    let count = 0;
    // Jobs that fail again return to the list, so the command ends after as many letters as the list had at first.
    const { deadLetters: total } = await client.get(groupSchema, pathOf(group));
    for (;;) {
      const { redriven, refused, remaining } = await client.post(redriveSchema, `${pathOf(group)}/redrive`, {});
      count += redriven;
      const news = refused.filter(({ id }) => !left.has(id));
      for (const { id, detail } of news) {
        left.add(id);
        context.stderr.write(`${id} stays: ${printableLine(detail)}\n`);
      }
      if (remaining > 0 && count < total && (redriven > 0 || news.length > 0)) continue;
      if (count === 0 && remaining === 0) {
        await requireGroupOrRoute(client, group);
        return void context.stdout.write('There are no dead letters.\n');
      }
      context.stdout.write(`Published ${count === 1 ? 'one message' : `${count} messages`} once more.\n`);
      if (remaining === 0) return;
      const hint = left.size === 0 ? whyLeft(count >= total) : '';
      throw new CommandError(
        `${remaining === 1 ? 'one dead letter is' : `${remaining} dead letters are`} left.${hint}`,
      );
    }
  });
}

export function addDiscard(queue: Command, context: Context): void {
  const command = groupCommand(queue, 'discard')
    .description('Take dead letters off the list without redriving them.')
    .addHelpText(
      'after',
      `
Their messages stay in the topic GROUP.dead until retention or \`grapevine erase\` erases them.
With --reason or --all, it says how many it has found, asks, and leaves those that arrive later.
Examples:
  grapevine queue discard invoices --reason 'there is no order #'
  grapevine queue discard invoices 93a7be0f25ea04046c1fd66f95e7110f14824d29eaa6cfc6c6f5e3e67059e21d`,
    );
  addSelection(command);
  command.action(async (group: string, ids: readonly string[], options: SelectionOptions) => {
    if (selectsSeveral(ids, options)) return await clearSelection(context, 'discard', group, ids, options);
    const [id] = ids;
    if (id === undefined) throw new CommandError('expected ids, --reason or --all.', exitCodes.usage);
    const client = await gatewayFor(context, options);
    await client.delete(`${pathOf(group)}/dead-letters/${id}`);
    context.stdout.write('Discarded the dead letter.\n');
  });
}

/** Explains dead letters that are left although none was refused. */
function whyLeft(areNew: boolean): string {
  return areNew
    ? ' Jobs have failed while this command ran.'
    : ' Try again in some seconds: letters wait after another redrive has tried them.';
}
