/** The keywords that contain no schemas (JSON Schema Validation, draft 2020-12, sections 6 and 7). */
import { canonical } from './canonical.ts';
import { type Check, every, forArrays, forNumbers, forObjects, forTexts, type Keywords, namesIn } from './check.ts';
import type { Effort } from './effort.ts';
import { numberFormats, textFormats } from './formats.ts';
import { isMultipleOf } from './multiple-of.ts';

/** The compilers of these keywords, in the order in which their checks run. */
export const valueKeywords: Keywords = {
  type: (types) => rule(`must be ${types.join()}`, (value) => types.some((type) => hasType(value, type))),
  enum(allowed, { effort }) {
    const simple = new Set(allowed.filter((one) => !isNested(one)));
    const nested = new Set(allowed.filter(isNested).map((one) => canonical(one)));
    const listed = allowed.map((one) => JSON.stringify(one)).join(' or ');
    return rule(listed === '' ? 'is not allowed' : `must be ${listed}`, (value) =>
      isNested(value) ? nested.size > 0 && nested.has(canonical(value, effort)) : simple.has(value),
    );
  },
  maximum: (max) => forNumbers(rule(`must be <= ${max}`, (number) => number <= max)),
  minimum: (min) => forNumbers(rule(`must be >= ${min}`, (number) => number >= min)),
  exclusiveMaximum: (max) => forNumbers(rule(`must be < ${max}`, (number) => number < max)),
  exclusiveMinimum: (min) => forNumbers(rule(`must be > ${min}`, (number) => number > min)),
  multipleOf: (divisor, { effort }) =>
    forNumbers(rule(`must be multiple of ${divisor}`, (number) => isMultipleOf(number, divisor, effort))),
  maxLength: (max, { effort }) =>
    forTexts(
      rule(`must have at most ${max} characters`, (text) => text.length <= max || lengthOf(text, effort) <= max),
    ),
  minLength: (min, { effort }) =>
    forTexts(
      rule(`must have at least ${min} characters`, (text) => text.length >= 2 * min || lengthOf(text, effort) >= min),
    ),
  pattern: (pattern, compiler) =>
    forTexts(rule(`must match pattern "${pattern}"`, (text) => compiler.matches(pattern, text))),
  format(name, { effort }) {
    const reason = `must match format "${name}"`;
    const allowsNumber = numberFormats.get(name);
    if (allowsNumber !== undefined) return forNumbers(rule(reason, allowsNumber));
    const allowsText = textFormats.get(name);
    return forTexts(
      rule(reason, (text) => {
        effort.spend(16 + text.length);
        return allowsText?.(text) !== false;
      }),
    );
  },
  maxItems: (max) => forArrays(rule(`must NOT have more than ${max} items`, ({ length }) => length <= max)),
  minItems: (min) => forArrays(rule(`must NOT have fewer than ${min} items`, ({ length }) => length >= min)),
  uniqueItems: (isRequired, { effort }) =>
    forArrays(
      rule(
        'must not have equal items',
        (items) => !isRequired || new Set(items.map((item) => canonical(item, effort))).size === items.length,
      ),
    ),
  maxProperties: (max, { effort }) =>
    forObjects(rule(`must NOT have more than ${max} properties`, (object) => namesIn(object, effort).length <= max)),
  minProperties: (min, { effort }) =>
    forObjects(rule(`must NOT have fewer than ${min} properties`, (object) => namesIn(object, effort).length >= min)),
  required: (names, { effort }) =>
    forObjects((object) => {
      effort.spend(names.length);
      const name = names.find((one) => !Object.hasOwn(object, one));
      return name === undefined ? undefined : { reason: 'must have the property', name };
    }),
  dependentRequired(lists, compiler) {
    const checks = Object.entries(lists).map(([name, required]) => {
      const check = compiler.checkOf({ required });
      return forObjects((object) => (Object.hasOwn(object, name) ? check(object) : undefined));
    });
    return every(checks, compiler.effort);
  },
};

function rule<Value>(reason: string, allows: (value: Value) => boolean): Check<Value> {
  const failure = { reason };
  return (value) => (allows(value) ? undefined : failure);
}

function hasType(value: unknown, type: string): boolean {
  if (value === null) return type === 'null';
  if (Array.isArray(value)) return type === 'array';
  // Unlike `Number.isInteger`, this also holds for 1e999, which is parsed as infinity.
  return type === 'integer' ? typeof value === 'number' && Math.trunc(value) === value : typeof value === type;
}

function isNested(value: unknown): boolean {
  return typeof value === 'object' && value !== null;
}

/** The number of characters, of which some take two UTF-16 units. */
function lengthOf(text: string, effort: Effort): number {
  effort.read(text);
  let length = 0;
  for (let i = 0; i < text.length; i += Number(text.codePointAt(i)) > 0xffff ? 2 : 1) length++;
  return length;
}
