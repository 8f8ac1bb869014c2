import type { z } from 'zod';
import { safeParse } from '../contracts/input/safe-parse.ts';
import { DecodeError } from '../encoding/decode-error.ts';
import type { Refused, Step } from './refused.ts';

/** Ends a verification. Only used within this directory: callers get `Refused` values. */
export class Refusal extends Error {
  readonly step: Step;

  constructor(step: Step, reason: string) {
    super(reason);
    this.step = step;
  }
}

/**
 * Runs a verification and converts a thrown `Refusal` to a result. Other errors are defects of this code and are thrown
 * on.
 */
export function refusable<T extends { readonly valid: true }>(verification: () => T): T | Refused {
  try {
    return verification();
  } catch (error) {
    if (error instanceof Refusal) return { valid: false, step: error.step, reason: error.message };
    throw error;
  }
}

/** Decodes `document` with `schema`. Throws a `Refusal` that names the first invalid field. */
export function requireDocument<T>(schema: z.ZodType<T>, document: unknown): T {
  const { data, error } = safeParse(schema, document);
  if (error === undefined) return data;
  const [issue] = error.issues;
  const field = issue?.path.join('.') || 'the document';
  throw new Refusal('document', `${field}: ${issue?.message ?? 'not what was expected'}.`);
}

/** Returns the result of `decode`. If it rejects the bytes, throws a `Refusal` for `step`. */
export function decoded<T>(step: Step, decode: () => T): T {
  try {
    return decode();
  } catch (error) {
    if (error instanceof DecodeError || error instanceof SyntaxError) throw new Refusal(step, error.message);
    throw error;
  }
}
