import { limits } from '@grapevine/shared/contracts/limits.ts';
import { topicPathSegment } from '@grapevine/shared/contracts/messages/topic-name.ts';
import { currentSettingsSchema } from '@grapevine/shared/contracts/queues/group-settings.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Command } from 'commander';
import { z } from 'zod';
import type { GatewayClient } from '../../calls/gateway-client.ts';
import type { JsonOptions } from '../../calls/target.ts';
import { CommandError } from '../../command-error.ts';

export interface ListOptions extends JsonOptions {
  readonly limit?: number;
}

/** The most group names in an error message. */
const maxShownNames = 20;

/** A group in responses of the REST API. Unknown members are kept for `--json`. */
export const groupSchema = z.looseObject({
  name: z.string(),
  ...currentSettingsSchema.shape,
  // Later releases may add members to the next two objects.
  filter: z.looseObject({}).optional(),
  rateLimit: z.object({ jobs: z.int(), perMs: z.int() }).optional(),
  owner: z.string().nullable(),
  depth: z.int(),
  oldestAt: z.string().nullable(),
  inFlight: z.int().nullable(),
  retrying: z.int(),
  deadLetters: z.int(),
});
export type Group = z.infer<typeof groupSchema>;
const listSchema = z.object({ items: z.array(groupSchema), next: z.string().nullable() });
const keysSchema = z.object({ items: z.array(z.object({ key: z.string().nullish() })) });

/** Adds a command whose first argument is a group. */
export function groupCommand(queue: Command, name: string): Command {
  return queue.command(name).argument('<group>', 'the name of the group');
}

export function pathOf(group: string): string {
  return `/mobile/v1/queues/${topicPathSegment(group)}`;
}

/** Returns the groups that were defined or have had jobs. */
export async function allGroups(client: GatewayClient): Promise<readonly Group[]> {
  const groups: Group[] = [];
  let after = '';
  for (;;) {
    const { items, next } = await client.get(listSchema, `/mobile/v1/queues?limit=${limits.pageSize}${after}`);
    groups.push(...items);
    if (next === null) return groups;
    after = `&after=${encodeURIComponent(next)}`;
  }
}

/**
 * Throws if the group does not exist: its name is probably misspelt. The API would create the group with the first
 * change. A caller that may not inspect the group cannot tell, and gets the response of the API.
 */
export async function requireGroup(client: GatewayClient, group: string): Promise<void> {
  const names = (await allGroups(client)).map(({ name }) => name);
  if (names.includes(group) || (await isForbidden(client, group))) return;
  // A route of the bridge with a pattern has a group per topic.
  const below = names.filter((name) => name.startsWith(`${group}/`));
  if (below.length > 0) throw new CommandError(`there is no group ${group}; did you mean ${below.join(', ')}?`);
  const advice = /^(bridge|webhooks)\//.test(group)
    ? 'The bridge and the webhooks create their groups themselves.'
    : `\`grapevine queue define ${group}\` creates it.`;
  const known = names.length > maxShownNames ? [...names.slice(0, maxShownNames), '…'] : names;
  throw new CommandError(`there is no group ${group}; known: ${known.join(', ') || 'none'}. ${advice}`);
}

/** Like `requireGroup`, but also accepts an incoming route of the bridge, which has dead letters without a group. */
export async function requireGroupOrRoute(client: GatewayClient, name: string): Promise<void> {
  const path = `/mobile/v1/topics/${topicPathSegment(name)}/messages?limit=1`;
  const page = name.startsWith('bridge/') ? await client.get(keysSchema, path).catch(() => undefined) : undefined;
  if (page?.items[0]?.key !== 'position') await requireGroup(client, name);
}

function isForbidden(client: GatewayClient, group: string): Promise<boolean> {
  return client.get(z.unknown(), `${pathOf(group)}?limit=1`).then(
    () => false,
    (error: unknown) => error instanceof GrapevineError && error.code === 'FORBIDDEN',
  );
}
