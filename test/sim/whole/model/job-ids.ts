import { parseReceipt } from '@grapevine/cluster-node/queues/driver/requests/receipts.ts';
import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { Job } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { idOfRun } from '@grapevine/shared/contracts/queues/queue-headers.ts';

/** The owner of a group at the moment when it began an attempt. */
export interface Owner {
  readonly origin: string;
  /** The sizes of the logs that it had. */
  readonly sizes: Vector;
}

/** An attempt at a job, with what only the simulation knows about it. */
export interface Attempt {
  readonly job: Job;
  readonly owner: Owner;
  /** Whether a response has confirmed that the attempt was extended, or has failed or ended. */
  isWrittenDown?: boolean;
}

/** The same for all copies of a job. Each run of a repeated job, and each redriven dead letter, is a job of its own. */
export function nameOfJob({ message: { id, author, headers }, idempotencyKey = id }: Job): string {
  return idOfRun(`${author} ${idempotencyKey}`, headers);
}

/**
 * Whether the next attempt at a job may have the id of another copy. That needs a new owner, and an attempt that the
 * former one began while it lacked that copy, and has not written down. Ordered groups write each attempt down before
 * it begins.
 */
export function mayChangeId(
  { job, owner, isWrittenDown }: Attempt,
  next: Job,
  { isOrdered, acks }: { readonly isOrdered: boolean; readonly acks: number },
): boolean {
  const { origin, seq, hlc } = next.message;
  const hasNewOwner = parseReceipt(job.receipt).token.epoch !== parseReceipt(next.receipt).token.epoch;
  const lackedCopy = (owner.sizes.get(origin) ?? 0) <= seq;
  if (isOrdered || !hasNewOwner || !lackedCopy || isWrittenDown === true) return false;
  // The new owner takes the first copy that it has. An owner waits until a majority has a job of its own log, if the
  // publisher waits for copies.
  const isOnMajority = job.message.origin === owner.origin && acks > 1;
  return hlc <= job.message.hlc || !isOnMajority;
}
