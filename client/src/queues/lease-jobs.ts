import { type MessageData, randomKey } from '../message.ts';
import type { Api } from '../transport/api.ts';
import { callQueues, waitMs } from './queue-call.ts';
import type { Settlement } from './settlements.ts';

export interface JobData {
  readonly message: MessageData;
  readonly receipt: string;
  readonly fencingToken: string;
  readonly attempt: number;
  readonly leaseMs: number;
  /** How long the response with this job took to arrive after its headers. The library adds this field. */
  readonly downloadMs: number;
  /** Empty or absent if there is none. */
  readonly idempotencyKey?: string;
  readonly keepsResult?: boolean;
  readonly maySettleLater?: boolean;
}

/** If there are jobs, the server responds within this time, in milliseconds. */
const jobsWithinMs = 1_000;
/** How long a stopping worker waits for the response to `Abandon`, in milliseconds. */
const abandonMs = 5_000;

/**
 * Waits for up to `count` jobs. Once `stop` is aborted, returns no jobs, and releases the jobs that are on their way.
 * Otherwise these jobs would wait until their leases end, and lose an attempt.
 */
export async function leaseJobs(api: Api, group: string, count: number, stop: AbortSignal): Promise<JobData[]> {
  const call = new AbortController();
  const startMs = Date.now();
  let timer: ReturnType<typeof setTimeout> | undefined;
  const end = (): void => {
    timer = setTimeout(() => call.abort(), Math.max(0, startMs + jobsWithinMs - Date.now()));
  };
  let leaseRequest: string | undefined;
  const nameRequest = () => {
    // A browser would need the gateway's CORS permission for this header.
    if (globalThis.origin !== undefined) return {};
    leaseRequest = randomKey();
    return { 'grapevine-lease-request': leaseRequest };
  };
  let respondedMs = 0;
  const onResponse = (): void => {
    respondedMs = Date.now();
  };
  stop.addEventListener('abort', end);
  try {
    const options = { signal: call.signal, retryForMs: Infinity, isLongPoll: true, finishesResponse: true, onResponse };
    const response = await callQueues(api, 'Lease', { group, count, waitMs }, options, nameRequest);
    const { jobs } = response as { jobs: Omit<JobData, 'downloadMs'>[] };
    if (!stop.aborted) return jobs.map((job) => ({ ...job, downloadMs: Date.now() - respondedMs }));
    const settlements = jobs.map(({ receipt }): Settlement => ({ receipt, outcome: 'OUTCOME_RELEASE' }));
    if (jobs.length > 0) await callQueues(api, 'Settle', { group, settlements }, { retryForMs: jobsWithinMs });
  } catch (error) {
    if (!stop.aborted) throw error;
    if (leaseRequest !== undefined) {
      // Releases the jobs of a response that was not received. After a failure, they return when their leases end.
      const options = { retryForMs: 0, timeoutMs: abandonMs };
      await callQueues(api, 'Abandon', { group, leaseRequest }, options).catch(() => undefined);
    }
  } finally {
    clearTimeout(timer);
    stop.removeEventListener('abort', end);
  }
  return [];
}
