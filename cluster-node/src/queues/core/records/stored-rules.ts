/**
 * How a definition stores the rules that its record has no fields for. Nodes of release 0.4.0 ignore a record with
 * fields that they do not know, and would then deliver by outdated rules. So while they can be in the cluster, all
 * nodes write the form that they read: these rules take the form of further topics, which never have messages.
 *
 * In that form, a group with a filter or a rate limit is stored as paused, and one that is ordered across authors with
 * room for no job in flight. The true values are among the added rules.
 */

import type { EveryField } from '@grapevine/shared/contracts/input/every-field.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { messageFilterSchema } from '@grapevine/shared/contracts/messages/message-filter.ts';
import { rateLimitSchema } from '@grapevine/shared/contracts/queues/group-settings.ts';
import { fromHex, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { z } from 'zod';
import type { GroupRules } from './records.ts';

export type StoredRules = Pick<GroupRules, 'topics' | 'isOrdered' | 'maxAttempts' | 'maxInFlight' | 'isPaused'>;
/** `isOrderedAcrossAuthors` is stored as `noRoom`. */
type AddedRules = Omit<GroupRules, keyof StoredRules | 'isOrderedAcrossAuthors'>;

/** Followed by a part of the JSON of `addedRulesSchema`, as hexadecimal UTF-8. */
const prefix = '.grapevine/rules/';
/** Bytes in one part, so that it is a valid topic name. */
const partBytes = 90;

/** The stored `maxInFlight` of a group that is ordered across authors. No request can choose it. */
const noRoom = 0;

const addedRulesSchema = z.object({
  filter: messageFilterSchema.optional(),
  rateLimit: rateLimitSchema.optional(),
  maxDepth: z.int().optional(),
  keepsResults: z.boolean().optional(),
  /** The true value, if the group is stored as paused. */
  isPaused: z.boolean().exactOptional(),
  /** The true value, if the group is stored with `noRoom`. */
  maxInFlight: z.int().exactOptional(),
} satisfies EveryField<AddedRules>);

export function toStoredRules(all: GroupRules): StoredRules {
  const { filter, rateLimit, maxDepth, keepsResults, isOrderedAcrossAuthors = false, ...rules } = all;
  const mustPause = filter !== undefined || rateLimit !== undefined;
  const isPaused = mustPause ? rules.isPaused : undefined;
  const maxInFlight = isOrderedAcrossAuthors ? rules.maxInFlight : undefined;
  const added = JSON.stringify({
    filter,
    rateLimit,
    maxDepth,
    keepsResults,
    isPaused,
    maxInFlight,
  } satisfies EveryField<AddedRules>);
  if (added === '{}') return rules;
  const bytes = new TextEncoder().encode(added);
  const topics = [...rules.topics];
  for (let at = 0; at < bytes.length; at += partBytes) topics.push(prefix + toHex(bytes.subarray(at, at + partBytes)));
  return {
    ...rules,
    topics,
    isPaused: mustPause || rules.isPaused,
    ...(isOrderedAcrossAuthors && { maxInFlight: noRoom }),
  };
}

export function fromStoredRules(stored: StoredRules): GroupRules {
  if (stored.maxInFlight !== noRoom) return withAddedRules(stored);
  // A node of release 0.3.0 drops the true `maxInFlight` when it writes the definition again.
  return withAddedRules({
    ...stored,
    maxInFlight: limits.inFlight,
    isOrderedAcrossAuthors: stored.isOrdered || undefined,
  });
}

/** A group whose added rules cannot be read stays as it is stored. */
function withAddedRules(stored: GroupRules): GroupRules {
  const parts = stored.topics.filter((topic) => topic.startsWith(prefix));
  if (parts.length === 0) return stored;
  try {
    const bytes = fromHex(parts.map((part) => part.slice(prefix.length)).join(''));
    const topics = stored.topics.filter((topic) => !topic.startsWith(prefix));
    return { ...stored, topics, ...addedRulesSchema.parse(JSON.parse(new TextDecoder().decode(bytes))) };
  } catch {
    return stored;
  }
}
