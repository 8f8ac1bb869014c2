import { canonical } from './canonical.ts';
import type { Compiler } from './check.ts';
import { DocumentCompiler } from './compile-schema.ts';
import { Effort } from './effort.ts';
import { areEqualSchemas } from './equal-schemas.ts';
import {
  boundOf,
  type Facts,
  factsIn,
  groupsIn,
  isWithin,
  leastOf,
  mostOf,
  schemasAt,
  schemasAtIndex,
  typesIn,
  valuesIn,
} from './facts.ts';
import { below } from './json-pointer.ts';
import { isMultipleOf } from './multiple-of.ts';
import type { Keyword, Schema, SchemaDocument, SchemaObject } from './schema.ts';

/** Steps of one comparison. Alternatives within alternatives can take exponentially many. */
const maxSteps = 5_000_000;
/** Steps for comparing two subschemas, without the work that grows with their size. */
const stepsPerPair = 100;

/** A value that a new schema may reject. */
export interface Incompatibility {
  /** Where the value is in a message: like a JSON Pointer, with `*` for all items or additional properties. */
  readonly place: string;
  readonly reason: string;
}

/** The type of values for which a keyword matters; keywords that are not listed matter for all. */
const typeOf: Readonly<Partial<Record<Keyword, string>>> = {
  multipleOf: 'number',
  minimum: 'number',
  maximum: 'number',
  exclusiveMinimum: 'number',
  exclusiveMaximum: 'number',
  minLength: 'string',
  maxLength: 'string',
  pattern: 'string',
  minItems: 'array',
  maxItems: 'array',
  uniqueItems: 'array',
  prefixItems: 'array',
  items: 'array',
  contains: 'array',
  unevaluatedItems: 'array',
  minProperties: 'object',
  maxProperties: 'object',
  required: 'object',
  dependentRequired: 'object',
  dependentSchemas: 'object',
  properties: 'object',
  patternProperties: 'object',
  additionalProperties: 'object',
  propertyNames: 'object',
  unevaluatedProperties: 'object',
};

/**
 * Returns a value that `next` may reject although `current` accepts it; undefined if there is certainly none. If the
 * schemas do not show compatibility, such a value is assumed to exist, because deciding the question for all schemas
 * takes exponential time.
 */
export function incompatibilityOf(next: SchemaDocument, current: SchemaDocument): Incompatibility | undefined {
  return new Comparison(next, current).run();
}

class Comparison {
  readonly #next: SchemaDocument;
  readonly #current: SchemaDocument;
  /**
   * The comparisons of a definition with facts that are assumed to succeed, because they are in progress or have
   * succeeded. A recursive schema leads to the same comparison again further down in the value, and this set ends that
   * recursion.
   */
  readonly #assumed = new Set<string>();
  readonly #effort = new Effort();
  readonly #inNext: Compiler;
  readonly #inCurrent: Compiler;

  constructor(next: SchemaDocument, current: SchemaDocument) {
    this.#next = next;
    this.#current = current;
    this.#inNext = new DocumentCompiler(next, this.#effort);
    this.#inCurrent = new DocumentCompiler(current, this.#effort);
  }

  run(): Incompatibility | undefined {
    const tooLong = { place: '', reason: 'has too many alternatives to compare' };
    return this.#effort.within(maxSteps, () => this.#compare({ $ref: 0 }, [{ $ref: 0 }], ''), tooLong);
  }

  /** `current` are schemas that all accept the value at `place`. */
  #compare(next: Schema, current: readonly Schema[], place: string): Incompatibility | undefined {
    this.#effort.spend(stepsPerPair);
    const facts = factsIn(current, this.#inCurrent);
    if (next === true || facts === undefined) return undefined;
    if (next === false) return { place, reason: 'is no longer allowed' };
    if (current.some((one) => areEqualSchemas(next, this.#next, one, this.#current, this.#effort))) return undefined;
    const values = valuesIn(facts);
    if (values !== undefined) {
      const rejected = values.filter((value) => !this.#accepts(next, value));
      return rejected.length === 0 ? undefined : { place, reason: `can no longer be ${JSON.stringify(rejected[0])}` };
    }
    const problem = this.#compareKeywords(next, facts, place);
    if (problem === undefined) return undefined;
    const groups = groupsIn(facts);
    if (groups === undefined) return problem;
    for (const group of groups) {
      const found = this.#compare(next, group, place);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  #compareKeywords(next: SchemaObject, facts: Facts, place: string): Incompatibility | undefined {
    const types = typesIn(facts).map((type) => (type === 'integer' ? 'number' : type));
    for (const keyword of Object.keys(next) as Keyword[]) {
      const type = typeOf[keyword];
      if (type !== undefined && !types.includes(type)) continue;
      const problem = this.#compareKeyword(keyword, next, facts, place);
      if (problem !== undefined) return problem;
    }
    return undefined;
  }

  #compareKeyword(keyword: Keyword, next: SchemaObject, facts: Facts, place: string): Incompatibility | undefined {
    switch (keyword) {
      case '$ref':
        return this.#compareDefinition(next.$ref ?? 0, facts, place);
      case 'allOf':
        return first(next.allOf, (one) => this.#compare(one, facts, place));
      case 'anyOf':
        if (next.anyOf?.length === 1) return this.#compare(next.anyOf[0] ?? true, facts, place);
        return unless(
          next.anyOf?.some((one) => this.#compare(one, facts, place) === undefined),
          place,
          'may match no alternative in anyOf',
        );
      case 'oneOf':
        if (next.oneOf?.length === 1) return this.#compare(next.oneOf[0] ?? true, facts, place);
        return unless(this.#matchesOne(next.oneOf ?? [], facts), place, 'may not match exactly one schema in oneOf');
      case 'not':
        return unless(this.#areDisjoint(facts, next.not ?? false), place, 'may match the schema in not');
      case 'if':
        return this.#compareCondition(next, facts, place);
      case 'then':
      case 'else':
      case 'minContains':
      case 'maxContains':
        return undefined;
      case 'properties':
        return first(Object.entries(next.properties ?? {}), ([name, schema]) =>
          this.#compare(schema, schemasAt(facts, name, this.#inCurrent), below(place, name)),
        );
      case 'patternProperties':
        return first(Object.entries(next.patternProperties ?? {}), ([pattern, schema]) =>
          this.#comparePattern(pattern, schema, facts, place),
        );
      case 'additionalProperties':
        return this.#compareOthers(next.additionalProperties ?? true, next, facts, place);
      case 'dependentSchemas':
        return first(Object.entries(next.dependentSchemas ?? {}), ([name, schema]) =>
          this.#compare(schema, [...facts, { type: ['object'], required: [name] }], place),
        );
      case 'propertyNames':
        return this.#compare(next.propertyNames ?? true, namesIn(facts), `${place}/*`);
      case 'prefixItems':
        return first(next.prefixItems?.entries(), ([index, schema]) =>
          this.#compare(schema, schemasAtIndex(facts, index), below(place, index)),
        );
      case 'items':
        return this.#compareItems(next, facts, place);
      case 'contains':
        return unless(
          this.#hasSame(['contains', 'minContains', 'maxContains'], next, facts),
          place,
          'may not have the items that contains requires',
        );
      case 'unevaluatedProperties':
      case 'unevaluatedItems':
        return unless(next[keyword] === true, place, `may have parts that ${keyword} rejects`);
      default:
        return unless(isImplied(keyword, next, facts, this.#effort), place, explained(keyword, next));
    }
  }

  #compareDefinition(number: number, facts: Facts, place: string): Incompatibility | undefined {
    const pair = `${number} ${canonical(facts, this.#effort)}`;
    if (this.#assumed.has(pair)) return undefined;
    const known = this.#assumed.size;
    this.#assumed.add(pair);
    const problem = this.#compare(this.#next.definitions[number] ?? true, facts, place);
    // The assumption was wrong. Forget it, and all comparisons that were added since, because they may have relied on
    // it.
    if (problem !== undefined) for (const one of [...this.#assumed].slice(known)) this.#assumed.delete(one);
    return problem;
  }

  #compareCondition(next: SchemaObject, facts: Facts, place: string): Incompatibility | undefined {
    const { if: condition = true, then: met = true, else: unmet = true } = next;
    if (this.#hasSame(['if', 'then', 'else'], next, facts)) return undefined;
    const isNeverMet = this.#areDisjoint(facts, condition);
    const isAlwaysMet = this.#compare(condition, facts, place) === undefined;
    return (
      (isNeverMet ? undefined : this.#compare(met, facts, place)) ??
      (isAlwaysMet ? undefined : this.#compare(unmet, facts, place))
    );
  }

  /** Compares the properties whose names match `pattern`. */
  #comparePattern(pattern: string, next: Schema, facts: Facts, place: string): Incompatibility | undefined {
    const known = namesOf(facts).filter((name) => this.#inNext.matches(pattern, name));
    const others = facts.flatMap(({ patternProperties, additionalProperties = true }) => {
      if (patternProperties === undefined) return [additionalProperties];
      // Only the schema for the very same pattern is sure to apply. Whether these names match other patterns is
      // unknown.
      return Object.hasOwn(patternProperties, pattern) ? [patternProperties[pattern] ?? true] : [];
    });
    return (
      first(known, (name) => this.#compare(next, schemasAt(facts, name, this.#inCurrent), below(place, name))) ??
      this.#compare(next, others, `${place}/*`)
    );
  }

  /** Compares the properties that `next` does not name. */
  #compareOthers(
    schema: Schema,
    { properties = {}, patternProperties = {} }: SchemaObject,
    facts: Facts,
    place: string,
  ): Incompatibility | undefined {
    const patterns = Object.keys(patternProperties);
    const known = namesOf(facts).filter(
      (name) => !Object.hasOwn(properties, name) && !patterns.some((pattern) => this.#inNext.matches(pattern, name)),
    );
    const matching = facts.flatMap((fact) =>
      Object.entries(fact.patternProperties ?? {}).filter(([pattern]) => !patterns.includes(pattern)),
    );
    return (
      first(known, (name) => this.#compare(schema, schemasAt(facts, name, this.#inCurrent), below(place, name))) ??
      first(matching, ([, one]) => this.#compare(schema, [one], `${place}/*`)) ??
      this.#compare(
        schema,
        facts.map(({ additionalProperties = true }) => additionalProperties),
        `${place}/*`,
      )
    );
  }

  #compareItems(
    { items = true, prefixItems = [] }: SchemaObject,
    facts: Facts,
    place: string,
  ): Incompatibility | undefined {
    const longest = Math.max(prefixItems.length, ...facts.map((fact) => fact.prefixItems?.length ?? 0));
    const indexes = Array.from({ length: longest + 1 - prefixItems.length }, (_, i) => prefixItems.length + i);
    const possible = indexes.filter((index) => index < mostOf(facts, 'maxItems'));
    return first(possible, (index) =>
      this.#compare(items, schemasAtIndex(facts, index), index === longest ? `${place}/*` : below(place, index)),
    );
  }

  #matchesOne(alternatives: readonly Schema[], facts: Facts): boolean {
    return alternatives.some(
      (one, i) =>
        alternatives.every((other, j) => i === j || this.#areDisjoint(facts, other)) &&
        this.#compare(one, facts, '') === undefined,
    );
  }

  /** Whether `next` certainly rejects all values for which the facts hold. */
  #areDisjoint(facts: Facts, next: Schema): boolean {
    this.#effort.spend(stepsPerPair + 4 * facts.length);
    const others = factsIn([next], this.#inNext);
    if (others === undefined) return true;
    const values = valuesIn(facts);
    if (values !== undefined) return values.every((value) => !this.#accepts(next, value));
    const types = typesIn([...facts, ...others.map(({ type }) => (type === undefined ? {} : { type }))]);
    if (types.length === 0) return true;
    if (!types.every((type) => type === 'object')) return false;
    // A property that must exist, and can have no value.
    const required = requiredIn([...facts, ...others], this.#effort);
    return [...required].some((name) => {
      const here = factsIn(schemasAt(facts, name, this.#inCurrent), this.#inCurrent);
      return (
        here === undefined || schemasAt(others, name, this.#inNext).some((schema) => this.#areDisjoint(here, schema))
      );
    });
  }

  /** Whether one of the facts has the same values for all of these keywords. */
  #hasSame(keywords: readonly Keyword[], next: SchemaObject, facts: Facts): boolean {
    const part = (schema: SchemaObject): SchemaObject =>
      Object.fromEntries(keywords.filter((one) => schema[one] !== undefined).map((one) => [one, schema[one]]));
    return facts.some((fact) => areEqualSchemas(part(next), this.#next, part(fact), this.#current, this.#effort));
  }

  #accepts(schema: Schema, value: unknown): boolean {
    this.#effort.spend(1);
    return this.#inNext.checkOf(schema)(value) === undefined;
  }
}

/** Whether the facts show that every value matches a keyword that contains no schemas. */
function isImplied(keyword: Keyword, next: SchemaObject, facts: Facts, effort: Effort): boolean {
  const number = Number(next[keyword]);
  switch (keyword) {
    case 'type':
      return typesIn(facts).every(
        (type) => next.type?.includes(type) || (type === 'integer' && next.type?.includes('number')),
      );
    case 'minimum':
      return isWithin(boundOf(facts, 1), { value: number, isPossible: true }, 1);
    case 'exclusiveMinimum':
      return isWithin(boundOf(facts, 1), { value: number, isPossible: false }, 1);
    case 'maximum':
      return isWithin(boundOf(facts, -1), { value: number, isPossible: true }, -1);
    case 'exclusiveMaximum':
      return isWithin(boundOf(facts, -1), { value: number, isPossible: false }, -1);
    case 'multipleOf':
      return facts.some(({ multipleOf }) => multipleOf !== undefined && isMultipleOf(multipleOf, number, effort));
    case 'minLength':
    case 'minItems':
      return leastOf(facts, keyword) >= number;
    case 'minProperties':
      return Math.max(leastOf(facts, keyword), requiredIn(facts, effort).size) >= number;
    case 'maxLength':
    case 'maxItems':
    case 'maxProperties':
      return mostOf(facts, keyword) <= number;
    case 'uniqueItems':
      return next.uniqueItems === false || facts.some(({ uniqueItems }) => uniqueItems === true);
    case 'required':
      return new Set(next.required).isSubsetOf(requiredIn(facts, effort));
    case 'dependentRequired':
      return Object.entries(next.dependentRequired ?? {}).every(([name, needed]) => {
        const known = new Set([...requiredIn(facts, effort), ...facts.flatMap((fact) => dependentOn(name, fact))]);
        return needed.every((one) => known.has(one));
      });
    default:
      return facts.some((fact) => fact[keyword] === next[keyword]);
  }
}

function explained(keyword: Keyword, next: SchemaObject): string {
  if (keyword === 'required') return `may lack one of the properties ${JSON.stringify(next.required)}`;
  const value = keyword === 'type' && next.type?.length === 1 ? next.type[0] : next[keyword];
  return `may not match ${JSON.stringify({ [keyword]: value }).slice(1, -1)}`;
}

function requiredIn(facts: Facts, effort: Effort): ReadonlySet<string> {
  const names = facts.flatMap(({ required }) => required ?? []);
  effort.spend(facts.length + 4 * names.length);
  return new Set(names);
}

function dependentOn(name: string, { dependentRequired = {} }: SchemaObject): readonly string[] {
  return Object.hasOwn(dependentRequired, name) ? (dependentRequired[name] ?? []) : [];
}

/** The names of properties that the facts mention. */
function namesOf(facts: Facts): readonly string[] {
  return [...new Set(facts.flatMap(({ properties }) => Object.keys(properties ?? {})))];
}

/** What is known about the names of an object's properties. */
function namesIn(facts: Facts): readonly Schema[] {
  const closed = facts.find((fact) => fact.additionalProperties === false && fact.patternProperties === undefined);
  return [
    { type: ['string'] },
    ...(closed === undefined ? [] : [{ enum: Object.keys(closed.properties ?? {}) }]),
    ...facts.flatMap(({ propertyNames }) => propertyNames ?? []),
  ];
}

function unless(isCertain: boolean | undefined, place: string, reason: string): Incompatibility | undefined {
  return isCertain === true ? undefined : { place, reason };
}

/** Returns the first problem that `find` returns. */
function first<Item>(
  items: Iterable<Item> | undefined,
  find: (item: Item) => Incompatibility | undefined,
): Incompatibility | undefined {
  for (const item of items ?? []) {
    const problem = find(item);
    if (problem !== undefined) return problem;
  }
  return undefined;
}
