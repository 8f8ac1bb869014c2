import type { z } from 'zod';
import { issueMessage } from '../contracts/input/zod-messages.ts';

const options = { error: issueMessage } as const;

/**
 * Decodes configuration that people wrote into a file or a variable. Unlike in requests, numbers and booleans may be
 * quoted if the schema expects no text there. Replaces these texts in `input`.
 */
export function parseWritten<Schema extends z.ZodType>(
  schema: Schema,
  input: unknown,
): z.ZodSafeParseResult<z.output<Schema>> {
  const parsed = schema.safeParse(input, options);
  return !parsed.success && unquote(input, parsed.error.issues) ? schema.safeParse(input, options) : parsed;
}

/**
 * Replaces texts such as "2" and "true" in `input` where `issues` report an expected number or boolean. Returns whether
 * any text was replaced.
 */
function unquote(input: unknown, issues: readonly z.core.$ZodIssue[]): boolean {
  let found = false;
  for (const issue of withAlternatives(issues)) {
    const { path } = issue;
    // An issue can lie in a section that was not written.
    const memberOf = (at: unknown, step: PropertyKey): unknown => (at as Record<PropertyKey, unknown> | null)?.[step];
    const members = (path.slice(0, -1).reduce(memberOf, input) ?? {}) as Record<PropertyKey, unknown>;
    const name = path.at(-1);
    const text = name === undefined ? undefined : members[name];
    if (name === undefined || typeof text !== 'string') continue;
    const value = plainValue(text.trim());
    if (value === undefined || !expects(issue, value)) continue;
    members[name] = value;
    found = true;
  }
  return found;
}

function plainValue(text: string): number | boolean | undefined {
  if (/^-?\d{1,15}(\.\d{1,15})?$/.test(text)) return Number(text);
  return text === 'true' ? true : text === 'false' ? false : undefined;
}

/** Replaces the issue of each union by the issues of its alternatives, with their whole paths. */
function withAlternatives(issues: readonly z.core.$ZodIssue[], above: readonly PropertyKey[] = []): z.core.$ZodIssue[] {
  return issues.flatMap((issue): z.core.$ZodIssue[] => {
    const path = [...above, ...issue.path];
    return issue.code === 'invalid_union' ? withAlternatives(issue.errors.flat(), path) : [{ ...issue, path }];
  });
}

function expects(issue: z.core.$ZodIssue, value: number | boolean): boolean {
  if (issue.code === 'invalid_value') return issue.values.includes(value);
  if (issue.code !== 'invalid_type') return false;
  return issue.expected === typeof value || (issue.expected === 'int' && typeof value === 'number');
}
