import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { numberFormats, textFormats } from './formats.ts';
import { below } from './json-pointer.ts';
import { compilePattern, type Pattern } from './pattern.ts';
import { References } from './references.ts';
import {
  type ApplicatorKind,
  applicatorKind,
  isJsonObject,
  type JsonObject,
  type Keyword,
  type Schema,
  type SchemaDocument,
} from './schema.ts';

/** Maximum number of subschemas, counting what `$ref` names once. The node does nothing else while it compiles them. */
const maxSubschemas = 1_000;
/**
 * Instructions of all patterns in a schema. Most patterns have 5 to 150, and `.{1,255}` has 500. Each takes about 200
 * bytes.
 */
const maxInstructions = 250_000;
/** Warnings for one schema. Each unknown name gets one warning. */
const maxWarnings = 20;

const types = ['null', 'boolean', 'object', 'array', 'number', 'integer', 'string'];

/** Whether a keyword's value is a valid size: a whole number, 0 or more. */
const isSize = (value: unknown): boolean => Number.isSafeInteger(value) && Number(value) >= 0;
const isText = (value: unknown): value is string => typeof value === 'string';
const isTexts = (value: unknown): value is string[] => Array.isArray(value) && value.every(isText);
const size = { expected: 'a whole number, 0 or more', allows: isSize };
const number = { expected: 'a number', allows: (value: unknown) => typeof value === 'number' };
const names = { expected: 'a list of property names', allows: isTexts };

type Value = { readonly expected: string; readonly allows: (value: unknown) => boolean };
/** The keywords that have values instead of schemas. */
const values: Readonly<Partial<Record<Keyword, Value>>> = {
  type: {
    expected: `one of ${types.join(', ')}, or a list of them`,
    allows: (value) => [value].flat().every((one) => isText(one) && types.includes(one)) && !isEmptyList(value),
  },
  enum: { expected: 'a list of values', allows: Array.isArray },
  multipleOf: { expected: 'a number above 0', allows: (value) => typeof value === 'number' && value > 0 },
  minimum: number,
  maximum: number,
  exclusiveMinimum: number,
  exclusiveMaximum: number,
  minLength: size,
  maxLength: size,
  pattern: { expected: 'a regular expression', allows: isText },
  format: { expected: 'the name of a format', allows: isText },
  minItems: size,
  maxItems: size,
  uniqueItems: { expected: 'true or false', allows: (value) => typeof value === 'boolean' },
  minContains: size,
  maxContains: size,
  minProperties: size,
  maxProperties: size,
  required: names,
  dependentRequired: {
    expected: 'lists of property names',
    allows: (value) => isJsonObject(value) && Object.values(value).every(isTexts),
  },
};

/** Keywords that describe a schema or contain definitions. They check nothing themselves. */
const ignored = new Set([
  '$schema',
  '$id',
  '$anchor',
  '$dynamicAnchor',
  '$recursiveAnchor',
  '$vocabulary',
  '$comment',
  '$defs',
  'definitions',
  'title',
  'description',
  'default',
  'examples',
  'example',
  'deprecated',
  'readOnly',
  'writeOnly',
  'contentEncoding',
  'contentMediaType',
  'contentSchema',
  'externalDocs',
  'discriminator',
]);

/** What to write instead of keywords that people expect. */
const hints: ReadonlyMap<string, string> = new Map([
  ['nullable', '; write "type": ["string", "null"] instead'],
  ['id', '; write $id instead'],
]);

/** Keywords of the specification that nodes do not apply. Ignoring them would accept messages that do not match. */
const unsupported: ReadonlySet<string> = new Set(['$dynamicRef', '$recursiveRef']);

/** Where the reader is. */
interface SchemaLocation {
  /** JSON Pointer. */
  readonly pointer: string;
  /** Definitions that apply to the same value as this schema. */
  readonly sameValue: Set<number>;
}

/**
 * Reads a JSON Schema of draft 2020-12, or of an earlier draft from draft 6 on. Throws `SCHEMA_INVALID` with the
 * location if the schema is invalid, too large, or refers to other documents or to itself without end. Unknown keywords
 * and formats check nothing, and cause a warning.
 */
export function readSchema(schema: unknown): SchemaDocument {
  return new SchemaReader(schema).read();
}

class SchemaReader {
  readonly #root: unknown;
  readonly #references: References;
  readonly #patterns = new Map<string, Pattern>();
  /** One warning for each unknown name. */
  readonly #warnings = new Map<string, string>();
  readonly #definitions: Schema[] = [];
  /** Numbers of definitions by their pointers. */
  readonly #numbers = new Map<string, number>();
  /** For each definition, the definitions that apply to the same value. */
  readonly #sameValue: Set<number>[] = [];
  #count = 0;
  #instructions = 0;

  constructor(root: unknown) {
    this.#root = root;
    this.#references = new References(root);
  }

  read(): SchemaDocument {
    this.#define('', this.#root);
    this.#requireEnd();
    return { definitions: this.#definitions, patterns: this.#patterns, warnings: [...this.#warnings.values()] };
  }

  /** Returns the number of the definition at `pointer`. */
  #define(pointer: string, schema: unknown): number {
    const known = this.#numbers.get(pointer);
    if (known !== undefined) return known;
    const number = this.#numbers.size;
    this.#numbers.set(pointer, number);
    const sameValue = new Set<number>();
    this.#sameValue[number] = sameValue;
    this.#definitions[number] = this.#schema(schema, { pointer, sameValue });
    return number;
  }

  #schema(schema: unknown, place: SchemaLocation): Schema {
    const { pointer } = place;
    if (++this.#count > maxSubschemas) throw invalid('', `expected at most ${maxSubschemas} subschemas`);
    if (typeof schema === 'boolean') return schema;
    if (!isJsonObject(schema)) throw invalid(pointer, 'expected a schema, which is an object or a boolean');
    const read: Record<string, unknown> = {};
    for (const [keyword, value] of Object.entries(modern(schema))) {
      const at = below(pointer, keyword);
      const kind = applicatorKind(keyword);
      if (keyword === '$ref') read[keyword] = this.#reference(value, schema, at, place);
      else if (kind !== undefined) read[keyword] = this.#subschemas(keyword, kind, value, at, place);
      else if (keyword === 'format' && isText(value) && !textFormats.has(value) && !numberFormats.has(value)) {
        this.#warn(`format ${brief(value)}`, at);
      } else if (Object.hasOwn(values, keyword)) read[keyword] = this.#value(keyword as Keyword, value, at);
      else if (unsupported.has(keyword)) throw invalid(at, 'this keyword is not supported; use $ref');
      else if (!ignored.has(keyword) && !keyword.startsWith('x-')) {
        this.#warn(`keyword ${brief(keyword)}`, at, hints.get(keyword));
      }
    }
    return read;
  }

  #warn(name: string, pointer: string, hint = ''): void {
    if (this.#warnings.has(name) || this.#warnings.size >= maxWarnings) return;
    this.#warnings.set(name, `${pointer}: the ${name} is unknown and checks nothing${hint}.`);
  }

  #value(keyword: Keyword, value: unknown, pointer: string): unknown {
    const { expected, allows } = values[keyword] ?? {};
    if (allows?.(value) !== true) throw invalid(pointer, `expected ${expected}; found ${brief(value)}`);
    if (keyword === 'pattern') this.#addPattern(String(value), pointer);
    return keyword === 'type' ? [...new Set([value].flat())] : value;
  }

  #addPattern(source: string, pointer: string): void {
    if (this.#patterns.has(source)) return;
    const pattern = compilePattern(source, maxInstructions - this.#instructions);
    if ('problem' in pattern) throw invalid(pointer, pattern.problem);
    this.#patterns.set(source, pattern);
    this.#instructions += pattern.size;
  }

  #subschemas(
    keyword: string,
    kind: ApplicatorKind,
    value: unknown,
    pointer: string,
    { sameValue }: SchemaLocation,
  ): unknown {
    const stays = staying.has(keyword);
    const read = (schema: unknown, at: string): Schema =>
      this.#schema(schema, { pointer: at, sameValue: stays ? sameValue : new Set() });
    switch (kind) {
      case 'one':
        return read(value, pointer);
      case 'list':
        // zod writes an empty `prefixItems` for an empty tuple.
        if (!Array.isArray(value) || (value.length === 0 && keyword !== 'prefixItems'))
          throw invalid(pointer, 'expected a list of schemas');
        return value.map((schema, i) => read(schema, below(pointer, i)));
      case 'named':
        if (!isJsonObject(value)) throw invalid(pointer, 'expected an object with a schema for each name');
        for (const name of keyword === 'patternProperties' ? Object.keys(value) : []) {
          this.#addPattern(name, below(pointer, name));
        }
        return Object.fromEntries(
          Object.entries(value).map(([name, schema]) => [name, read(schema, below(pointer, name))]),
        );
    }
  }

  #reference(value: unknown, from: JsonObject, pointer: string, { sameValue }: SchemaLocation): number {
    if (!isText(value)) throw invalid(pointer, `expected a place in this schema; found ${brief(value)}`);
    const target = this.#references.resolve(value, from);
    if ('problem' in target) throw invalid(pointer, target.problem);
    const number = this.#define(target.pointer, target.schema);
    sameValue.add(number);
    return number;
  }

  /** Throws if a definition applies itself to the same value again, which would never end. */
  #requireEnd(): void {
    const ended = new Set<number>();
    const visit = (number: number, above: ReadonlySet<number>): void => {
      if (above.has(number)) {
        const [pointer = ''] = [...this.#numbers].find(([, one]) => one === number) ?? [];
        throw invalid(pointer, 'this schema refers to itself without end');
      }
      if (ended.has(number)) return;
      for (const next of this.#sameValue[number] ?? []) visit(next, new Set([...above, number]));
      ended.add(number);
    };
    for (const number of this.#definitions.keys()) visit(number, new Set());
  }
}

/** Applicators whose schemas apply to the same value as the schema around them. */
const staying: ReadonlySet<string> = new Set([
  'allOf',
  'anyOf',
  'oneOf',
  'not',
  'if',
  'then',
  'else',
  'dependentSchemas',
]);

/** Replaces keywords of earlier drafts. */
function modern(schema: JsonObject): JsonObject {
  const { items, additionalItems, dependencies, const: constant, ...rest } = schema;
  const changed: Record<string, unknown> = { ...rest };
  if (Array.isArray(items)) {
    changed['prefixItems'] = items;
    if (additionalItems !== undefined) changed['items'] = additionalItems;
  } else if (items !== undefined) changed['items'] = items;
  if (Object.hasOwn(schema, 'const')) {
    const others = changed['enum'];
    changed[others === undefined ? 'enum' : 'allOf'] =
      others === undefined ? [constant] : [{ enum: [constant] }, ...[changed['allOf'] ?? []].flat()];
  }
  if (isJsonObject(dependencies)) {
    const parts = Object.entries(dependencies);
    const part = (areNames: boolean): unknown =>
      Object.fromEntries(parts.filter(([, value]) => Array.isArray(value) === areNames));
    const replacement = { dependentRequired: part(true), dependentSchemas: part(false) };
    if (Object.keys(replacement).some((keyword) => Object.hasOwn(changed, keyword))) {
      changed['allOf'] = [...[changed['allOf'] ?? []].flat(), replacement];
    } else Object.assign(changed, replacement);
  }
  return changed;
}

/** Longest value that a message repeats, in characters. */
const maxShown = 60;

function brief(value: unknown): string {
  const text = JSON.stringify(value);
  return text.length > maxShown ? `${text.slice(0, maxShown).toWellFormed()}…` : text;
}

function invalid(pointer: string, problem: string): GrapevineError {
  const place = pointer === '' ? 'the schema' : pointer;
  return new GrapevineError('SCHEMA_INVALID', `${place}: ${problem}.`, { extensions: { pointer } });
}

function isEmptyList(value: unknown): boolean {
  return Array.isArray(value) && value.length === 0;
}
