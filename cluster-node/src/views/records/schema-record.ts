import { topicPatternSchema } from '@grapevine/shared/contracts/messages/topic-pattern.ts';
import { schemasTopic } from '@grapevine/shared/log/internal-topics.ts';
import { z } from 'zod';
import type { LocalEntry } from '../../log/archived-record.ts';
import type { EntryDraft } from '../../log/entry-draft.ts';
import { jsonIn, jsonRecord } from './json-record.ts';

const contentSchema = z.object({
  pattern: topicPatternSchema,
  version: z.int().min(1),
  /** Absent if this version removes the schema. */
  schema: z.union([z.boolean(), z.record(z.string(), z.unknown())]).optional(),
});
/** One version of the schema for the topics that `pattern` selects. */
export type SchemaChange = z.infer<typeof contentSchema>;

export function schemaRecord(requester: string, change: SchemaChange): EntryDraft {
  return jsonRecord(schemasTopic, requester, change);
}

/** Returns the change in a record; undefined if the entry is not such a record. */
export function schemaChangeIn(entry: Pick<LocalEntry, 'topic' | 'body'>): SchemaChange | undefined {
  return entry.topic === schemasTopic ? contentSchema.safeParse(jsonIn(entry)).data : undefined;
}
