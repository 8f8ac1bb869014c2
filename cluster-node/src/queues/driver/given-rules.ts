import { definedOnly } from '@grapevine/shared/cluster-client/defined-only.ts';
import { normalFilter } from '@grapevine/shared/contracts/message-filter.ts';
import type { GroupSettings } from '@grapevine/shared/contracts/queue-api.ts';
import type { GroupRules } from '../core/records.ts';

type Settings = Omit<GroupSettings, 'skipBeforeMs'>;

/** Returns the rules that a request changes. One that it ends is undefined; those that it leaves out are absent. */
export function givenRules({ topics, rateLimit, maxDepth, keepResults, ...others }: Settings): Partial<GroupRules> {
  return {
    ...definedOnly(others),
    ...(topics !== undefined && { topics: [...new Set(topics)].sort() }),
    ...(rateLimit !== undefined && { rateLimit: rateLimit ?? undefined }),
    ...(maxDepth !== undefined && { maxDepth: maxDepth ?? undefined }),
    ...(keepResults !== undefined && { keepsResults: keepResults || undefined }),
  };
}

/** Returns the name of a setting that is turned on and that release 0.2.0 lacks. */
export function addedSettingIn({ filter, rateLimit, maxDepth, keepResults }: Settings): string | undefined {
  const added = { filter: normalFilter(filter), rateLimit, maxDepth, keepResults };
  return Object.entries(added).find(([, value]) => value)?.[0];
}
