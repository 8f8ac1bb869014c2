import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import type { TopicPlace } from '../../views/postings.ts';
import type { CommonHistory } from './common-history.ts';

/** How long a node that prunes keeps records, such as erasures, that a node without pruning keeps for ever. */
export interface GracePeriod {
  /** `node.pruneAfterSeconds` in milliseconds. */
  readonly ms: number;
  readonly history: CommonHistory;
}

/** Whether an entry is older than the period, every member has it, and nothing from before it can still arrive. */
export function hasOutlived({ ms, history }: GracePeriod, entry: TopicPlace, nowMs: number): boolean {
  return hlcMs(entry.hlc) < nowMs - ms && history.includes(entry);
}
