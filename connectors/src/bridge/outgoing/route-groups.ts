/** The work queues of outgoing routes. */
import { hash } from 'node:crypto';
import { type Grapevine, GrapevineError, type Queue } from '@grapevine/client/connect.ts';
import { callQueues } from '@grapevine/client/queues/queue-call.ts';
import type { Api } from '@grapevine/client/transport/api.ts';
import { retryForMs } from '@grapevine/client/transport/retry.ts';
import { longestTopicName } from '@grapevine/shared/contracts/messages/topic-name.ts';
import { isDeadLetterTopic } from '@grapevine/shared/contracts/queues/queue-headers.ts';

/** Groups in one response: the API's limit. */
const pageSize = 100;

interface GroupPage {
  readonly groups: readonly { readonly name: string }[];
  /** Empty at the end. */
  readonly next: string;
}

export type RouteQueue = Pick<Queue, 'define' | 'work' | 'inspect'>;

/**
 * Returns the group of an outgoing route. A hash replaces the end of a name that a long topic would make too long. A
 * hash is also appended for a dead-letter topic, because the group `bridge/NAME/TOPIC.dead` lists the dead letters of
 * `bridge/NAME/TOPIC`.
 */
export function groupOf(route: string): string {
  const group = `bridge/${route}`;
  if (group.length <= longestTopicName && !isDeadLetterTopic(group)) return group;
  const end = `-${hash('sha256', group).slice(0, 16)}`;
  return group.slice(0, longestTopicName - end.length) + end;
}

/**
 * Returns the work queue of an outgoing route. For a route that copies a dead-letter topic, release 0.4.0 named the
 * group without the hash that `groupOf` appends. If such a group exists, the route keeps using it, because that group
 * records what was copied.
 */
export function queueOf(route: string, grapevine: Pick<Grapevine, 'queue'>): RouteQueue {
  const current: RouteQueue = grapevine.queue(groupOf(route));
  const plainName: string = `bridge/${route}`;
  if (!isDeadLetterTopic(plainName) || plainName.length > longestTopicName) return current;
  const former: RouteQueue = grapevine.queue(plainName);
  let queue = current;
  return {
    async define(settings, options) {
      const report = await former.inspect(options).catch((error: unknown) => {
        if (error instanceof GrapevineError && error.code === 'NO_GROUP') return undefined;
        throw error;
      });
      // A group that lists dead letters reads the topic with its own name.
      queue = report === undefined || report.topics.includes(plainName) ? current : former;
      await queue.define(settings, options);
    },
    work: (handle, options) => queue.work(handle, options),
    inspect: (options) => queue.inspect(options),
  };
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
