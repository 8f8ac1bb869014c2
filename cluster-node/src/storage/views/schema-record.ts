import { topicPatternSchema } from '@grapevine/shared/contracts/topic-pattern.ts';
import { recordMark, schemasTopic } from '@grapevine/shared/log/internal-topics.ts';
import { z } from 'zod';
import type { EntryDraft } from '../../replication/core/entry-draft.ts';
import type { LocalEntry } from '../../replication/wire/archived-record.ts';

const version = 1;
const headerBytes = 2;

const contentSchema = z.object({
  pattern: topicPatternSchema,
  version: z.int().min(1),
  /** Absent if this version removes the schema. */
  schema: z.union([z.boolean(), z.record(z.string(), z.unknown())]).optional(),
});
/** One version of the schema for the topics that `pattern` selects. */
export type SchemaChange = z.infer<typeof contentSchema>;

/** Returns a record of a new schema. Its body is `0xff · version u8 = 1 · JSON {pattern, version, schema}`. */
export function schemaRecord(requester: string, change: SchemaChange): EntryDraft {
  const content = new TextEncoder().encode(JSON.stringify(change));
  const body = new Uint8Array(headerBytes + content.length);
  body.set([recordMark, version]);
  body.set(content, headerBytes);
  return { topic: schemasTopic, author: requester, contentType: 'application/octet-stream', headers: {}, body };
}

/** Returns the change in a record; undefined if the entry is not such a record. */
export function schemaChangeIn({ topic, body }: Pick<LocalEntry, 'topic' | 'body'>): SchemaChange | undefined {
  if (topic !== schemasTopic || body?.[0] !== recordMark || body[1] !== version) return undefined;
  try {
    return contentSchema.safeParse(JSON.parse(new TextDecoder().decode(body.subarray(headerBytes)))).data;
  } catch {
    return undefined;
  }
}
