import { z } from 'zod';

/**
 * Compiling a schema takes some milliseconds, and the faster checks win that time back only after a few thousand
 * messages. One use can check 100 messages, so 100 uses can be enough. Most schemas are used too rarely to be worth it.
 */
const usesBeforeCompiling = 100;

const known = new WeakMap<z.ZodType, { uses: number; schema: z.ZodType }>();

/**
 * Returns `schema` for one use, or a compiled copy once it has been used often. The copy gives the same results and
 * errors, in half the time or less.
 */
export function compiledIfBusy<Schema extends z.ZodType>(schema: Schema): Schema {
  const entry = known.getOrInsertComputed(schema, firstEntry);
  if (++entry.uses === usesBeforeCompiling) entry.schema = z.compile(schema);
  return entry.schema as Schema;
}

function firstEntry(schema: z.ZodType): { uses: number; schema: z.ZodType } {
  return { uses: 0, schema };
}
