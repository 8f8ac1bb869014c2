import type { Caller } from '@grapevine/shared/cluster-client/caller.ts';
import type { QueueCalls } from '@grapevine/shared/cluster-client/queue-calls.ts';
import type { Job } from '@grapevine/shared/contracts/queue-api.ts';

/** Releases jobs that their worker will never see, also if it has left. If that fails, they wait until their leases end, which counts as an attempt. */
export async function handBack(queues: QueueCalls, worker: Caller, group: string, jobs: readonly Job[]): Promise<void> {
  if (jobs.length === 0) return;
  const settlements = jobs.map(({ receipt }) => ({ receipt, outcome: 'release' }) as const);
  await queues
    .settle({ ...worker, signal: undefined, deadlineMs: undefined }, group, { settlements })
    .catch(() => undefined);
}
