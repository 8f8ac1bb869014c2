/**
 * Reads the rules of a group from the `define` records that releases up to 0.6.0 wrote, which have fields for only five
 * rules. The other rules take the form of additional topics, which never have messages. A group with a filter or a rate
 * limit is stored as paused, and a group that is ordered across authors is stored with a `maxInFlight` of 0. The true
 * values are among the added rules.
 */
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { messageFilterSchema } from '@grapevine/shared/contracts/messages/message-filter.ts';
import { rateLimitSchema } from '@grapevine/shared/contracts/queues/group-settings.ts';
import { fromHex } from '@grapevine/shared/encoding/bytes.ts';
import { z } from 'zod';

/** The fields of the record. */
export interface StoredRules {
  readonly topics: readonly string[];
  readonly isOrdered: boolean;
  readonly maxAttempts: number;
  readonly maxInFlight: number;
  readonly isPaused: boolean;
}

type AddedRules = Omit<z.output<typeof addedRulesSchema>, keyof StoredRules>;

/** Every rule that this form can store. */
interface StorableRules extends StoredRules, Readonly<AddedRules> {
  /** Stored as `noneInFlight`. */
  readonly isOrderedAcrossAuthors?: boolean | undefined;
}

/** Followed by a part of the JSON of `addedRulesSchema`, as hexadecimal UTF-8. */
const prefix = '.grapevine/rules/';

/** The stored `maxInFlight` of a group that is ordered across authors. No request can choose it. */
const noneInFlight = 0;

const addedRulesSchema = z.object({
  filter: messageFilterSchema.optional(),
  rateLimit: rateLimitSchema.optional(),
  maxDepth: z.int().optional(),
  keepsResults: z.boolean().optional(),
  /** The true value, if the group is stored as paused. */
  isPaused: z.boolean().exactOptional(),
  /** The true value, if the group is stored with `noneInFlight`. */
  maxInFlight: z.int().exactOptional(),
});

export function fromStoredRules(stored: StoredRules): StorableRules {
  if (stored.maxInFlight !== noneInFlight) return withAddedRules(stored);
  // Definitions that a node of release 0.3.0 has written again are missing the true `maxInFlight`.
  return withAddedRules({
    ...stored,
    maxInFlight: limits.inFlight,
    isOrderedAcrossAuthors: stored.isOrdered || undefined,
  });
}

/** A group whose added rules cannot be read stays as it is stored. */
function withAddedRules(stored: StorableRules): StorableRules {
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
