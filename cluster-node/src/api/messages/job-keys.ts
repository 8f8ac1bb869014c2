/** A key has two uses: it names the versions of one message, or it orders jobs, which do not replace each other. */
import { asksForResult } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import type { LocalEntry } from '../../log/archived-record.ts';
import type { GroupState } from '../../queues/core/groups/group-state.ts';

/**
 * Whether a message has a result or will get a result. The header counts too, because the message's group may not exist
 * yet.
 */
export function getsResult({ headers }: LocalEntry, groups: readonly GroupState[]): boolean {
  return asksForResult(headers) || groups.some(({ rules }) => rules.keepsResults === true);
}

/** Whether erasing a message would lose a result, or work that is not done. */
export function isNeededAsJob(entry: LocalEntry, groups: readonly GroupState[]): boolean {
  return getsResult(entry, groups) || groups.some((state) => !state.isSettled(entry));
}
