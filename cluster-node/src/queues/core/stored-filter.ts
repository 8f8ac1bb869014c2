/**
 * How a definition stores the filter of a group. Release 0.2.0 ignores records with further fields, and would then settle the group's messages by
 * other rules. So the filter takes the form of further topics, which never have messages, and the group is stored as paused. A node of that
 * release delivers nothing of it, keeps its messages from retention, and repeats the filter in its checkpoints.
 */
import { messageFilterSchema } from '@grapevine/shared/contracts/message-filter.ts';
import { fromHex, toHex } from '@grapevine/shared/log/bytes.ts';
import { z } from 'zod';
import type { GroupRules } from './records.ts';

export type StoredRules = Omit<GroupRules, 'filter'>;

/** Followed by a part of the JSON of `storedSchema`, as hexadecimal UTF-8. */
const prefix = '.grapevine/filter/';
/** Bytes in one part, so that it is a valid topic name. */
const partBytes = 90;

const storedSchema = z.object({ filter: messageFilterSchema, isPaused: z.boolean() });

export function toStoredRules({ filter, ...rules }: GroupRules): StoredRules {
  if (filter === undefined) return rules;
  const bytes = new TextEncoder().encode(JSON.stringify({ filter, isPaused: rules.isPaused }));
  const topics = [...rules.topics];
  for (let at = 0; at < bytes.length; at += partBytes) topics.push(prefix + toHex(bytes.subarray(at, at + partBytes)));
  return { ...rules, topics, isPaused: true };
}

/** A group whose filter cannot be read stays as it is stored: paused. */
export function fromStoredRules(stored: StoredRules): GroupRules {
  const parts = stored.topics.filter((topic) => topic.startsWith(prefix));
  if (parts.length === 0) return stored;
  try {
    const bytes = fromHex(parts.map((part) => part.slice(prefix.length)).join(''));
    const topics = stored.topics.filter((topic) => !topic.startsWith(prefix));
    return { ...stored, topics, ...storedSchema.parse(JSON.parse(new TextDecoder().decode(bytes))) };
  } catch {
    return stored;
  }
}
