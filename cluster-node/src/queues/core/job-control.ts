/** Requests about one job of a group, wherever it is in the backlog. */
import type { Now } from '../../replication/core/ports.ts';
import { decide } from './decision.ts';
import type { QueueEffect, QueueEvent, Refusal } from './events.ts';
import type { GroupQueue } from './group-queue.ts';
import { resultOf } from './job-result.ts';
import type { Token } from './records.ts';

export interface JobControlPorts {
  readonly queue: GroupQueue;
  /** Returns a token that is later than all before. */
  readonly nextToken: () => Token;
  readonly emit: (effect: QueueEffect) => void;
}

/**
 * Settles a job as cancelled, with all its further runs. A worker that has it keeps its lease, and so its key, until it reports or the lease
 * ends, but can neither extend it nor change the result.
 */
export function cancelJob(
  { queue, nextToken, emit }: JobControlPorts,
  { ticket, place }: Extract<QueueEvent, { type: 'cancel-job' }>,
  now: Now,
): void {
  const { state } = queue;
  const refuse = (why: Refusal): void => emit({ type: 'refused', ticket, why, owner: undefined });
  const message = queue.lookUp(place, now);
  const mayRun = message?.state === 'leased' || queue.mayHaveUnknownLeases(now);
  const respond = (): void => emit({ type: 'job-cancelled', ticket, token: mayRun ? nextToken() : undefined });
  if (message?.state === 'deciding') refuse('not-confirmed');
  else if (message === undefined || state.isSettled(place)) respond();
  else {
    const result = resultOf({ state, nextToken }, place, { state: 'cancelled', attempts: message.failures });
    const { records } = decide(state, [message], [], [], now, () => Number.POSITIVE_INFINITY);
    queue.withdraw(message, [result, ...records], (confirmation) => {
      if (confirmation === 'held') respond();
      else refuse(confirmation === 'lost' ? 'no-owner' : 'store-failed');
    });
  }
}

/** Leases one job, whatever it waits for. Responds without a delivery if it is settled or not of this group. */
export function leaseJob(
  { queue, emit }: JobControlPorts,
  { ticket, place, call }: Extract<QueueEvent, { type: 'lease-job' }>,
  now: Now,
): void {
  const message = queue.state.isSettled(place) ? undefined : queue.lookUp(place, now);
  if (message === undefined) emit({ type: 'leased', ticket, deliveries: [] });
  else if (message.state === 'waiting') queue.deliverOutOfTurn(message, { ticket, call }, now);
  else
    emit({ type: 'refused', ticket, why: message.state === 'leased' ? 'in-use' : 'not-confirmed', owner: undefined });
}
