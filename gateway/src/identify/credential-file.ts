import { parseWritten } from '@grapevine/shared/config/parse-written.ts';
import { describeIssues } from '@grapevine/shared/contracts/input/parse.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { z } from 'zod';

/**
 * Parses the JSON in `text` with `schema`. Throws `CONFIG_INVALID` naming `source` and what is wrong. `what` names the
 * contents, for example `token keys`.
 */
export function readCredentials<Schema extends z.ZodType>(
  schema: Schema,
  text: string,
  what: string,
  source: string,
): z.output<Schema> {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    throw unusableCredentials(what, source, error instanceof Error ? error.message : String(error));
  }
  const parsed = parseWritten(schema, value);
  if (parsed.success) return parsed.data;
  throw unusableCredentials(what, source, describeIssues(parsed.error.issues));
}

export function unusableCredentials(what: string, source: string, reason: string): GrapevineError {
  return new GrapevineError('CONFIG_INVALID', `Cannot use the ${what} in ${source}: ${reason}`);
}
