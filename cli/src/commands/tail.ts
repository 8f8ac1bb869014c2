import { setTimeout as delay } from 'node:timers/promises';
import { requireTopicName } from '@grapevine/shared/contracts/topic-name.ts';
import type { Command } from 'commander';
import { z } from 'zod';
import { type Context, stopSignal } from '../context.ts';
import { GatewayClient, isRetryable } from '../gateway-client.ts';
import { addTargetOptions, findTarget, type TargetOptions } from '../target.ts';
import { messageLine } from '../terminal/message-line.ts';
import { printableJson, printableLine } from '../terminal/printable.ts';

interface TailOptions extends TargetOptions {
  readonly since?: string;
  readonly json?: boolean;
}

const eventSchema = z.object({
  messageAdded: z.object({
    consistencyToken: z.string(),
    message: z.looseObject({ id: z.string(), author: z.string(), createdAt: z.string(), body: z.string() }),
  }),
});
type TailEvent = z.infer<typeof eventSchema>['messageAdded'];

const subscription = `subscription ($topic: String!, $since: String) {
  messageAdded(topic: $topic, since: $since) {
    consistencyToken
    message { id topic author createdAt contentType key headers body origin seq }
  }
}`;

/** The topic's current position, from which a stream resumes if it breaks before its first message. */
const positionQuery = 'query ($topic: String!) { messages(topic: $topic, last: 1) { consistencyToken } }';
const positionSchema = z.object({ messages: z.object({ consistencyToken: z.string() }) });

/** Delay before a reconnect, in milliseconds: a restart of the gateway takes about as long. */
const reconnectMs = 1_000;

export function addTail(program: Command, context: Context): void {
  const command = program
    .command('tail')
    .description('Print the messages of a topic as they arrive, until Ctrl-C.')
    .argument('<topic>')
    .option('--since <token>', 'start after the messages that this consistency token covers, instead of now')
    .option('--json', 'print one JSON object per line')
    .addHelpText(
      'after',
      `
After a lost connection, the command resumes where it stopped: no message is missed or printed twice.
Examples:
  grapevine tail hello
  grapevine tail sensors/roof --json | jq .body`,
    );
  addTargetOptions(command);
  command.action(async (topic: string, options: TailOptions) => {
    requireTopicName(topic);
    const client = new GatewayClient(await findTarget(context, options));
    const print = printerFor(context, options.json === true);
    using stop = stopSignal(context.host);
    let since =
      options.since ?? (await client.graphql(positionSchema, positionQuery, { topic })).messages.consistencyToken;
    while (!stop.aborted) {
      try {
        for await (const { messageAdded } of client.subscribe(eventSchema, subscription, { topic, since }, stop)) {
          print(messageAdded);
          since = messageAdded.consistencyToken;
        }
      } catch (error) {
        if (stop.aborted) return;
        // A retry would be rejected as well.
        if (!isRetryable(error)) throw error;
        context.stderr.write(`grapevine: lost the stream (${printableLine((error as Error).message)}); reconnecting\n`);
      }
      await delay(reconnectMs, undefined, { signal: stop }).catch(() => {});
    }
  });
}

function printerFor({ stdout }: Context, asJson: boolean): (event: TailEvent) => void {
  return ({ message, consistencyToken }) => {
    const text = asJson
      ? printableJson({ ...message, consistencyToken })
      : messageLine([message.createdAt, message.author], message.body, stdout);
    stdout.write(`${text}\n`);
  };
}
