/**
 * Redrives or discards several dead letters: the letters with given ids, the letters with one reason, or all letters.
 */
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { foundLettersSchema } from '@grapevine/shared/contracts/queues/diagnosis-api.ts';
import type { Command } from 'commander';
import { z } from 'zod';
import { type GatewayClient, gatewayFor } from '../../calls/gateway-client.ts';
import type { TargetOptions } from '../../calls/target.ts';
import { CommandError } from '../../command-error.ts';
import type { Context } from '../../context.ts';
import { exitCodes } from '../../exit-codes.ts';
import { requireConsent } from '../../terminal/confirm.ts';
import { messageId } from '../../terminal/message-id.ts';
import { printableLine } from '../../terminal/printable.ts';
import { requireGroupOrRoute } from './group.ts';
import { readSummary } from './letter-summary.ts';

export interface SelectionOptions extends TargetOptions {
  readonly reason?: string;
  readonly all?: boolean;
  readonly snapshot?: string;
  readonly yes?: boolean;
}

const verbs = {
  redrive: { question: 'Redrive', past: 'Redrove', field: 'redriveDeadLettersById' },
  discard: { question: 'Discard', past: 'Discarded', field: 'discardDeadLettersById' },
} as const;

const idsQuery = `query ($group: String!, $snapshot: String!, $reason: String, $after: String) {
  found: deadLetterIds(group: $group, snapshot: $snapshot, reason: $reason, after: $after) { ids next }
}`;
const clearedSchema = z.object({
  cleared: z.object({ count: z.int(), refused: z.array(z.object({ id: z.string(), detail: z.string() })) }),
});

export function addSelection(command: Command): void {
  const collect = (text: string, earlier: readonly string[] = []): string[] => [...earlier, messageId(text)];
  command
    .argument('[ids...]', 'only the dead letters with these ids, as `queue dead` shows them', collect)
    .option('--reason <reason>', 'those with this reason, as `queue reasons` shows it')
    .option('--all', 'all that there are now')
    .option('--snapshot <snapshot>', 'with --reason or --all: only those that `queue reasons` has counted')
    .option('--yes', 'with --reason or --all: do not ask for confirmation');
}

/** Whether the arguments select several dead letters. Throws if the arguments contradict each other. */
export function selectsSeveral(ids: readonly string[], { reason, all, snapshot }: SelectionOptions): boolean {
  const ways = [ids.length > 0, reason !== undefined, all === true].filter(Boolean).length;
  if (ways > 1) throw new CommandError('expected only one of ids, --reason and --all.', exitCodes.usage);
  const isCounted = reason !== undefined || all === true;
  if (snapshot !== undefined && !isCounted) {
    throw new CommandError('--snapshot needs --reason or --all.', exitCodes.usage);
  }
  return isCounted || ids.length > 1;
}

/** Throws if any of the selected dead letters stays, or if one of `ids` is not on the list. */
export async function clearSelection(
  context: Context,
  verb: keyof typeof verbs,
  group: string,
  given: readonly string[],
  options: SelectionOptions,
): Promise<void> {
  const client = await gatewayFor(context, options);
  const { question, past, field } = verbs[verb];
  const ids = given.length > 0 ? [...new Set(given)] : await findIds(context, client, group, options);
  if (ids.length === 0) {
    await requireGroupOrRoute(client, group);
    return void context.stdout.write('There are no such dead letters.\n');
  }
  const which = `${lettersText(ids.length)} of ${group}`;
  if (given.length === 0 && options.yes !== true) {
    await requireConsent(context, `${verb} ${which}`, `${question} ${which}?`);
  }
  const mutation = `mutation ($group: String!, $ids: [ID!]!) {
    cleared: ${field}(group: $group, ids: $ids) { count refused { id detail } }
  }`;
  let done = 0;
  let stayed = 0;
  try {
    for (let start = 0; start < ids.length; start += limits.leasedJobs) {
      const variables = { group, ids: ids.slice(start, start + limits.leasedJobs) };
      const { count, refused } = (await client.graphql(clearedSchema, mutation, variables)).cleared;
      done += count;
      stayed += refused.length;
      for (const { id, detail } of refused) context.stderr.write(`${printableLine(`${id} stays: ${detail}`)}\n`);
    }
  } finally {
    context.stdout.write(`${past} ${lettersText(done)}.\n`);
  }
  if (stayed > 0) throw new CommandError(`${lettersText(stayed)} stayed.`);
  if (done < given.length && done < ids.length) {
    throw new CommandError(`the list did not have ${ids.length - done} of these ids.`);
  }
}

/**
 * Returns the ids that `--reason` or `--all` selects now. Later requests name these ids, so that no other letters are
 * touched.
 */
async function findIds(
  context: Context,
  client: GatewayClient,
  group: string,
  { reason, snapshot: given }: SelectionOptions,
): Promise<string[]> {
  const { snapshot, complete } = given === undefined ? await readSummary(client, group) : { snapshot: given };
  if (snapshot === null) return [];
  if (complete === false) context.stderr.write('Only the oldest dead letters were counted. Newer ones stay.\n');
  const ids: string[] = [];
  let after: string | null = null;
  do {
    const variables: object = { group, snapshot, reason, after };
    const { found } = await client.graphql(z.object({ found: foundLettersSchema }), idsQuery, variables);
    ids.push(...found.ids);
    after = found.next;
  } while (after !== null);
  return ids;
}

function lettersText(count: number): string {
  return count === 1 ? 'one dead letter' : `${count} dead letters`;
}
