import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { Command } from 'commander';
import { z } from 'zod';
import { gatewayFor } from '../../calls/gateway-client.ts';
import type { JsonOptions } from '../../calls/target.ts';
import type { Context } from '../../context.ts';
import { messageId } from '../../terminal/message-id.ts';
import { printableBlock, printableJson } from '../../terminal/printable.ts';
import { table } from '../../terminal/table.ts';
import { wholeNumber } from '../../terminal/whole-number.ts';
import { groupCommand, type ListOptions, requireGroup } from './group.ts';

const attemptsQuery = `query ($group: String!, $id: ID!) {
  attempts: failedAttempts(group: $group, id: $id) { attempt failedAt worker reason stack }
}`;
const attemptsSchema = z.object({
  attempts: z.array(z.looseObject({ attempt: z.int(), failedAt: z.string(), worker: z.string(), stack: z.string() })),
});

const finishedQuery = `query ($group: String!, $first: Int, $after: String) {
  page: finishedJobs(group: $group, first: $first, after: $after) {
    nodes { id state attempts finishedAt reason resultStart } pageInfo { endCursor }
  }
}`;
const finishedJobSchema = z.object({
  id: z.string(),
  state: z.string(),
  attempts: z.int(),
  finishedAt: z.string(),
  reason: z.string().nullable(),
  resultStart: z.string().nullable(),
});
const finishedSchema = z.object({
  page: z.object({ nodes: z.array(finishedJobSchema), pageInfo: z.object({ endCursor: z.string().nullable() }) }),
});

/** The most pages to search for finished jobs. Per page, a node reads up to 5,000 results of all groups. */
const maxPages = 20;
const cutOffNote = 'Only the newest 100,000 results of all groups were searched. The console also shows older jobs.';

export function addStacks(queue: Command, context: Context): void {
  const command = groupCommand(queue, 'stacks')
    .description('Show the stack traces of the failed attempts of one job, newest first.')
    .argument('<id>', 'the id of the job; for a dead letter, its originalId', messageId)
    .option('--json', 'print [{"attempt", "failedAt", "worker", "reason", "stack"}, …]')
    .addHelpText(
      'after',
      `
Example:
  grapevine queue stacks invoices "$(grapevine queue dead invoices --json | jq -r '.[0].originalId')"`,
    );
  command.action(async (group: string, id: string, options: JsonOptions) => {
    const client = await gatewayFor(context, options);
    const { attempts } = await client.graphql(attemptsSchema, attemptsQuery, { group, id });
    if (options.json === true) return void context.stdout.write(`${printableJson(attempts)}\n`);
    if (attempts.length === 0) {
      await requireGroup(client, group);
      return void context.stdout.write('There is no stack trace of a job with this id.\n');
    }
    const texts = attempts.map(({ attempt, failedAt, worker, stack }) => {
      return printableBlock(`Attempt ${attempt} failed at ${failedAt}, in ${worker}:\n${stack}\n`);
    });
    context.stdout.write(texts.join('\n'));
  });
}

export function addFinished(queue: Command, context: Context): void {
  const command = groupCommand(queue, 'finished')
    .description('List the newest jobs that are dead or cancelled, or are done and keep their result.')
    .option('--limit <count>', 'most jobs to show (default: 20)', wholeNumber(1, limits.pageSize))
    .option('--json', 'print [{"id", "state", "attempts", "finishedAt", "reason", "resultStart"}, …]')
    .addHelpText('after', '\nExample:\n  grapevine queue finished reports');
  command.action(async (group: string, { limit = limits.defaultPageSize, ...options }: ListOptions) => {
    const client = await gatewayFor(context, options);
    const jobs: z.infer<typeof finishedJobSchema>[] = [];
    let after: string | null = null;
    for (let pages = 0; pages < maxPages && jobs.length < limit && (pages === 0 || after !== null); pages++) {
      const variables: object = { group, first: limit - jobs.length, after };
      const { page } = await client.graphql(finishedSchema, finishedQuery, variables);
      jobs.push(...page.nodes);
      after = page.pageInfo.endCursor;
    }
    const isCutOff = after !== null && jobs.length < limit;
    if (isCutOff) context.stderr.write(`${cutOffNote}\n`);
    if (options.json === true) return void context.stdout.write(`${printableJson(jobs)}\n`);
    if (jobs.length === 0) {
      await requireGroup(client, group);
      const hint = isCutOff ? '' : ' Those that succeed need to keep their result.';
      return void context.stdout.write(`No finished job was found.${hint}\n`);
    }
    const rows = jobs.map(({ id, finishedAt, state, attempts, reason, resultStart }) => {
      return [id, finishedAt, state, String(attempts), resultStart ?? reason ?? ''];
    });
    const heading = ['job', 'finished at', 'state', 'failed', 'result or reason'];
    context.stdout.write(`${table([heading, ...rows], context.stdout.columns)}\n`);
  });
}
