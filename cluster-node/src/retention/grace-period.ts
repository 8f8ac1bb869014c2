import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import type { OrderPosition } from '../views/postings.ts';

/** How long a node that prunes keeps records, such as erasures, that a node without pruning keeps forever. */
export interface GracePeriod {
  /** `node.pruneAfterSeconds` in milliseconds. */
  readonly ms: number;
  readonly history: CommonHistory;
}

/** Whether an entry is older than the period, every member has it, and no earlier entry can still arrive. */
export function hasOutlived({ ms, history }: GracePeriod, entry: OrderPosition, nowMs: number): boolean {
  return hlcMs(entry.hlc) < nowMs - ms && history.includes(entry);
}

/** The part of the logs that every member is known to have. */
export interface CommonHistory {
  /**
   * Whether every member has this entry, and this node has everything that the members had when they received the
   * entry. False for all entries while a member holds up pruning.
   */
  includes(position: { readonly origin: string; readonly seq: number }): boolean;
}
