/** Requests about one job of a group, wherever it is in the backlog. */
import type { Now } from '../../../replication/core/ports.ts';
import { decide } from '../delivery/decision.ts';
import { leaseMsOf } from '../delivery/leases.ts';
import type { QueueEvent } from '../events.ts';
import type { GroupQueue } from '../group-queue.ts';
import type { Message } from '../message.ts';
import type { GroupRecord } from '../records/records.ts';
import { type JobResult, resultOf } from './job-result.ts';

/**
 * Settles a job as cancelled, including all its later runs. A worker that has the job keeps its lease, and so the job's
 * key, until it reports or the lease ends. That worker can neither extend the lease nor change the result.
 */
export function cancelJob(
  queue: GroupQueue,
  { ticket, position }: Extract<QueueEvent, { type: 'cancel-job' }>,
  now: Now,
): void {
  const { ports, waiting, inFlight } = queue;
  const { state, inherited, nextToken, effects } = ports;
  const message = waiting.lookUp(position, now);
  // Workers may have messages from an earlier owner that has not written the leases down.
  const mayRun = message?.state === 'leased' || now.monotonicMs < inherited.endOf(leaseMsOf(ports));
  const respond = (): void => effects.emit({ type: 'job-cancelled', ticket, token: mayRun ? nextToken() : undefined });
  if (message?.state === 'deciding') effects.refuse(ticket, 'not-confirmed');
  else if (message === undefined || state.isSettled(message.position)) respond();
  else {
    inFlight.withdraw(message, cancellationRecords(queue, message, now), (confirmation) => {
      if (confirmation === 'held') respond();
      else effects.refuse(ticket, confirmation === 'lost' ? 'no-owner' : 'store-failed');
    });
  }
}

/** Leases one job, whatever it waits for. Responds without a delivery if the job is settled or not of this group. */
export function leaseJob(
  queue: GroupQueue,
  { ticket, position, call }: Extract<QueueEvent, { type: 'lease-job' }>,
  now: Now,
): void {
  const { state, effects } = queue.ports;
  const message = state.isSettled(position) ? undefined : queue.waiting.lookUp(position, now);
  if (message === undefined) effects.emit({ type: 'leased', ticket, deliveries: [] });
  else if (message.state === 'waiting') queue.deliverOutOfTurn(message, ticket, call, now);
  else effects.refuse(ticket, message.state === 'leased' ? 'in-use' : 'not-confirmed');
}

function cancellationRecords(
  { ports, backlog }: GroupQueue,
  message: Message,
  now: Now,
): readonly (GroupRecord | JobResult)[] {
  const { position, failures: attempts } = message;
  const { records } = decide(ports, backlog.copies, { gone: [message], done: [], failed: [] }, now);
  if (ports.results.isErased(position)) return records;
  return [resultOf(ports, position, { state: 'cancelled', attempts }), ...records];
}
