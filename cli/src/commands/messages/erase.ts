import { documents } from '@grapevine/client/documents/documents.ts';
import { requiring } from '@grapevine/client/reading/consistency.ts';
import { mayRead } from '@grapevine/client/reading/may-read.ts';
import { hashSchema, tokenSchema } from '@grapevine/shared/contracts/input/identifiers.ts';
import { requireTopicName } from '@grapevine/shared/contracts/messages/topic-name.ts';
import { jobAuthorHeader } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { type Command, InvalidArgumentError } from 'commander';
import { z } from 'zod';
import { type GatewayClient, gatewayFor } from '../../calls/gateway-client.ts';
import { addTargetOptions, type JsonOptions } from '../../calls/target.ts';
import { CommandError } from '../../command-error.ts';
import type { Context } from '../../context.ts';
import { exitCodes } from '../../exit-codes.ts';
import { requireConsent } from '../../terminal/confirm.ts';
import { parseAuthor } from '../../terminal/filter-options.ts';
import { printableJson } from '../../terminal/printable.ts';
import { ProgressDisplay } from '../../terminal/progress-display.ts';

interface Start {
  readonly since?: string;
  /** The node must have what this consistency token covers. */
  readonly required?: string | undefined;
}

interface Found {
  readonly ids: readonly string[];
  /** The position at which the search ended. */
  readonly end: string;
}

interface EraseOptions extends JsonOptions {
  readonly author?: string;
  readonly topic?: string;
  readonly yes?: boolean;
}

const erasedSchema = z.object({ eraseMessage: z.object({ consistencyToken: tokenSchema }) });
const mayReadSchema = z.object({ mayRead: z.boolean() });
const syncSchema = z.object({
  items: z.array(
    z.object({ id: hashSchema, author: z.string(), headers: z.record(z.string(), z.string()).optional() }),
  ),
  token: tokenSchema,
  more: z.boolean(),
});

export function addErase(program: Command, context: Context): void {
  const command = program
    .command('erase')
    .description('Erase the bodies of messages on all nodes. This cannot be undone.')
    .argument('[ids...]', 'message ids: 64 hexadecimal digits each', parseIds)
    .option('--author <name>', 'all messages that this principal has published', parseAuthor)
    .option('--topic <name>', 'all messages of this topic; with --author, only those of that principal')
    .option('--yes', 'do not ask for confirmation')
    .option('--json', 'print {"erased": [id, …]}')
    .addHelpText(
      'after',
      `
Body, headers, author and other texts disappear, also from nodes that are away now and from backups that are restored later. The id, the
position and the proof remain. Repeat --author and --topic when nodes that were away are back.
--topic fails if the token may not read the topic. If it may not read all topics, --author prints a warning.
Needs a token with the scope messages:erase, and messages:read for these two. With messages:post, a token erases its own messages, each with
the earlier ones of its key, unless these are jobs.
Exit codes: ${exitCodes.ok} erased · ${exitCodes.failed} refused, or not confirmed · ${exitCodes.unreachable} unreachable · ${exitCodes.usage} wrong usage
Examples:
  grapevine erase 93a7be0f25ea04046c1fd66f95e7110f14824d29eaa6cfc6c6f5e3e67059e21d
  grapevine erase --author ada --yes
  grapevine erase --topic conversations/42`,
    );
  addTargetOptions(command);
  command.action(async (ids: readonly string[], options: EraseOptions) => {
    const { author, topic, yes = false, json = false } = options;
    if ((ids.length === 0) === (author === undefined && topic === undefined)) {
      throw new CommandError('name either message ids, or --author or --topic.', exitCodes.usage);
    }
    // The API would also take a pattern or a list, which could erase far more than was meant.
    if (topic !== undefined) requireTopicName(topic);
    const client = await gatewayFor(context, options);
    const found = ids.length > 0 ? undefined : await findMessages(context, client, options);
    if (found !== undefined) await checkReadable(context, client, options);
    const all = found?.ids ?? ids;
    if (!yes && all.length > 0) {
      await requireConsent(context, `erase ${countOf(all)}`, `Erase ${countOf(all)} on all nodes for good?`);
    }
    for (const id of ids) await eraseOne(client, id);
    const erased = found === undefined ? ids : await eraseFound(context, client.withRetries(), options, found);
    context.stdout.write(json ? `${printableJson({ erased })}\n` : `Erased ${countOf(erased)}.\n`);
  });
}

function countOf({ length }: readonly string[]): string {
  return length === 1 ? 'one message' : `${length} messages`;
}

/**
 * A search finds nothing in a topic that the token may not read. Throws `FORBIDDEN` if `--topic` names such a topic. A
 * search of all topics only gets a warning, because a token for some topics is meant to search only these topics.
 */
async function checkReadable(context: Context, client: GatewayClient, { topic }: EraseOptions): Promise<void> {
  const variables = { topic: topic ?? '*' };
  if (await mayRead((document) => client.withRetries().graphql(mayReadSchema, document, variables))) return;
  if (topic !== undefined) throw new GrapevineError('FORBIDDEN', `the token may not read the topic ${topic}.`);
  context.stderr.write(
    'grapevine: warning: the token may not read all topics, so messages can remain in the others.\n',
  );
}

/** Returns the consistency token of the erasure. */
async function eraseOne(client: GatewayClient, id: string): Promise<string> {
  const { eraseMessage } = await client.graphql(erasedSchema, documents.erase, { id });
  return eraseMessage.consistencyToken;
}

/**
 * Erases what was found, and the hidden duplicates that this reveals, and returns their ids. Messages that have arrived
 * since the search stay, because the user has not agreed to erase them.
 */
async function eraseFound(
  context: Context,
  client: GatewayClient,
  options: EraseOptions,
  found: Found,
): Promise<readonly string[]> {
  using display = new ProgressDisplay(context.stderr);
  const erased = new Set<string>();
  // Ids whose erasure got `NOT_FOUND`. Usually the message has expired since the search. If the message is found again,
  // the token is not allowed to erase it.
  const notFound = new Set<string>();
  let required: string | undefined;
  let left = new Set(found.ids);
  while (left.size > 0) {
    const total = erased.size + left.size;
    for (const id of left) {
      try {
        required = await eraseOne(client, id);
        erased.add(id);
        display.note({ step: 'erasing messages', done: erased.size, total });
      } catch (error) {
        if (!(error instanceof GrapevineError) || error.code !== 'NOT_FOUND' || notFound.has(id)) throw error;
        notFound.add(id);
      }
    }
    const present = await findMessages(context, client, options, { required });
    left = new Set(present.ids).difference(erased);
    if (left.size === 0) break;
    const later = await findMessages(context, client, options, { since: found.end, required: present.end });
    left = left.difference(new Set(later.ids));
  }
  return [...erased];
}

/**
 * Finds the selected messages, oldest first per node. An author's messages include the copies that a redrive has made.
 */
async function findMessages(
  { stderr }: Context,
  client: GatewayClient,
  { author, topic }: EraseOptions,
  start: Start = {},
): Promise<Found> {
  using display = new ProgressDisplay(stderr);
  const ids: string[] = [];
  let searched = 0;
  for (let since = start.since; ;) {
    const query: URLSearchParams = new URLSearchParams({
      limit: '100',
      ...(topic && { topics: topic }),
      ...(since && { since }),
    });
    // The first request is not retried, so that a wrong gateway address is reported at once.
    const reader = since === undefined ? client : client.withRetries();
    const path = `/mobile/v1/sync?${query}`;
    const page = await reader.call(syncSchema, { method: 'GET', path, headers: requiring(start.required) });
    const selected = page.items.filter(
      (item) => author === undefined || item.author === author || item.headers?.[jobAuthorHeader] === author,
    );
    ids.push(...selected.map(({ id }) => id));
    searched += page.items.length;
    display.note({ step: 'searching messages', done: searched, total: null });
    if (!page.more) return { ids, end: page.token };
    since = page.token;
  }
}

function parseIds(text: string, earlier: readonly string[] = []): readonly string[] {
  if (hashSchema.safeParse(text).success) return [...earlier, text];
  throw new InvalidArgumentError('Expected message ids with 64 hexadecimal digits.');
}
