import type { Caller } from '@grapevine/shared/cluster-client/caller.ts';
import type { QueueCalls } from '@grapevine/shared/cluster-client/queue-calls.ts';
import type { Job, LeaseRequestInput } from '@grapevine/shared/contracts/queue-api.ts';

/** A caller whose signal is also aborted when the service stops. */
export type EndingCaller = Caller & { readonly signal: AbortSignal };

/** Leases jobs. Returns none as soon as the worker's signal is aborted, so that waiting workers do not delay a stop. */
export async function waitForJobs(
  queues: QueueCalls,
  worker: EndingCaller,
  group: string,
  wait: LeaseRequestInput,
): Promise<readonly Job[]> {
  try {
    return (await queues.lease(worker, group, wait)).jobs;
  } catch (error) {
    if (worker.signal.aborted) return [];
    throw error;
  }
}
