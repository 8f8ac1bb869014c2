import { z } from 'zod';

/**
 * Compiling a schema takes some milliseconds: as long as it saves for a few thousand messages, of which one use can
 * have 100. Most schemas are hardly used.
 */
const usesBeforeCompiling = 100;

const known = new WeakMap<z.ZodType, { uses: number; schema: z.ZodType }>();

/**
 * Returns `schema` for one use, or a compiled copy once it has been used often. That has the same results and errors,
 * in half the time or less.
 */
export function compiledIfBusy<Schema extends z.ZodType>(schema: Schema): Schema {
  const entry = known.getOrInsertComputed(schema, firstEntry);
  if (++entry.uses === usesBeforeCompiling) entry.schema = z.compile(schema);
  return entry.schema as Schema;
}

function firstEntry(schema: z.ZodType): { uses: number; schema: z.ZodType } {
  return { uses: 0, schema };
}
