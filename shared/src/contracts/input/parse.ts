import type { z } from 'zod';
import type { ErrorCode } from '../../errors/catalogue.ts';
import { GrapevineError } from '../../errors/grapevine-error.ts';
import { safeParse } from './safe-parse.ts';
import { issueMessage, relevantIssues } from './zod-messages.ts';

/** Number of problems that a message lists; additional problems are only counted. */
const shownProblems = 10;
/**
 * Longest list of problems, in characters. Without a limit, a request with many unknown fields would get an equally
 * long message.
 */
const maxExplanation = 1_000;

/**
 * Decodes untrusted input with `schema`. Throws a `GrapevineError` that lists the invalid fields and what was expected.
 */
export function parseInput<Schema extends z.ZodType>(
  schema: Schema,
  input: unknown,
  what: string,
  code: ErrorCode | ((issues: readonly z.core.$ZodIssue[]) => ErrorCode) = 'INVALID_ARGUMENT',
): z.output<Schema> {
  const parsed = safeParse(schema, input, { error: issueMessage });
  if (parsed.success) return parsed.data;
  const { issues } = parsed.error;
  throw new GrapevineError(typeof code === 'string' ? code : code(issues), `${what}: ${describeIssues(issues)}.`);
}

/** Returns the issues in one line: `messages.0.topic: expected 1 to 200 characters …; acks: …`. */
export function describeIssues(issues: readonly z.core.$ZodIssue[]): string {
  const relevant = relevantIssues(issues);
  const shown = relevant.slice(0, shownProblems).map((issue) => {
    const path = issue.path.map(String).join('.');
    return path === '' ? issue.message : `${path}: ${issue.message}`;
  });
  const hidden = relevant.length - shown.length;
  return shown.join('; ').slice(0, maxExplanation) + (hidden > 0 ? `; and ${hidden} more` : '');
}
