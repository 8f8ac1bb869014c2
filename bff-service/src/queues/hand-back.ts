import type { Caller } from '@grapevine/bff-core/cluster-client/caller.ts';
import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import type { Job } from '@grapevine/shared/contracts/queues/queue-api.ts';

/**
 * Releases jobs that their worker will never see, even if the worker has disconnected. If the release fails, the jobs
 * wait until their leases end, which counts as an attempt.
 */
export async function handBack(
  cluster: ClusterClient,
  worker: Caller,
  group: string,
  jobs: readonly Job[],
): Promise<void> {
  if (jobs.length === 0) return;
  const settlements = jobs.map(({ receipt }) => ({ receipt, outcome: 'release' }) as const);
  await cluster
    .call({ ...worker, signal: undefined, deadlineMs: undefined }, 'settle', { group, settlements })
    .catch(() => undefined);
}
