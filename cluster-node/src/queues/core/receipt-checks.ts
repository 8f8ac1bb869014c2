/** What the records say about the receipt of a lease that the owner does not have in memory. */
import type { Receipt } from './events.ts';
import type { GroupState } from './group-state.ts';
import { compareTokens, type Failure } from './records.ts';
import { leaseEndedReason } from './suspects.ts';

/** Whether no record ends or replaces the delivery. `failures`: the failed attempts of its message. */
export function isLastDelivery(state: GroupState, receipt: Receipt, failures: number): boolean {
  if (state.isSettled(receipt) || receipt.attempt !== failures + 1) return false;
  const hold = state.hold(receipt);
  const order = hold === undefined ? -1 : compareTokens(hold.token, receipt.token);
  // Unless its lease was written down, a delivery from before a replay may have been settled already.
  return order === 0 || (order < 0 && !state.isReplayedAfter(receipt, receipt.token));
}

/** Returns the last failure of an unsettled message if it is the end of this lease or a later one, and no replay wants the message once more. */
export function leaseEndOf(state: GroupState, receipt: Receipt): Failure | undefined {
  const failure = state.failure(receipt);
  if (failure?.reason !== leaseEndedReason || receipt.attempt > failure.attempts) return undefined;
  return state.isSettled(receipt) || state.isReplayedAfter(receipt, receipt.token) ? undefined : failure;
}
