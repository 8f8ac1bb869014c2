import { randomUUID } from 'node:crypto';
import { resolve } from 'node:path';
import { hashSchema, tokenSchema } from '@grapevine/shared/contracts/input/identifiers.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { versionHeader } from '@grapevine/shared/contracts/messages/publish-if.ts';
import { requireTopicName, topicPathSegment } from '@grapevine/shared/contracts/messages/topic-name.ts';
import type { ShownMessage } from '@grapevine/shared/verifier/shown-message.ts';
import { verifyMessageProof } from '@grapevine/shared/verifier/verify-message.ts';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { z } from 'zod';
import { type GatewayClient, gatewayFor } from '../../calls/gateway-client.ts';
import { addTargetOptions, type JsonOptions } from '../../calls/target.ts';
import { CommandError } from '../../command-error.ts';
import type { Context } from '../../context.ts';
import { exitCodes } from '../../exit-codes.ts';
import { readBody } from '../../files/read-document.ts';
import { writeJson } from '../../files/write-json.ts';
import { addHeader } from '../../terminal/header-option.ts';
import { printableJson, printableLine } from '../../terminal/printable.ts';
import { wholeNumber } from '../../terminal/whole-number.ts';

interface PublishOptions extends JsonOptions {
  readonly contentType?: string;
  readonly key?: string;
  readonly header: Readonly<Record<string, string>>;
  readonly idempotencyKey?: string;
  readonly ifNewest?: string;
  readonly acks?: number;
  readonly timeout?: number;
  readonly receipt?: string;
}

const publishedSchema = z.object({
  id: z.string(),
  origin: z.string(),
  seq: z.int(),
  heldBy: z.int(),
  token: tokenSchema,
  /** Only for a conditional publish. */
  version: z.int().optional(),
});

export function addPublish(program: Command, context: Context): void {
  const command = program
    .command('publish')
    .description('Publish one message and print its id.')
    .argument('<topic>', '1 to 200 characters of A-Z a-z 0-9 . _ : / -')
    .argument('[body]', 'text; - or no argument reads standard input', '-')
    .option('--content-type <type>', 'media type of the body (default: text/plain; charset=utf-8)')
    .option('--key <key>', 'what the message is about, such as an order number')
    .addOption(
      new Option('--header <name=value>', 'a header of the message; can be repeated')
        .argParser(addHeader)
        .default({}, 'none'),
    )
    .option(
      '--idempotency-key <key>',
      'makes retries safe: with the same key, the message is stored once',
      parseIdempotencyKey,
    )
    .addOption(
      new Option('--if-newest <id>', 'only if this is the newest message of --key; none: only if the key is absent')
        .argParser(parseNewest)
        .conflicts(['acks', 'timeout']),
    )
    .option('--acks <count>', 'wait until this many nodes have the message on disk', wholeNumber(1, limits.acks))
    .option('--timeout <ms>', 'longest wait for --acks, in milliseconds', wholeNumber(0, limits.waitMs))
    .option('--receipt <file>', 'save the proof of the message for verify --receipt; needs messages:read')
    .option('--json', 'print the whole response')
    .addHelpText(
      'after',
      `
Examples:
  grapevine publish hello 'Hello, vine!'
  grapevine publish sensors/roof --content-type application/json --acks 2 < reading.json
  grapevine publish names ada@example.org --key ada --if-newest none`,
    );
  addTargetOptions(command);
  command.action(async (topic: string, text: string, options: PublishOptions) => {
    requireTopicName(topic);
    const { contentType, key, header, ifNewest } = options;
    if (ifNewest !== undefined && key === undefined) {
      throw new CommandError('--if-newest needs --key.', exitCodes.usage);
    }
    const body = text === '-' ? await readBody('-', context) : text;
    const client = await gatewayFor(context, options);
    const idempotencyKey = options.idempotencyKey ?? (ifNewest && randomUUID());
    const condition = ifNewest === undefined ? undefined : { newest: ifNewest === 'none' ? null : ifNewest };
    const published = await client.call(publishedSchema, {
      method: 'POST',
      path: `/mobile/v1/topics/${topicPathSegment(topic)}/${condition ? 'state' : `messages${queryOf(options)}`}`,
      headers: idempotencyKey === undefined ? {} : { 'idempotency-key': headerValueOf(idempotencyKey) },
      body: { body, contentType, key, headers: header, ...condition },
    });
    context.stdout.write(options.json === true ? `${printableJson(published)}\n` : `${published.id}\n`);
    if (options.receipt !== undefined) {
      const headers = published.version === undefined ? header : { ...header, [versionHeader]: `${published.version}` };
      const message = { id: published.id, topic, body, key, headers, ...(contentType && { contentType }) };
      await saveReceipt(client, resolve(context.host.cwd(), options.receipt), message, published.token);
    }
    const { acks = 1 } = options;
    if (published.heldBy < acks) {
      throw new CommandError(
        `published, but only ${published.heldBy} of ${acks} nodes had it on disk in time; the others receive it later.`,
      );
    }
  });
}

async function saveReceipt(
  client: GatewayClient,
  path: string,
  message: ShownMessage & { readonly id: string },
  token: string,
): Promise<void> {
  try {
    const proof = await client.proof(message.id, token);
    const asSent = verifyMessageProof(proof, { message });
    // Under a schema, nodes store every message with a JSON content type.
    const asJson = { ...message, contentType: 'application/json' };
    const result =
      asSent.valid || message.contentType === undefined ? asSent : verifyMessageProof(proof, { message: asJson });
    if (!result.valid) throw new CommandError(printableLine(result.reason));
    await writeJson(path, proof);
  } catch (error) {
    throw new CommandError(`published, but without a receipt; verify --save asks again. ${(error as Error).message}`);
  }
}

function queryOf({ acks, timeout }: PublishOptions): string {
  const query = new URLSearchParams();
  if (acks !== undefined) query.set('acks', String(acks));
  if (timeout !== undefined) query.set('timeoutMs', String(timeout));
  return query.size === 0 ? '' : `?${query}`;
}

function parseNewest(text: string): string {
  if (text === 'none' || hashSchema.safeParse(text).success) return text;
  throw new InvalidArgumentError('Expected the id of a message, or none.');
}

/**
 * A header cannot carry control characters, and loses the spaces at its ends, which would make different keys equal.
 */
function parseIdempotencyKey(text: string): string {
  if (!/\p{Cc}|^ | $/u.test(text)) return text;
  throw new InvalidArgumentError('Expected no control characters, and no space at the start or end.');
}

/** `fetch` sends one byte per character of a header, and the API reads these bytes as UTF-8. */
function headerValueOf(text: string): string {
  return Buffer.from(text).toString('latin1');
}
