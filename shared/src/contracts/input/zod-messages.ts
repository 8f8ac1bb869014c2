import type { z } from 'zod';

type RawIssue = z.core.$ZodRawIssue;

/** Plain names for the types in schemas. */
const typeNames: Readonly<Record<string, string>> = {
  string: 'a string',
  number: 'a number',
  int: 'a whole number',
  boolean: 'true or false',
  object: 'an object',
  record: 'an object',
  array: 'a list',
  nonoptional: 'a value',
};

/** Units of lengths and sizes. */
const units: Readonly<Record<string, string>> = { string: ' character', array: ' item', set: ' item' };

/**
 * Returns a message with what was expected and what was found, if the schema defines no message; undefined keeps zod's
 * message.
 */
export function issueMessage(issue: RawIssue): string | undefined {
  switch (issue.code) {
    case 'invalid_type':
      return `expected ${typeNames[issue.expected] ?? issue.expected}, found ${typeOf(issue.input)}`;
    case 'too_small': {
      const bound = issue.inclusive === false ? 'more than' : 'at least';
      return `expected ${bound} ${countOf(issue.minimum, issue.origin)}, found ${measureOf(issue.input)}`;
    }
    case 'too_big': {
      const bound = issue.inclusive === false ? 'less than' : 'at most';
      return `expected ${bound} ${countOf(issue.maximum, issue.origin)}, found ${measureOf(issue.input)}`;
    }
    case 'invalid_value':
      return `expected ${issue.values.map((value) => JSON.stringify(value)).join(' or ')}, found ${shown(issue.input)}`;
    case 'unrecognized_keys':
      return `expected no member called ${issue.keys.map((key) => JSON.stringify(key)).join(' or ')}`;
    case 'invalid_union':
      return unionMessage(issue.errors, issue.input);
    case 'invalid_key':
      return issue.issues[0]?.message;
    default:
      return undefined;
  }
}

/**
 * Leaves out the other issues of a value that has the wrong type. zod checks the length of any value that has a
 * `length`, so a string given instead of a list would also be measured against the list's limits.
 */
export function relevantIssues(issues: readonly z.core.$ZodIssue[]): z.core.$ZodIssue[] {
  const placeOf = ({ path }: z.core.$ZodIssue): string => JSON.stringify(path);
  const mistyped = new Set(issues.filter(({ code }) => code === 'invalid_type').map(placeOf));
  return issues.filter((issue) => issue.code === 'invalid_type' || !mistyped.has(placeOf(issue)));
}

/**
 * Returns the message for a value that matches no alternative of a union. If one alternative has the right type, the
 * message says what is wrong inside that alternative; otherwise the message lists what each alternative expects.
 * undefined keeps zod's message.
 */
function unionMessage(alternatives: readonly (readonly z.core.$ZodIssue[])[], input: unknown): string | undefined {
  const firsts = alternatives.flatMap(([first]) => first ?? []);
  const inside = firsts.find(({ path }) => path.length > 0);
  if (inside !== undefined) return `${inside.path.map(String).join('.')}: ${inside.message}`;
  const expected = firsts.map(({ message }) => /^expected (.+?)(?:, found .*)?$/.exec(message)?.[1]);
  if (expected.length === 0 || expected.includes(undefined)) return undefined;
  return `expected ${[...new Set(expected)].join(' or ')}, found ${shown(input)}`;
}

function countOf(count: number | bigint, origin: string): string {
  const unit = units[origin];
  return unit === undefined ? String(count) : `${count}${unit}${count === 1 ? '' : 's'}`;
}

function typeOf(input: unknown): string {
  if (input === undefined) return 'nothing';
  if (input === null || typeof input === 'number' || typeof input === 'boolean') return String(input);
  if (Array.isArray(input)) return 'a list';
  return typeof input === 'object' ? 'an object' : `a ${typeof input}`;
}

/** Objects and lists are not printed, because that can throw. */
function shown(input: unknown): string {
  return typeof input === 'string' ? JSON.stringify(input) : typeOf(input);
}

/** zod measures strings in code points. */
function measureOf(input: unknown): string {
  if (typeof input === 'string') return String(input.replace(/[\ud800-\udbff][\udc00-\udfff]/g, ' ').length);
  return Array.isArray(input) ? String(input.length) : typeOf(input);
}
