import type { MessageInitShape } from '@bufbuild/protobuf';
import { jsonTextProblem } from '@grapevine/shared/contracts/input/json-text.ts';
import { parseInput } from '@grapevine/shared/contracts/input/parse.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { type ProgressRequest, progressRequestSchema } from '@grapevine/shared/contracts/queues/job-api.ts';
import {
  groupNameSchema,
  type Job,
  type SettleRequestInput,
  type SettleResponse,
  settleRequestSchema,
} from '@grapevine/shared/contracts/queues/queue-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import {
  type JobSchema,
  Outcome,
  type ProgressReport,
  type Settlement,
  SettlementResult,
} from '../generated/grapevine/v1/queues_pb.ts';
import { messageView } from '../messages/message-fields.ts';

/** Throws `INVALID_ARGUMENT` if no group can have this name. */
export function groupOf(name: string): string {
  return parseInput(groupNameSchema, name, 'group');
}

export function jobView({
  message,
  fencingToken,
  leaseMs,
  idempotencyKey = '',
  ...rest
}: Job): MessageInitShape<typeof JobSchema> {
  const view = { ...rest, idempotencyKey, fencingToken: BigInt(fencingToken), leaseMs: Math.floor(leaseMs) };
  return { ...view, message: messageView(message) };
}

/** Throws `INVALID_ARGUMENT` if there are none or too many, or if a receipt, outcome or delay is not valid. */
export function settlementsOf(settlements: readonly Settlement[]): SettleRequestInput['settlements'] {
  return parseInput(settleRequestSchema, { settlements: settlements.map(settlementOf) }, 'request').settlements;
}

/** Throws `INVALID_ARGUMENT`. */
export function progressOf(reports: readonly ProgressReport[]): ProgressRequest {
  const plain = reports.map(({ receipt, progress }) => ({ receipt, progress }));
  return parseInput(progressRequestSchema, { reports: plain }, 'request');
}

export function resultView(result: SettleResponse['results'][number] | undefined): SettlementResult {
  return result === 'settled' ? SettlementResult.SETTLED : SettlementResult.LATE;
}

function settlementOf({
  receipt,
  outcome,
  reason: text,
  stack,
  delayMs,
  postpone,
  result,
}: Settlement): SettleRequestInput['settlements'][number] {
  // Workers send the texts of exceptions. An error about their length would end the worker, and repeat its other jobs.
  const reason = text.slice(0, limits.failureReason).toWellFormed();
  const failure = { receipt, reason, ...(stack && { stack: stack.slice(0, limits.failureStack).toWellFormed() }) };
  // Otherwise the default outcome would call a job done that has only been postponed.
  if (postpone && outcome !== Outcome.RETRY) {
    throw new GrapevineError('INVALID_ARGUMENT', 'postpone: expected it only with OUTCOME_RETRY.');
  }
  if (outcome === Outcome.REJECT) return { outcome: 'reject', ...failure };
  if (outcome === Outcome.RETRY) return { outcome: 'retry', ...failure, delayMs, ...(postpone && { postpone }) };
  if (outcome === Outcome.RELEASE) return { outcome: 'release', receipt };
  if (outcome === Outcome.DONE || outcome === Outcome.UNSPECIFIED) return doneWith(receipt, result);
  throw new GrapevineError('INVALID_ARGUMENT', `outcome: found ${outcome}, expected a value of Outcome.`);
}

/**
 * A result that cannot be stored fails its job, and not the settlements of other jobs. Another attempt would return the
 * same result.
 */
function doneWith(receipt: string, result: string): SettleRequestInput['settlements'][number] {
  if (result === '') return { outcome: 'done', receipt };
  const problem = jsonTextProblem(result, limits.resultBytes);
  if (problem === undefined) return { outcome: 'done', receipt, result };
  return { outcome: 'reject', receipt, reason: `The result of the job cannot be stored: ${problem}` };
}
