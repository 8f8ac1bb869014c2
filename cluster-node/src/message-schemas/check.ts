import type { Effort } from './effort.ts';
import type { Failure } from './mismatch.ts';
import { isJsonObject, type JsonObject, type Keyword, type Schema, type SchemaObject } from './schema.ts';

/**
 * The properties or items of a value that a schema has evaluated. Only collected below `unevaluatedProperties` and
 * `unevaluatedItems`.
 */
export type Evaluated = Set<string | number>;

/** Applies a schema or one keyword to a value. Returns undefined if it matches; only then is `evaluated` valid. */
export type Check<Value = unknown> = (value: Value, evaluated?: Evaluated) => Failure | undefined;

/** What keywords need of the document that they are part of. */
export interface Compiler {
  readonly effort: Effort;
  checkOf(schema: Schema): Check;
  definition(number: number): Schema;
  matches(pattern: string, text: string): boolean;
}

/** For each keyword, the function that compiles it. It also gets the schema around the keyword. */
export type Keywords = {
  readonly [Name in Keyword]?: (
    value: NonNullable<SchemaObject[Name]>,
    compiler: Compiler,
    schema: SchemaObject,
  ) => Check;
};

export function forNumbers(check: Check<number>): Check {
  return (value) => (typeof value === 'number' ? check(value) : undefined);
}

export function forTexts(check: Check<string>): Check {
  return (value) => (typeof value === 'string' ? check(value) : undefined);
}

export function forArrays(check: Check<readonly unknown[]>): Check {
  return (value, evaluated) => (Array.isArray(value) ? check(value, evaluated) : undefined);
}

export function forObjects(check: Check<JsonObject>): Check {
  return (value, evaluated) => (isJsonObject(value) ? check(value, evaluated) : undefined);
}

/** Returns a check that fails at the first of `checks` that fails. */
export function every(checks: readonly Check[], effort: Effort): Check {
  return (value, evaluated) => {
    for (const check of checks) {
      effort.spend(1);
      const failure = check(value, evaluated);
      if (failure !== undefined) return failure;
    }
    return undefined;
  };
}

/**
 * Wraps a check so that it starts with an empty `Evaluated` set. The properties or items that the check evaluates are
 * added to the caller's set only if the value matches.
 */
export function isolated(check: Check, effort: Effort): Check {
  return (value, evaluated) => {
    const own: Evaluated = new Set();
    const failure = check(value, own);
    effort.spend(2 + 4 * own.size);
    if (failure === undefined && evaluated !== undefined) for (const step of own) evaluated.add(step);
    return failure;
  };
}

/**
 * Returns the names of an object's properties. V8 sorts the names of large objects, which takes several steps per name.
 */
export function namesIn(object: JsonObject, effort: Effort): readonly string[] {
  const names = Object.keys(object);
  effort.spend(names.length * Math.max(1, Math.log2(names.length + 1) / 2));
  return names;
}
