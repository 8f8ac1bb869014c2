import type { MessageCount } from '@grapevine/shared/contracts/messages/message-count.ts';
import { requireToken } from '@grapevine/shared/contracts/positions/client-positions.ts';
import type { Caller } from './caller.ts';
import type { ClusterClient } from './cluster-client.ts';

/** How far a user has read a topic. Without `since`, nothing was read. */
export interface ReadPosition {
  readonly topic: string;
  readonly since?: string | undefined;
}

export interface UnreadCount extends MessageCount {
  readonly topic: string;
}

/** The most topics that one request counts concurrently: as many as the reads that an end user may run at a time. */
const concurrentCounts = 2;

/** Throws `INVALID_CURSOR` for the first invalid token in the list `name`. */
export function requireTokens(name: string, positions: readonly ReadPosition[]): void {
  for (const [index, { since }] of positions.entries()) {
    if (since !== undefined) requireToken(`${name}.${index}.since`, since);
  }
}

/** Returns a count for each position, in their order. Each count is one read in the caller's name. */
export async function countUnread(
  cluster: ClusterClient,
  caller: Caller,
  positions: readonly ReadPosition[],
  consistency: string | undefined,
): Promise<UnreadCount[]> {
  const counts: UnreadCount[] = [];
  for (let at = 0; at < positions.length; at += concurrentCounts) {
    const some = positions.slice(at, at + concurrentCounts).map(async ({ topic, since }) => {
      const { count, exact } = await cluster.call(caller, 'countUnread', { topic, since, consistency });
      return { topic, count, exact };
    });
    counts.push(...(await Promise.all(some)));
  }
  return counts;
}
