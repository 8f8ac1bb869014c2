/**
 * The keywords that apply schemas to the items or properties of a value (JSON Schema Core, draft 2020-12, sections 10.3
 * and 11).
 */
import {
  type Check,
  type Compiler,
  type Evaluated,
  every,
  forArrays,
  forObjects,
  type Keywords,
  namesIn,
} from './check.ts';
import type { Failure } from './mismatch.ts';
import type { Schema } from './schema.ts';

/**
 * The compilers of these keywords, in the order in which their checks run. The two `unevaluated` keywords come last,
 * because they need the results of all other keywords.
 */
export const childKeywords: Keywords = {
  prefixItems: (schemas, compiler) => namedChildren(forArrays, [...schemas.entries()], compiler),
  items(schema, compiler, { prefixItems: { length } = [] }) {
    if (schema === false) return compiler.checkOf({ maxItems: length });
    return selectedItems(schema, compiler, (index) => index >= length);
  },
  contains(schema, compiler, { minContains = 1, maxContains }) {
    const check = childCheck(schema, compiler);
    const most = maxContains === undefined ? '' : ` and no more than ${maxContains}`;
    const failure = { reason: `must contain at least ${minContains}${most} valid item(s)` };
    return forArrays((items, evaluated) => {
      const { length } = items.filter((item, index) => check(item, index, evaluated) === undefined);
      return length >= minContains && length <= (maxContains ?? length) ? undefined : failure;
    });
  },
  properties: (schemas, compiler) => namedChildren(forObjects, Object.entries(schemas), compiler),
  patternProperties(schemas, compiler) {
    const checks = Object.entries(schemas).map(([pattern, schema]) =>
      selectedProperties(schema, compiler, (name) => compiler.matches(pattern, name)),
    );
    return every(checks, compiler.effort);
  },
  additionalProperties(schema, compiler, { properties = {}, patternProperties = {} }) {
    const patterns = Object.keys(patternProperties);
    return selectedProperties(
      schema,
      compiler,
      (name) => !Object.hasOwn(properties, name) && !patterns.some((pattern) => compiler.matches(pattern, name)),
    );
  },
  propertyNames(schema, compiler) {
    const check = compiler.checkOf(schema);
    return forObjects((object) => {
      const name = namesIn(object, compiler.effort).find((one) => check(one) !== undefined);
      return name === undefined ? undefined : { reason: 'must not have the property', name };
    });
  },
  unevaluatedItems: (schema, compiler) => selectedItems(schema, compiler, isUnevaluated),
  unevaluatedProperties: (schema, compiler) => selectedProperties(schema, compiler, isUnevaluated),
};

type Step = string | number;

function isUnevaluated(step: Step, evaluated: Evaluated | undefined): boolean {
  return evaluated?.has(step) !== true;
}

/** Returns a check for the item or property at `step`, which is marked as evaluated if it matches. */
function childCheck(
  schema: Schema,
  compiler: Compiler,
): (child: unknown, step: Step, evaluated: Evaluated | undefined) => Failure | undefined {
  const check = compiler.checkOf(schema);
  return (child, step, evaluated) => {
    compiler.effort.spend(1);
    const inner = check(child);
    if (inner !== undefined) return { step, inner };
    evaluated?.add(step);
    return undefined;
  };
}

/** Applies each schema to the child at its step, if the value has that child. */
function namedChildren(
  forType: (check: Check<object>) => Check,
  schemas: readonly (readonly [Step, Schema])[],
  compiler: Compiler,
): Check {
  const checks = schemas.map(([step, schema]) => ({ step, check: childCheck(schema, compiler) }));
  return forType((value, evaluated) => {
    for (const { step, check } of checks) {
      compiler.effort.spend(1 / 2);
      const failure = Object.hasOwn(value, step) ? check(Reflect.get(value, step), step, evaluated) : undefined;
      if (failure !== undefined) return failure;
    }
    return undefined;
  });
}

function selectedItems(
  schema: Schema,
  compiler: Compiler,
  selects: (index: number, evaluated: Evaluated | undefined) => boolean,
): Check {
  const check = childCheck(schema, compiler);
  return forArrays((items, evaluated) => {
    for (let index = 0; index < items.length; index++) {
      compiler.effort.spend(1 / 2);
      const failure = selects(index, evaluated) ? check(items[index], index, evaluated) : undefined;
      if (failure !== undefined) return failure;
    }
    return undefined;
  });
}

function selectedProperties(
  schema: Schema,
  compiler: Compiler,
  selects: (name: string, evaluated: Evaluated | undefined) => boolean,
): Check {
  const check = childCheck(schema, compiler);
  return forObjects((object, evaluated) => {
    for (const name of namesIn(object, compiler.effort)) {
      if (!selects(name, evaluated)) continue;
      if (schema === false) return { reason: 'must not have the property', name };
      const failure = check(object[name], name, evaluated);
      if (failure !== undefined) return failure;
    }
    return undefined;
  });
}
