import type { LeaseResponse, SettleRequest, WorkResponse } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import type { LeaseWait, WorkerRequests } from '../../queues/driver/requests/worker-requests.ts';
import { requireGroupAccess } from './queue-access.ts';

/** How the sender of a request for jobs can abandon that request: by naming its call, or by disconnecting. */
export type Sender = Pick<LeaseWait, 'calls' | 'signal'> & { readonly random: Random };

/**
 * Leases jobs for a worker. The group's topics may change while the request waits, so the caller's permissions are
 * checked afterwards, against the topics of the leased jobs.
 */
export async function leaseFor(
  queues: WorkerRequests,
  identity: Identity,
  group: string,
  wait: LeaseWait,
): Promise<LeaseResponse> {
  const response = await queues.lease(group, wait, identity.subject);
  const topics = response.jobs.map(({ message }) => message.topic);
  try {
    requireGroupAccess(identity, group, topics);
  } catch (error) {
    const settlements = response.jobs.map(({ receipt }) => ({ receipt, outcome: 'release' }) as const);
    await queues.settle(group, { settlements }, identity.subject);
    throw error;
  }
  return response;
}

/** Settles jobs and leases the next jobs. */
export async function workFor(
  queues: WorkerRequests,
  identity: Identity,
  group: string,
  settlements: SettleRequest,
  { random, ...wait }: LeaseWait & Sender,
): Promise<WorkResponse> {
  const { results } = await queues.settle(group, settlements, identity.subject);
  const [call = toHex(random.bytes(8)), ...others] = wait.calls ?? [];
  try {
    const { jobs } = await leaseFor(queues, identity, group, { ...wait, calls: [call, ...others] });
    return { results, jobs };
  } catch {
    // The worker has to learn what was settled. If the error persists, the worker's next request reports it.
    return { results, jobs: [], lostCall: call };
  }
}
