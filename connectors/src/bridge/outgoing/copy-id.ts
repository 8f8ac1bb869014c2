import { hash } from 'node:crypto';
import type { Job } from '@grapevine/client/connect.ts';
import { idOfRun } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import type { ReshapedJob } from '../../expressions/reshape-job.ts';

/**
 * Copy ids that a target remembers. Messages that were stored without being settled are among the latest copies: a
 * lease ends after 10 s, so this many ids are enough for 15,000 messages per second.
 */
export const maxIds = 200_000;

/**
 * A client repeats a publish within this time, in milliseconds. A later message with the same idempotency key and
 * content is a new message.
 */
export const repeatMs = 3_600_000;

/**
 * Returns the name by which the other system recognizes copies of a message. Two nodes can store one message under
 * different ids, if one of them fails during a publish and the client repeats it: both have the same author and
 * idempotency key. `path`: the locations that the message has passed, ending with its topic.
 */
export function copyIdOf({ id, author, idempotencyKey, headers }: Job, path: readonly string[]): string {
  if (idempotencyKey === undefined) return idOfRun(id, headers);
  // Idempotency keys are unique only within a cluster. The last location in the path names the cluster.
  return idOfRun(hash('sha256', JSON.stringify([path.at(-1), author, idempotencyKey])), headers);
}

/**
 * Tells a repeated publish from another message that uses the idempotency key of an erased message. The digest
 * describes the message as it was published, so that a copy is still recognized after the expression of its route has
 * changed.
 */
export function digestOf(message: ReshapedJob): string {
  const { text, key, contentType } = message.original ?? message;
  return hash('sha256', JSON.stringify([text, key, contentType])).slice(0, 16);
}

/**
 * Says who made the body of a copy. Routes that leave the body as it is make equal copies, so they share the maker
 * `author`. A route that reshapes the body is the maker itself, whatever its current expression is.
 */
export function makerOf({ original }: ReshapedJob, route: string): string {
  return original === undefined ? 'author' : `bridge/${route}`;
}
