import { z } from 'zod';

/** Like `schema.safeParse`, which throws for some JSON. Use this function for input that is not trusted. */
export function safeParse<Schema extends z.ZodType>(
  schema: Schema,
  input: unknown,
  context?: z.core.ParseContext<z.core.$ZodIssue>,
): z.ZodSafeParseResult<z.output<Schema>> {
  try {
    return schema.safeParse(input, context);
  } catch (error) {
    // zod compares the `length` of any value with the bounds of a string or a list, which can throw for an object.
    if (!hasObjectAsLength(input)) throw error;
    const message = 'expected a string or a list, found an object with a member called "length"';
    const refusal = new z.ZodError([{ code: 'custom', path: [], message }]);
    return { success: false, error: refusal as z.ZodError<z.output<Schema>> };
  }
}

/** This function does not use recursion, because input can be nested thousands of times. */
function hasObjectAsLength(input: unknown): boolean {
  const found = new Set([input]);
  for (const value of found) {
    if (typeof value !== 'object' || value === null) continue;
    if ('length' in value && typeof value.length === 'object' && value.length !== null) return true;
    for (const member of Object.values(value)) found.add(member);
  }
  return false;
}
