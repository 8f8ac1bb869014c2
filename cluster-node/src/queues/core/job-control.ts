/** Requests about one job of a group, wherever it is in the backlog. */
import type { Now } from '../../replication/core/ports.ts';
import { decide } from './decision.ts';
import type { QueueEffect, QueueEvent, Refusal } from './events.ts';
import type { GroupQueue } from './group-queue.ts';
import { type JobResult, type ResultPorts, resultOf } from './job-result.ts';
import type { Message } from './message.ts';
import type { GroupRecord } from './records.ts';

export interface JobControlPorts extends ResultPorts {
  readonly queue: GroupQueue;
  readonly emit: (effect: QueueEffect) => void;
}

/**
 * Settles a job as cancelled, with all its further runs. A worker that has it keeps its lease, and so its key, until it reports or the lease
 * ends, but can neither extend it nor change the result.
 */
export function cancelJob(
  ports: JobControlPorts,
  { ticket, place }: Extract<QueueEvent, { type: 'cancel-job' }>,
  now: Now,
): void {
  const { queue, state, nextToken, emit } = ports;
  const message = queue.lookUp(place, now);
  const mayRun = message?.state === 'leased' || queue.mayHaveUnknownLeases(now);
  const respond = (): void => emit({ type: 'job-cancelled', ticket, token: mayRun ? nextToken() : undefined });
  if (message?.state === 'deciding') emit(refusal(ticket, 'not-confirmed'));
  else if (message === undefined || state.isSettled(place)) respond();
  else {
    queue.withdraw(message, cancellationRecords(ports, message, now), (confirmation) => {
      if (confirmation === 'held') respond();
      else emit(refusal(ticket, confirmation === 'lost' ? 'no-owner' : 'store-failed'));
    });
  }
}

/** Leases one job, whatever it waits for. Responds without a delivery if it is settled or not of this group. */
export function leaseJob(
  { queue, state, emit }: JobControlPorts,
  { ticket, place, call }: Extract<QueueEvent, { type: 'lease-job' }>,
  now: Now,
): void {
  const message = state.isSettled(place) ? undefined : queue.lookUp(place, now);
  if (message === undefined) emit({ type: 'leased', ticket, deliveries: [] });
  else if (message.state === 'waiting') queue.deliverOutOfTurn(message, { ticket, call }, now);
  else emit(refusal(ticket, message.state === 'leased' ? 'in-use' : 'not-confirmed'));
}

function cancellationRecords(ports: ResultPorts, message: Message, now: Now): readonly (GroupRecord | JobResult)[] {
  const { position, failures: attempts } = message;
  const { records } = decide(ports.state, [message], [], [], now, () => Number.POSITIVE_INFINITY);
  if (ports.results.isErased(position)) return records;
  return [resultOf(ports, position, { state: 'cancelled', attempts }), ...records];
}

function refusal(ticket: number, why: Refusal): QueueEffect {
  return { type: 'refused', ticket, why, owner: undefined };
}
