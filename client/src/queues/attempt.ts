/** One attempt at a job: how long it may take, and what its failure means. */
import { descriptionOf, textOf, withCause } from '../thrown.ts';
import { withTimeLimit } from '../transport/time-limit.ts';
import { type Job, JobPostponed, JobRejected, JobTimedOut, RetryLater } from './job.ts';
import { maxReasonLength, maxStackLength } from './job-limits.ts';
import type { Settlement } from './settlements.ts';

/**
 * Calls `handle`. After `timeoutMs`, aborts the job and throws `JobTimedOut`, without waiting for a function that may
 * never return.
 */
export function handleWithin(
  timeoutMs: number,
  handle: (job: Job) => unknown,
  job: Job,
  abort: AbortController,
): Promise<unknown> {
  const fail = async (): Promise<never> => {
    const error = new JobTimedOut(`the job took longer than its timeout of ${timeoutMs} ms`);
    abort.abort(error);
    throw error;
  };
  return withTimeLimit(timeoutMs, async () => handle(job), fail);
}

/** Returns the settlement of a job whose function has thrown. */
export function settlementAfter(error: unknown, receipt: string, withStack: boolean): Settlement {
  const reason = startOf(descriptionOf(error), maxReasonLength);
  const outcome = error instanceof JobRejected ? 'OUTCOME_REJECT' : 'OUTCOME_RETRY';
  const delay = error instanceof RetryLater && { delayMs: Math.round(error.delayMs) };
  const failure = { receipt, outcome, reason, ...delay } as const;
  if (error instanceof JobPostponed) return { ...failure, postpone: true };
  const stack = withStack && startOf(withCause(error).flatMap(stackOf).join('\nCaused by: '), maxStackLength);
  return stack ? { ...failure, stack } : failure;
}

/** The server refuses lone surrogates, and would then also refuse the settlements of other jobs in the same call. */
function startOf(text: string, length: number): string {
  return text.slice(0, length).replace(/[\uD800-\uDFFF]/gu, '\uFFFD');
}

/** A long error message is shortened, because it would leave no space for the stack frames. */
function stackOf(thrown: unknown): string[] {
  const stack = (thrown as Error | undefined)?.stack;
  return typeof stack === 'string' ? [stack.replace(textOf(thrown), (text) => text.slice(0, maxStackLength / 4))] : [];
}
