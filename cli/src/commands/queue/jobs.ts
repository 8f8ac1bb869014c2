import { hashSchema } from '@grapevine/shared/contracts/input/identifiers.ts';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { requireTopicName, topicPathSegment } from '@grapevine/shared/contracts/messages/topic-name.ts';
import { keepResultHeader } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import type { Command } from 'commander';
import { z } from 'zod';
import { type GatewayClient, gatewayFor } from '../../calls/gateway-client.ts';
import type { JsonOptions } from '../../calls/target.ts';
import { CommandError } from '../../command-error.ts';
import type { Context } from '../../context.ts';
import { readBody } from '../../files/read-document.ts';
import { printable, printableJson } from '../../terminal/printable.ts';
import { groupCommand, pathOf } from './group.ts';

interface JobOptions extends JsonOptions {
  readonly wait?: boolean;
}

interface AddOptions extends JobOptions {
  readonly topic?: string;
  readonly key?: string;
  readonly contentType?: string;
}

/** Unknown members are kept for `--json`. */
const jobSchema = z.looseObject({
  state: z.string(),
  attempts: z.int(),
  why: z.string().optional(),
  until: z.string().optional(),
  reason: z.string().optional(),
  progress: z.string().optional(),
  result: z.string().optional(),
});
type Job = z.infer<typeof jobSchema>;

const waitHelp = 'wait for the end of the job and print its result; fail if it has none';
/** The longest wait of the API. */
const waitSeconds = 20;

export function addAdd(queue: Command, context: Context): void {
  const command = groupCommand(queue, 'add')
    .description('Add a job that keeps its result, and print its id.')
    .argument('[body]', 'text; - or no argument reads standard input', '-')
    .option('--topic <topic>', 'a topic of the group (default: the one with its name)')
    .option('--key <key>', 'what the job is about, such as an order number')
    .option('--content-type <type>', 'media type of the body (default: text/plain; charset=utf-8)')
    .option('--wait', waitHelp)
    .addHelpText(
      'after',
      `
Example:
  grapevine queue add reports '{"month": 11}' --content-type application/json --wait`,
    );
  command.action(async (group: string, text: string, options: AddOptions) => {
    const { topic = group, key, contentType } = options;
    for (const name of [group, topic]) requireTopicName(name);
    const body = text === '-' ? await readBody('-', context) : text;
    const client = await gatewayFor(context, options);
    const message = { body, key, contentType, headers: { [keepResultHeader]: 'true' } };
    const path = `/mobile/v1/topics/${topicPathSegment(topic)}/messages`;
    const { id } = await client.post(z.object({ id: z.string() }), path, message);
    if (options.wait !== true) return void context.stdout.write(`${id}\n`);
    // With the id, the user can continue to wait after a failure.
    context.stderr.write(`Waiting for the job ${id}. It is stored, and runs even if this command ends.\n`);
    printResult(context, await endOf(client, group, id));
  });
}

export function addJob(queue: Command, context: Context): void {
  const command = groupCommand(queue, 'job')
    .description('Show the state, progress and result of one job.')
    .argument('<id>', 'the id of its message')
    .option('--wait', waitHelp)
    .option('--json', 'print the whole response, also of a job that has failed')
    .addHelpText(
      'after',
      `
A job is waiting or running, and in the end done, dead, cancelled or erased.
Example:
  grapevine queue job reports "$(grapevine queue add reports november)" --wait`,
    );
  command.action(async (group: string, text: string, options: JobOptions) => {
    const id = parseInput(hashSchema, text, 'id');
    const client = await gatewayFor(context, options);
    const job = await (options.wait === true ? endOf(client, group, id) : client.get(jobSchema, jobPath(group, id)));
    if (options.json === true) context.stdout.write(`${printableJson(job)}\n`);
    else if (options.wait === true) printResult(context, job);
    else context.stdout.write(`${printable(describe(job))}\n`);
  });
}

function jobPath(group: string, id: string): string {
  return `${pathOf(group)}/jobs/${id}`;
}

async function endOf(client: GatewayClient, group: string, id: string): Promise<Job> {
  for (;;) {
    const job = await client.get(jobSchema, `${jobPath(group, id)}?wait=${waitSeconds}`);
    if (job.state !== 'waiting' && job.state !== 'running') return job;
  }
}

function printResult({ stdout }: Context, job: Job): void {
  if (job.state !== 'done' || job.reason !== undefined)
    throw new CommandError(printable(`the job is ${describe(job)}`));
  if (job.result !== undefined) stdout.write(`${printable(job.result)}\n`);
}

function describe({ state, why, until, attempts, reason, progress, result }: Job): string {
  const parts = [
    state,
    why && `for ${why}`,
    until && `until ${until}`,
    attempts > 0 && `failed attempts: ${attempts}`,
    reason,
    progress && `progress: ${progress}`,
    result && `result: ${result}`,
  ];
  return parts.filter(Boolean).join(' · ');
}
