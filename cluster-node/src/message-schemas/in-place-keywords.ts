/** The keywords that apply additional schemas to the same value (JSON Schema Core, draft 2020-12, section 10.2). */
import { type Check, type Compiler, every, forObjects, isolated, type Keywords } from './check.ts';
import type { Failure } from './mismatch.ts';
import type { Schema } from './schema.ts';

/** The compilers of these keywords, in the order in which their checks run. */
export const inPlaceKeywords: Keywords = {
  $ref(number, compiler) {
    // Compiled at its first use, because definitions can refer to themselves.
    let check: Check | undefined;
    return (value, evaluated) => {
      check ??= compiler.checkOf(compiler.definition(number));
      return check(value, evaluated);
    };
  },
  not(schema, compiler) {
    const check = compiler.checkOf(schema);
    return (value) => (check(value) === undefined ? { reason: 'must NOT be valid' } : undefined);
  },
  anyOf(schemas, compiler) {
    const checks = schemas.map((schema) => branch(schema, compiler));
    return (value, evaluated) => {
      const alternatives: Failure[] = [];
      for (const check of checks) {
        const failure = check(value, evaluated);
        if (failure !== undefined) alternatives.push(failure);
        // The first match is enough, unless the caller collects what was evaluated: later matches can add to that set.
        else if (evaluated === undefined) break;
      }
      return alternatives.length < checks.length ? undefined : noneOf('anyOf', alternatives, compiler);
    };
  },
  oneOf(schemas, compiler) {
    const checks = schemas.map((schema) => branch(schema, compiler));
    return (value, evaluated) => {
      const alternatives = checks.map((check) => check(value, evaluated)).filter((failure) => failure !== undefined);
      const matches = checks.length - alternatives.length;
      if (matches === 0) return noneOf('oneOf', alternatives, compiler);
      return matches === 1 ? undefined : { reason: 'must not match several schemas in oneOf' };
    };
  },
  allOf: (schemas, compiler) =>
    every(
      schemas.map((schema) => compiler.checkOf(schema)),
      compiler.effort,
    ),
  if(schema, compiler, { then = true, else: otherwise = true }) {
    const condition = branch(schema, compiler);
    const met = compiler.checkOf(then);
    const unmet = compiler.checkOf(otherwise);
    return (value, evaluated) => (condition(value, evaluated) === undefined ? met : unmet)(value, evaluated);
  },
  dependentSchemas(schemas, compiler) {
    const checks = Object.entries(schemas).map(([name, schema]) => {
      const check = compiler.checkOf(schema);
      return forObjects((object, evaluated) => (Object.hasOwn(object, name) ? check(object, evaluated) : undefined));
    });
    return every(checks, compiler.effort);
  },
};

/** Compiles a schema that may fail although the enclosing schema matches. What it evaluated then does not count. */
function branch(schema: Schema, compiler: Compiler): Check {
  const check = compiler.checkOf(schema);
  const collecting = isolated(check, compiler.effort);
  return (value, evaluated) => {
    compiler.effort.spend(1);
    return evaluated === undefined ? check(value) : collecting(value, evaluated);
  };
}

/**
 * Returns the failure for a value that matches no alternative. It keeps the failures of all alternatives in memory, so
 * it is charged steps for them. The limit on steps then limits the memory too.
 */
function noneOf(keyword: 'anyOf' | 'oneOf', alternatives: readonly Failure[], { effort }: Compiler): Failure {
  effort.spend(16 + 4 * alternatives.length);
  return { keyword, alternatives };
}
