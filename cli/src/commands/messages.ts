import { documents, placedDocuments } from '@grapevine/client/documents.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { requireTopicName } from '@grapevine/shared/contracts/messages/topic-name.ts';
import type { Command } from 'commander';
import { z } from 'zod';
import { gatewayFor } from '../calls/gateway-client.ts';
import { addTargetOptions, type TargetOptions } from '../calls/target.ts';
import { type Context, untilStopped } from '../context.ts';
import { messageLine } from '../terminal/message-line.ts';
import { printableJson } from '../terminal/printable.ts';
import { wholeNumber } from '../terminal/whole-number.ts';

interface MessagesOptions extends TargetOptions {
  readonly last?: number;
  readonly key?: string;
  readonly newestPerKey?: boolean;
  readonly json?: boolean;
}

/** `--json` prints the fields in this order, and then the others. */
const messageSchema = z.looseObject({
  author: z.string(),
  createdAt: z.string(),
  key: z.string().nullable(),
  body: z.string(),
});
const pageSchema = z.object({
  messages: z.object({
    edges: z.array(z.object({ node: messageSchema })),
    pageInfo: z.object({ hasNextPage: z.boolean(), endCursor: z.string().nullable() }),
    consistencyToken: z.string(),
  }),
});

export function addMessages(program: Command, context: Context): void {
  const command = program
    .command('messages')
    .description('Print the messages of a topic, oldest first.')
    .argument('<topic>', 'the name of the topic')
    .option('--last <count>', 'only the newest ones', wholeNumber(1, limits.pageSize))
    .option('--key <key>', 'only those with this key: its history')
    .option('--newest-per-key', 'only the newest message of each key: the current state of the topic')
    .option('--json', 'print one JSON object per line')
    .addHelpText(
      'after',
      `
Examples:
  grapevine messages hello --last 10
  grapevine messages orders/eu --newest-per-key
  grapevine messages orders/eu --key order-17 --json | jq .body`,
    );
  addTargetOptions(command);
  command.action((topic: string, options: MessagesOptions) =>
    untilStopped(context.host, (stop) => printAll(context, topic, options, stop)),
  );
}

async function printAll(context: Context, topic: string, options: MessagesOptions, stop: AbortSignal): Promise<void> {
  requireTopicName(topic);
  const client = await gatewayFor(context, options, stop);
  const { last, key, newestPerKey } = options;
  const filter = key === undefined ? undefined : { key };
  const document = filter === undefined ? placedDocuments().page : documents.filteredPage;
  let position: { readonly after?: string | null; readonly consistencyToken?: string } = {};
  while (!stop.aborted) {
    const bounds = last === undefined ? { first: limits.pageSize } : { last };
    const variables = { topic, filter, newestPerKey, ...bounds, ...position };
    const { messages } = await client.graphql(pageSchema, document, variables);
    const { edges, pageInfo, consistencyToken } = messages;
    for (const { node } of edges) print(context, node, options);
    if (last !== undefined || !pageInfo.hasNextPage) return;
    // With the token, the next page includes everything that this one covered.
    position = { after: pageInfo.endCursor, consistencyToken };
  }
}

function print(
  { stdout }: Context,
  message: z.output<typeof messageSchema>,
  { json, newestPerKey }: MessagesOptions,
): void {
  const { createdAt, author, key, body } = message;
  const subject = newestPerKey === true ? [createdAt, author, key ?? ''] : [createdAt, author];
  const text = json === true ? printableJson(message) : messageLine(subject, body, stdout);
  stdout.write(`${text}\n`);
}
