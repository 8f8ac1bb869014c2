import { documents, placedDocuments } from '@grapevine/client/documents/documents.ts';
import { anyTopicOf } from '@grapevine/client/reading/selection.ts';
import { namedTopics, parseSelection } from '@grapevine/shared/contracts/messages/selection.ts';
import type { Command } from 'commander';
import { z } from 'zod';
import { gatewayFor } from '../../calls/gateway-client.ts';
import { addTargetOptions, type TargetOptions } from '../../calls/target.ts';
import { type Context, untilStopped } from '../../context.ts';
import { addFilterOptions, type FilterOptions, filterOf } from '../../terminal/filter-options.ts';
import { messageLine } from '../../terminal/message-line.ts';
import { printableJson, printableLine } from '../../terminal/printable.ts';

interface TailOptions extends TargetOptions, FilterOptions {
  readonly since?: string;
  readonly json?: boolean;
}

/** `--json` prints the fields in this order, and then any other fields. */
const messageSchema = z.looseObject({
  id: z.string(),
  author: z.string(),
  createdAt: z.string(),
  body: z.string(),
  topic: z.string(),
});
const eventSchema = z.object({ consistencyToken: z.string(), message: messageSchema });

/**
 * The topic's current position. The command reads the position before subscribing, so that the command fails at once if
 * the gateway is unreachable.
 */
const positionSchema = z.object({ messages: z.object({ consistencyToken: z.string() }) });

const query = placedDocuments().selectedMessageAdded;

export function addTail(program: Command, context: Context): void {
  const command = program
    .command('tail')
    .description('Print the messages of topics as they arrive, until Ctrl-C.')
    .argument('<topic...>', 'topics, or prefixes followed by *')
    .option('--since <token>', 'start after the messages that this consistency token covers, instead of now')
    .option('--json', 'print one JSON object per line')
    .addHelpText(
      'after',
      `
After a lost connection, the command resumes where it stopped: no message is missed or printed twice.
Examples:
  grapevine tail hello
  grapevine tail sensors/roof --json | jq .body
  grapevine tail 'rooms/*' --author ada`,
    );
  addFilterOptions(command);
  addTargetOptions(command);
  command.action((names: readonly string[], options: TailOptions) =>
    untilStopped(context.host, (stop) => tail(context, names, options, stop)),
  );
}

async function tail(
  context: Context,
  names: readonly string[],
  options: TailOptions,
  signal: AbortSignal,
): Promise<void> {
  const selection = parseSelection(names, filterOf(options));
  const isOneTopic = namedTopics(selection)?.length === 1;
  const topic = anyTopicOf(selection.topics);
  const client = await gatewayFor(context, options, signal);
  const { stdout, stderr } = context;
  const since =
    options.since ?? (await client.graphql(positionSchema, documents.present, { topic })).messages.consistencyToken;
  const onLost = ({ message }: Error): void =>
    void stderr.write(`grapevine: lost the stream (${printableLine(message)}); reconnecting\n`);
  const events = client.follow(eventSchema, query, { ...selection, since, signal, onLost });
  for await (const { message, consistencyToken } of events) {
    const text =
      options.json === true
        ? printableJson({ ...message, consistencyToken })
        : messageLine(
            [message.createdAt, ...(isOneTopic ? [] : [message.topic]), message.author],
            message.body,
            stdout,
          );
    stdout.write(`${text}\n`);
  }
}
