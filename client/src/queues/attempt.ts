/** One attempt at a job: how long it may take, and what its failure means. */
import { type Job, JobPostponed, JobRejected, JobTimedOut, RetryLater } from './job.ts';
import { maxReasonLength, maxStackLength } from './job-limits.ts';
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
      // Reject before aborting, so that the timeout is the reason of the failure, whatever the function does when it is
      // aborted.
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
export function settlementAfter(error: unknown, receipt: string, withStack: boolean): Settlement {
  // The message of `fetch` says nothing without its cause.
  const cause = error instanceof AggregateError ? error.errors[0] : error instanceof Error ? error.cause : undefined;
  const errors = cause === undefined ? [error] : [error, cause];
  const reason = startOf(errors.map(textOf).join(': '), maxReasonLength);
  const outcome = error instanceof JobRejected ? 'OUTCOME_REJECT' : 'OUTCOME_RETRY';
  const delay = error instanceof RetryLater && { delayMs: Math.round(error.delayMs) };
  const failure = { receipt, outcome, reason, ...delay } as const;
  if (error instanceof JobPostponed) return { ...failure, postpone: true };
  const stack = withStack && startOf(errors.flatMap(stackOf).join('\nCaused by: '), maxStackLength);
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

/** Anything can be thrown, and some objects cannot be converted to a text. */
function textOf(thrown: unknown): string {
  if (typeof thrown !== 'object' || thrown === null) return String(thrown);
  const { message, name } = thrown as Readonly<Record<string, unknown>>;
  const text = [message, name].find((one): one is string => typeof one === 'string' && one !== '');
  return text ?? 'an object without a message';
}
