/** One attempt at a job: how long it may take, and what its failure means. */
import { type Job, JobPostponed, JobRejected, JobTimedOut, RetryLater } from './job.ts';
import { maxReasonLength } from './job-limits.ts';
import type { Settlement } from './settlements.ts';

/**
 * Calls `handle`. After `timeoutMs`, aborts the job and throws `JobTimedOut`, without waiting for a function that may
 * never return.
 */
export async function handleWithin(
  timeoutMs: number,
  handle: (job: Job) => unknown,
  job: Job,
  abort: AbortController,
): Promise<unknown> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const timeout = new Promise<never>((_resolve, reject) => {
    timer = setTimeout(() => {
      const error = new JobTimedOut(`the job took longer than its timeout of ${timeoutMs} ms`);
      // First, so that this is the reason of the failure, whatever the function does when it is aborted.
      reject(error);
      abort.abort(error);
    }, timeoutMs);
  });
  try {
    return await Promise.race([timeout, handle(job)]);
  } finally {
    clearTimeout(timer);
  }
}

/** Returns the settlement of a job whose function has thrown. */
export function settlementAfter(error: unknown, receipt: string): Settlement {
  const reason = reasonFor(error);
  if (error instanceof JobRejected) return { receipt, outcome: 'OUTCOME_REJECT', reason };
  if (!(error instanceof RetryLater)) return { receipt, outcome: 'OUTCOME_RETRY', reason };
  const retry = { receipt, outcome: 'OUTCOME_RETRY', reason, delayMs: Math.round(error.delayMs) } as const;
  return error instanceof JobPostponed ? { ...retry, postpone: true } : retry;
}

/**
 * Why a job failed. The server refuses half characters, and with them the settlements of other jobs in the same call.
 */
function reasonFor(error: unknown): string {
  // The message of `fetch` says nothing without its cause.
  const cause = error instanceof AggregateError ? error.errors[0] : error instanceof Error ? error.cause : undefined;
  const text = cause === undefined ? textOf(error) : `${textOf(error)}: ${textOf(cause)}`;
  return text.slice(0, maxReasonLength).replace(/[\uD800-\uDFFF]/gu, '\uFFFD');
}

/** Anything can be thrown, and some objects cannot be converted to a text. */
function textOf(thrown: unknown): string {
  if (typeof thrown !== 'object' || thrown === null) return String(thrown);
  const { message, name } = thrown as Readonly<Record<string, unknown>>;
  const text = [message, name].find((one): one is string => typeof one === 'string' && one !== '');
  return text ?? 'an object without a message';
}
