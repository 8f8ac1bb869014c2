import { stateOf } from '@grapevine/shared/health/group-state.ts';
import type { QueueGroup } from './queues.ts';

/** Whether an operator should look at the group. */
export function needsAttention(group: QueueGroup): boolean {
  return group.deadLetters > 0 || ['not delivered', 'no worker', 'paused', 'failing'].includes(stateOf(group));
}
