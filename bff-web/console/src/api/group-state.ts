import { type GroupState, stateOf } from '@grapevine/shared/health/group-state.ts';
import type { QueueGroup } from './queues.ts';

export { type GroupState, stateOf };

/** Whether an operator should look at the group. */
export function needsAttention(group: QueueGroup): boolean {
  return group.deadLetters > 0 || ['not delivered', 'no worker', 'paused'].includes(stateOf(group));
}
