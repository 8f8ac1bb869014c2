import { documents, placedDocuments } from '@grapevine/client/documents/documents.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { requireTopicName } from '@grapevine/shared/contracts/messages/topic-name.ts';
import type { Command } from 'commander';
import { z } from 'zod';
import { gatewayFor } from '../../calls/gateway-client.ts';
import { addTargetOptions, type JsonOptions } from '../../calls/target.ts';
import { CommandError } from '../../command-error.ts';
import { type Context, stopSignal } from '../../context.ts';
import { messageLine } from '../../terminal/message-line.ts';
import { printableJson } from '../../terminal/printable.ts';
import { wholeNumber } from '../../terminal/whole-number.ts';

interface MessagesOptions extends JsonOptions {
  readonly last?: number;
  readonly key?: string;
  readonly newestPerKey?: boolean;
}

/** `--json` prints the fields in this order, and then any other fields. */
const messageSchema = z.looseObject({
  author: z.string(),
  createdAt: z.string(),
  key: z.string().nullable(),
  body: z.string(),
});
const pageSchema = z.object({
  messages: z.object({
    edges: z.array(z.object({ node: messageSchema })),
    pageInfo: z.object({
      hasNextPage: z.boolean(),
      hasPreviousPage: z.boolean(),
      startCursor: z.string().nullable(),
      endCursor: z.string().nullable(),
    }),
    consistencyToken: z.string(),
  }),
});
type Page = z.output<typeof pageSchema>['messages'];
type ReadPage = (bounds: object) => Promise<Page>;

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
  command.action(async (topic: string, options: MessagesOptions) => {
    using stop = stopSignal(context.host);
    await printAll(context, topic, options, stop).catch((error: unknown) => {
      if (!stop.aborted) throw error;
      // An interrupted listing fails, so that a script does not mistake a part of the topic for the whole topic.
      if (context.stdout.isClosed !== true) throw new CommandError('stopped before the last message.');
    });
  });
}

async function printAll(context: Context, topic: string, options: MessagesOptions, stop: AbortSignal): Promise<void> {
  requireTopicName(topic);
  const client = await gatewayFor(context, options, stop);
  const { last, key, newestPerKey } = options;
  const filter = key === undefined ? undefined : { key };
  const document = filter === undefined ? placedDocuments().page : documents.filteredPage;
  const read: ReadPage = async (bounds) => {
    stop.throwIfAborted();
    return (await client.graphql(pageSchema, document, { topic, filter, newestPerKey, ...bounds })).messages;
  };
  const pages = last === undefined ? allPages(read) : await newestPages(read, last);
  for await (const { edges } of pages) for (const { node } of edges) print(context, node, options);
}

async function* allPages(read: ReadPage): AsyncGenerator<Page> {
  for (let position: object = {}; ;) {
    const page = await read({ first: limits.pageSize, ...position });
    yield page;
    if (!page.pageInfo.hasNextPage) return;
    // With the token, the next page includes everything that this page covered.
    position = { after: page.pageInfo.endCursor, consistencyToken: page.consistencyToken };
  }
}

/**
 * Returns the pages with the newest `count` messages, oldest first. A page can be short although more messages precede
 * it.
 */
async function newestPages(read: ReadPage, count: number): Promise<Page[]> {
  const pages: Page[] = [];
  let position: object = {};
  for (let last = count; last > 0;) {
    const page = await read({ last, ...position });
    pages.unshift(page);
    const { hasPreviousPage, startCursor } = page.pageInfo;
    if (!hasPreviousPage || startCursor === null) break;
    last -= page.edges.length;
    position = { before: startCursor, consistencyToken: page.consistencyToken };
  }
  return pages;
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
