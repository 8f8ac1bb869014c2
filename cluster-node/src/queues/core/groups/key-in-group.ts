import { writtenKey } from '@grapevine/shared/contracts/messages/user-key.ts';
import type { GroupRules } from '../records/records.ts';

/** Returns the key by which a group orders a job with this stored key. Its worker gets the same key. */
export function keyInGroup(
  rules: Pick<GroupRules, 'isOrderedAcrossAuthors'> | undefined,
  storedKey: string | undefined,
): string | undefined {
  return storedKey !== undefined && rules?.isOrderedAcrossAuthors === true ? writtenKey(storedKey) : storedKey;
}
