import { hash } from 'node:crypto';
import type { Job } from '@grapevine/client/connect.ts';
import { idOfRun } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import type { ReshapedJob } from '../../expressions/reshape-job.ts';

/**
 * Copy ids that a target remembers. Messages that were stored without being settled are among the last ones: a lease
 * ends after 10 s, so these are enough for 15,000 messages per second.
 */
export const maxIds = 200_000;

/**
 * A client repeats a publish within this time, in milliseconds. A later message with the same idempotency key and
 * content is a new one.
 */
export const repeatMs = 3_600_000;

/**
 * Returns the name by which the other system recognizes copies of a message. Two nodes can store one message under
 * different ids, if one of them fails during a publish and the client repeats it: both have the same author and
 * idempotency key. `path`: the places where the message was, its topic last.
 */
export function copyIdOf({ id, author, idempotencyKey, headers }: Job, path: readonly string[]): string {
  if (idempotencyKey === undefined) return idOfRun(id, headers);
  // Keys are only unique within a cluster, which the topic's place names.
  return idOfRun(hash('sha256', JSON.stringify([path.at(-1), author, idempotencyKey])), headers);
}

/**
 * Tells a repeated publish from another message that uses the idempotency key of an erased one. It describes the
 * message as it was published, so that a copy is still recognized after the expression of its route has changed.
 */
export function digestOf(message: ReshapedJob): string {
  const { text, key, contentType } = message.original ?? message;
  return hash('sha256', JSON.stringify([text, key, contentType])).slice(0, 16);
}

/**
 * Says who made the body of a copy. Routes that leave the body as it is make equal copies, so they share one. A route
 * that reshapes it has its own, whatever its expression is at present.
 */
export function makerOf({ original }: ReshapedJob, route: string): string {
  return original === undefined ? 'author' : `bridge/${route}`;
}
