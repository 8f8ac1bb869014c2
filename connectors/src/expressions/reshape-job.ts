import { encodingHeader } from '@grapevine/client/binary-body.ts';
import { type Job, JobRejected } from '@grapevine/client/connect.ts';
import { idOfRun, runHeader } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import type { Evaluate } from './evaluator-pool.ts';

export interface ReshapedJob extends Job {
  /** Absent if the body is unchanged. */
  readonly original?: Job;
}

/**
 * Returns the job as it is passed on; undefined if the filter leaves it out. Throws `JobRejected` if an expression
 * fails, and like `evaluate`.
 */
export async function reshapeJob(job: Job, evaluate: Evaluate, signal: AbortSignal): Promise<ReshapedJob | undefined> {
  const { id, text, topic, key, headers, author, createdAt } = job;
  const timeMs = Date.parse(headers[runHeader] ?? '') || createdAt.getTime();
  const verdict = await evaluate({ text, topic, key, headers, author, timeMs, seed: idOfRun(id, headers) }, signal);
  if (verdict.kind === 'failed') throw new JobRejected(verdict.reason);
  if (verdict.kind === 'reshaped') return { ...job, ...verdict.body, headers: headersOfText(headers), original: job };
  return verdict.kind === 'unchanged' ? job : undefined;
}

/** A new body is text, even if the old body was bytes in base64. */
export function headersOfText(headers: Job['headers']): Job['headers'] {
  return Object.fromEntries(Object.entries(headers).filter(([name]) => name !== encodingHeader));
}
