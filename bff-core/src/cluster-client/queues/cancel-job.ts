import { hasEnded, type KnownJobStatus } from '@grapevine/shared/contracts/queues/job-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Caller } from '../caller.ts';
import type { ClusterClient } from '../cluster-client.ts';

/**
 * Cancels a job unless it has ended, and returns its final status. Throws `NOT_FOUND` if the caller may not see it, and
 * `FORBIDDEN`.
 */
export async function cancelJob(
  cluster: Pick<ClusterClient, 'call' | 'jobs'>,
  caller: Caller,
  group: string,
  id: string,
): Promise<KnownJobStatus> {
  // This read also waits until a job that was just published has reached the owner of its group.
  const before = await cluster.jobs.read(caller, group, id);
  if (hasEnded(before)) return before;
  await cluster.call(caller, 'cancelJob', { group, id });
  const after = await cluster.jobs.read(caller, group, id);
  if (hasEnded(after)) return after;
  const detail = `The job ${id} is not cancelled, because its group was replayed or has moved to another node meanwhile.`;
  throw new GrapevineError('UNAVAILABLE', detail, { retryAfterSeconds: 1, extensions: { group } });
}
