/** What a schema says about the values that it accepts. */
import type { Compiler } from './check.ts';
import type { Schema, SchemaObject } from './schema.ts';

/**
 * What is known about a value: a list of schemas that the value is known to match. `$ref` and `allOf` are resolved into
 * additional items of the list.
 */
export type Facts = readonly SchemaObject[];

const allTypes: readonly string[] = ['null', 'boolean', 'object', 'array', 'number', 'string'];

/** Returns the facts about values that all of `schemas` accept; undefined if there are no such values. */
export function factsIn(schemas: readonly Schema[], compiler: Compiler): Facts | undefined {
  const facts: SchemaObject[] = [];
  const waiting = [...schemas];
  // Definitions that each name the next definition twice would otherwise be visited exponentially often.
  const visited = new Set<Schema>();
  for (let schema = waiting.pop(); schema !== undefined; schema = waiting.pop()) {
    if (schema === false) return undefined;
    if (schema === true || visited.has(schema)) continue;
    visited.add(schema);
    compiler.effort.spend(8);
    const { $ref, allOf = [], ...rest } = schema;
    waiting.push(...allOf);
    if ($ref !== undefined) waiting.push(compiler.definition($ref));
    const fact = $ref === undefined && allOf.length === 0 ? rest : withoutUnevaluated(rest);
    if (Object.keys(fact).length > 0) facts.push(fact);
  }
  return facts;
}

/**
 * Removes `unevaluatedItems` and `unevaluatedProperties`. Their meaning depends on the keywords beside them, so they
 * would reject too much once `$ref` and `allOf` are split off from their schema.
 */
function withoutUnevaluated(schema: SchemaObject): SchemaObject {
  const { unevaluatedItems: _items, unevaluatedProperties: _properties, ...rest } = schema;
  return rest;
}

/** The types that values can have; `integer` if no other numbers are possible. */
export function typesIn(facts: Facts): readonly string[] {
  return facts.reduce(
    (types, { type }) => (type === undefined ? types : types.flatMap((one) => common(one, type))),
    allTypes,
  );
}

function common(type: string, allowed: readonly string[]): readonly string[] {
  if (allowed.includes(type)) return [type];
  const isNumber = type === 'number' || type === 'integer';
  return isNumber && allowed.some((one) => one === 'number' || one === 'integer') ? ['integer'] : [];
}

/** All values that are possible, if these are few. */
export function valuesIn(facts: Facts): readonly unknown[] | undefined {
  const listed = facts.find((fact) => fact.enum !== undefined)?.enum;
  if (listed !== undefined) return listed;
  const types = typesIn(facts);
  if (!types.every((type) => type === 'null' || type === 'boolean')) return undefined;
  return types.flatMap((type) => (type === 'null' ? [null] : [false, true]));
}

/** Divides values into groups if they match one of several alternatives. Every value is in at least one group. */
export function groupsIn(facts: Facts): readonly (readonly Schema[])[] | undefined {
  for (const [i, fact] of facts.map(withoutUnevaluated).entries()) {
    const others = facts.toSpliced(i, 1);
    const { anyOf, ...besidesAny } = fact;
    if (anyOf !== undefined) return anyOf.map((one) => [...others, besidesAny, one]);
    const { oneOf, ...besidesOne } = fact;
    if (oneOf !== undefined) return oneOf.map((one) => [...others, besidesOne, one]);
    const { if: condition, then: met = true, else: unmet = true, ...rest } = fact;
    if (condition !== undefined) {
      return [
        [...others, rest, condition, met],
        [...others, rest, unmet],
      ];
    }
  }
  return undefined;
}

/** The schemas that the property `name` must match. */
export function schemasAt(facts: Facts, name: string, compiler: Compiler): readonly Schema[] {
  compiler.effort.spend(4 * facts.length);
  return facts.flatMap(({ properties = {}, patternProperties = {}, additionalProperties = true }) => {
    const patterns = Object.keys(patternProperties).filter((pattern) => compiler.matches(pattern, name));
    const found = patterns.map((pattern) => patternProperties[pattern] ?? true);
    if (Object.hasOwn(properties, name)) found.push(properties[name] ?? true);
    return found.length === 0 ? [additionalProperties] : found;
  });
}

/** The schemas that the item at `index` must match. */
export function schemasAtIndex(facts: Facts, index: number): readonly Schema[] {
  return facts.map(({ prefixItems = [], items = true }) => prefixItems[index] ?? items);
}

type Limit = 'minLength' | 'minItems' | 'minProperties' | 'maxLength' | 'maxItems' | 'maxProperties';

/** The highest lower limit that the facts set with this keyword, such as `minLength`; 0 if they set none. */
export function leastOf(facts: Facts, limit: Limit): number {
  return Math.max(0, ...facts.flatMap((fact) => fact[limit] ?? []));
}

/** The largest possible number. */
export function mostOf(facts: Facts, limit: Limit): number {
  return Math.min(Number.POSITIVE_INFINITY, ...facts.flatMap((fact) => fact[limit] ?? []));
}

export interface Bound {
  readonly value: number;
  /** Whether the bound itself is possible. */
  readonly isPossible: boolean;
}

/** The lowest (`sign` 1) or highest (-1) possible number. Compares both by values multiplied by `sign`. */
export function boundOf(facts: Facts, sign: 1 | -1): Bound {
  const bounds = facts.flatMap((fact): Bound[] => {
    const [inclusive, exclusive] =
      sign === 1 ? [fact.minimum, fact.exclusiveMinimum] : [fact.maximum, fact.exclusiveMaximum];
    return [
      ...(inclusive === undefined ? [] : [{ value: inclusive, isPossible: true }]),
      ...(exclusive === undefined ? [] : [{ value: exclusive, isPossible: false }]),
    ];
  });
  return bounds.reduce((tightest, one) => (isWithin(one, tightest, sign) ? one : tightest), {
    value: sign * Number.NEGATIVE_INFINITY,
    isPossible: false,
  });
}

/** Whether all numbers that the bound `inner` leaves are also possible with `outer`. */
export function isWithin(inner: Bound, outer: Bound, sign: 1 | -1): boolean {
  const difference = sign * inner.value - sign * outer.value;
  // Two infinite bounds differ by NaN.
  if (inner.value === outer.value) return outer.isPossible || !inner.isPossible;
  return difference > 0;
}
