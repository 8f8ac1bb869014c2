import { hash } from 'node:crypto';
import type { Job } from '@grapevine/client/connect.ts';
import { idOfRun } from '@grapevine/shared/contracts/queue-headers.ts';

/**
 * Returns the name by which the other system recognizes copies of a message. Two nodes can store one message under different ids, if one of
 * them fails during a publish and the client repeats it: both have the same author and idempotency key. `path`: the places where the
 * message was, its topic last.
 */
export function copyIdOf({ id, author, idempotencyKey, headers }: Job, path: readonly string[]): string {
  if (idempotencyKey === undefined) return idOfRun(id, headers);
  // Keys are only unique within a cluster, which the topic's place names.
  return idOfRun(hash('sha256', JSON.stringify([path.at(-1), author, idempotencyKey])), headers);
}
