/** The work queues of outgoing routes. */
import { hash } from 'node:crypto';
import { callQueues } from '@grapevine/client/queues/queue-call.ts';
import type { Api } from '@grapevine/client/transport/api.ts';
import { retryForMs } from '@grapevine/client/transport/retry.ts';
import { longestTopicName } from '@grapevine/shared/contracts/messages/topic-name.ts';

/** Groups in one response: the API's limit. */
const pageSize = 100;

interface GroupPage {
  readonly groups: readonly { readonly name: string }[];
  /** Empty at the end. */
  readonly next: string;
}

/** Returns the group of an outgoing route. A hash replaces the end of a name that a long topic would make too long. */
export function groupOf(route: string): string {
  const group = `bridge/${route}`;
  if (group.length <= longestTopicName) return group;
  const end = `-${hash('sha256', group).slice(0, 16)}`;
  return group.slice(0, longestTopicName - end.length) + end;
}

/** Returns the names of all groups that the bridge may use. Throws `GrapevineError`. */
export async function listGroups(api: Api, signal: AbortSignal): Promise<string[]> {
  const names: string[] = [];
  let after = '';
  do {
    const page = (await callQueues(api, 'ListGroups', { limit: pageSize, after }, { signal, retryForMs })) as GroupPage;
    names.push(...page.groups.map(({ name }) => name));
    after = page.next;
  } while (after);
  return names;
}
