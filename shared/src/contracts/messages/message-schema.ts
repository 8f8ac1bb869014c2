/** The node API for the schemas of messages. */
import { z } from 'zod';
import { expected } from '../input/expected.ts';
import { tokenSchema } from '../input/identifiers.ts';
import { isDeeperThan } from '../input/json-depth.ts';
import { publishRequestSchema } from './publish.ts';
import { topicPatternSchema } from './topic-pattern.ts';

/**
 * Limits of one schema. Its record must fit into one entry of the log, and every node keeps the current schemas in
 * memory.
 */
export const schemaLimits = {
  /** Characters of the schema's JSON text without spaces. */
  length: 64 * 1024,
  /** Levels of arrays and objects. */
  levels: 64,
} as const;

/** A JSON Schema as a user wrote it: an object or a boolean. The node checks its keywords. */
export const jsonSchemaSchema = z
  .custom<boolean | Readonly<Record<string, unknown>>>(
    (value) => typeof value === 'boolean' || (typeof value === 'object' && value !== null && !Array.isArray(value)),
    expected('a JSON Schema, which is an object or a boolean'),
  )
  // The depth is checked before the length, because `JSON.stringify` fails on values with very many levels.
  .refine((value) => !isDeeperThan(schemaLimits.levels, value), {
    error: `expected at most ${schemaLimits.levels} levels of arrays and objects`,
    abort: true,
  })
  .refine(
    (value) => JSON.stringify(value).length <= schemaLimits.length,
    `expected at most ${schemaLimits.length} characters of JSON`,
  );
export type JsonSchema = z.output<typeof jsonSchemaSchema>;

export const setSchemaRequestSchema = z.strictObject({
  pattern: topicPatternSchema,
  schema: jsonSchemaSchema.optional(),
  force: z.boolean().default(false),
  acks: publishRequestSchema.shape.acks,
  timeoutMs: publishRequestSchema.shape.timeoutMs,
});
export type SetSchemaRequest = z.output<typeof setSchemaRequestSchema>;

/**
 * `token` covers the change: messages that a node accepts after it has everything that the token covers match the
 * schema.
 */
export const setSchemaResponseSchema = z.object({
  version: z.int().min(1),
  heldBy: z.int().min(1),
  token: tokenSchema,
  /** Keywords and formats that check nothing because they are unknown. */
  warnings: z.array(z.string()),
});
export type SetSchemaResponse = z.output<typeof setSchemaResponseSchema>;

export const schemaInfoSchema = z.object({
  pattern: z.string(),
  version: z.int().min(1),
  /** The principal who set this version. */
  author: z.string(),
  /** Clock value of the schema's record. */
  hlc: z.string(),
});
export type SchemaInfo = z.output<typeof schemaInfoSchema>;

export const schemasResponseSchema = z.object({ items: z.array(schemaInfoSchema) });

export const schemaResponseSchema = schemaInfoSchema.extend({
  schema: z.custom<JsonSchema>((value) => value !== undefined),
});
export type SchemaResponse = z.output<typeof schemaResponseSchema>;

export const checkBodyRequestSchema = z.strictObject({ body: z.string() });
