import { GrapevineError } from '../../errors/grapevine-error.ts';

/**
 * What readers follow: all messages, the newest message of each key, or erasures. Nodes store numbers in this order.
 */
export const historyKinds = ['messages', 'states', 'erasures'] as const;
export type HistoryKind = (typeof historyKinds)[number];

/**
 * The event with which a node's stream says that it skips something that has expired. Its data is a token for
 * everything that the node has, as JSON.
 */
export const expiredEvent = 'expired';

/** Describes the option `failIfExpired` in the APIs. */
export const failIfExpiredText =
  'Fail with `HISTORY_EXPIRED` if retention may have removed something that follows `since`, instead of skipping it. Then drop your copy and read it again.';

export function historyExpired(): GrapevineError {
  return new GrapevineError('HISTORY_EXPIRED', 'Retention may have removed changes that follow this token.');
}
