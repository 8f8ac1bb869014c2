import type { Command } from 'commander';
import { z } from 'zod';
import { type GatewayClient, gatewayFor } from '../../calls/gateway-client.ts';
import type { JsonOptions } from '../../calls/target.ts';
import type { Context } from '../../context.ts';
import { printableJson, printableLine } from '../../terminal/printable.ts';
import { table } from '../../terminal/table.ts';
import { groupCommand, requireGroupOrRoute } from './group.ts';

const summaryQuery = `query ($group: String!) { summary: deadLetterSummary(group: $group) {
  count complete snapshot reasons { pattern count firstFailedAt lastFailedAt example exampleJobId }
} }`;
const reasonSchema = z.looseObject({
  pattern: z.string(),
  count: z.int(),
  lastFailedAt: z.string(),
  exampleJobId: z.string().nullable(),
});
const summarySchema = z.object({
  count: z.int(),
  complete: z.boolean(),
  snapshot: z.string().nullable(),
  reasons: z.array(reasonSchema),
});

export async function readSummary(client: GatewayClient, group: string): Promise<z.infer<typeof summarySchema>> {
  return (await client.graphql(z.object({ summary: summarySchema }), summaryQuery, { group })).summary;
}

export function addReasons(queue: Command, context: Context): void {
  const command = groupCommand(queue, 'reasons')
    .description('Count the dead letters of a group by their reasons.')
    .option('--json', 'print {"count", "complete", "snapshot", "reasons": [{"pattern", "count", "example", …}, …]}')
    .addHelpText(
      'after',
      `
In a reason, # stands for an id or a number. \`queue redrive\` and \`queue discard\` take a reason and the snapshot, and
\`queue stacks\` takes a job.
Example:
  grapevine queue reasons invoices`,
    );
  command.action(async (group: string, options: JsonOptions) => {
    const client = await gatewayFor(context, options);
    const summary = await readSummary(client, group);
    if (options.json === true) return void context.stdout.write(`${printableJson(summary)}\n`);
    const { count, complete, snapshot, reasons } = summary;
    if (snapshot === null) {
      await requireGroupOrRoute(client, group);
      return void context.stdout.write('There are no dead letters.\n');
    }
    const rows = reasons.map((one) => [String(one.count), one.pattern, one.lastFailedAt, one.exampleJobId ?? '']);
    const others = count - reasons.reduce((sum, reason) => sum + reason.count, 0);
    if (others > 0) rows.push([String(others), '(rarer reasons)']);
    const heading = ['letters', 'reason', 'last failure', 'newest job'];
    // The reason and the job's id are arguments of other commands, so the table is not truncated.
    context.stdout.write(`${table([heading, ...rows], undefined)}\n\n`);
    context.stdout.write(`Counted ${complete ? '' : 'the oldest '}${count}. Snapshot: ${printableLine(snapshot)}\n`);
  });
}
