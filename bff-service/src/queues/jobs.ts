import type { MessageInitShape } from '@bufbuild/protobuf';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import {
  groupNameSchema,
  type Job,
  type SettleRequestInput,
  type SettleResponse,
  settleRequestSchema,
} from '@grapevine/shared/contracts/queue-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { parseInput } from '@grapevine/shared/http/parse.ts';
import { type JobSchema, Outcome, type Settlement, SettlementResult } from '../generated/grapevine/v1/queues_pb.ts';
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

export function resultView(result: SettleResponse['results'][number] | undefined): SettlementResult {
  return result === 'settled' ? SettlementResult.SETTLED : SettlementResult.LATE;
}

function settlementOf({
  receipt,
  outcome,
  reason: text,
  delayMs,
}: Settlement): SettleRequestInput['settlements'][number] {
  // Workers send the texts of exceptions. An error about their length would end the worker, and repeat its other jobs.
  const reason = text.slice(0, limits.failureReason).toWellFormed();
  if (outcome === Outcome.REJECT) return { outcome: 'reject', receipt, reason };
  if (outcome === Outcome.RETRY) return { outcome: 'retry', receipt, reason, delayMs };
  if (outcome === Outcome.RELEASE) return { outcome: 'release', receipt };
  if (outcome === Outcome.DONE || outcome === Outcome.UNSPECIFIED) return { outcome: 'done', receipt };
  throw new GrapevineError('INVALID_ARGUMENT', `outcome: found ${outcome}, expected a value of Outcome.`);
}
