/** Longest input that an error message repeats, in characters. For longer input, the message gives only its length. */
const maxShown = 60;

interface RejectedInput {
  readonly input?: unknown;
}

/**
 * Error message of a schema: what was expected and what was found. Do not use this function for secrets, because the
 * message repeats the input.
 */
export function expected(what: string): { readonly error: (issue: RejectedInput) => string } {
  return { error: ({ input }) => `expected ${what}, found ${shown(input)}` };
}

function shown(input: unknown): string {
  if (input === undefined) return 'nothing';
  if (Array.isArray(input)) return input.length === 0 ? 'none' : `a list of ${input.length}`;
  if (typeof input === 'object' && input !== null) return `an object of ${Object.keys(input).length}`;
  if (typeof input !== 'string') return String(input);
  return input.length > maxShown ? `${input.length} characters` : JSON.stringify(input);
}
