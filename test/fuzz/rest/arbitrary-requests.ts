/** Random requests for an OpenAPI document: valid ones, ones at the limits, and invalid ones. */
import fc from '../../fixtures/fast-check.ts';

/** The part of JSON Schema that the document uses. */
export interface JsonSchema {
  readonly $ref?: string;
  /** A list names a type and `null`. */
  readonly type?: string | readonly [string, 'null'];
  readonly enum?: readonly unknown[];
  readonly pattern?: string;
  readonly minLength?: number;
  readonly maxLength?: number;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly properties?: Readonly<Record<string, JsonSchema>>;
  readonly required?: readonly string[];
  readonly additionalProperties?: JsonSchema | boolean;
  readonly items?: JsonSchema;
  readonly minItems?: number;
  readonly maxItems?: number;
}

export interface ParameterObject {
  readonly name: string;
  readonly in: 'path' | 'query' | 'header';
  readonly required?: boolean;
  readonly schema: JsonSchema;
}

export interface OperationObject {
  readonly method: string;
  readonly path: string;
  readonly parameters: readonly ParameterObject[];
  readonly body?: JsonSchema | undefined;
}

export interface ArbitraryRequest {
  /** With its query, encoded. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string;
}

/** Random code units, including lone surrogates, and texts that have a special meaning in some formats. */
const texts = fc.oneof(
  fc.constantFrom(
    '',
    ' ',
    '.',
    '..',
    '%',
    '%00',
    '\u0000',
    '\ud800',
    '💥',
    'null',
    '-0',
    '1e3',
    '0x1',
    '__proto__',
    'end',
  ),
  fc.array(fc.nat(0xffff), { maxLength: 20 }).map((units) => String.fromCharCode(...units)),
  fc.constantFrom(200, 257, 4_000).map((length) => 'x'.repeat(length)),
);

/** Existing values, such as ids, by the name of their parameter or property. Each must match its schema. */
export type Known = Readonly<Record<string, readonly string[]>>;

/** Generates values that `schema` allows, especially those at its limits. */
export function fitting(schema: JsonSchema, name: string, known: Known): fc.Arbitrary<unknown> {
  const named = known[name];
  if (named !== undefined) return fc.constantFrom(...named);
  if (schema.enum !== undefined) return fc.constantFrom(...schema.enum);
  if (typeof schema.type === 'object') return fc.option(fitting({ ...schema, type: schema.type[0] }, name, known));
  switch (schema.type) {
    case 'integer':
    case 'number': {
      const { minimum = -(2 ** 31), maximum = 2 ** 31 } = schema;
      return fc.oneof(fc.constantFrom(minimum, maximum), fc.integer({ min: minimum, max: maximum }));
    }
    case 'boolean':
      return fc.boolean();
    case 'array':
      return fc.array(fitting(schema.items ?? {}, name, known), { minLength: schema.minItems ?? 0, maxLength: 3 });
    case 'object':
      return fittingObject(schema, known);
    case 'string': {
      if (schema.pattern !== undefined) return fc.stringMatching(new RegExp(schema.pattern), { size: 'small' });
      const { minLength = 0, maxLength = 1_000 } = schema;
      const ends = fc.constantFrom(minLength, maxLength).map((length) => 'y'.repeat(length));
      return fc.oneof(ends, fc.string({ minLength, maxLength: Math.min(maxLength, minLength + 20) }));
    }
    default:
      return fc.jsonValue();
  }
}

function fittingObject({ properties = {}, required = [], additionalProperties }: JsonSchema, known: Known) {
  const members = Object.fromEntries(
    Object.entries(properties).map(([name, schema]) => [name, fitting(schema, name, known)]),
  );
  if (typeof additionalProperties !== 'object') return fc.record(members, { requiredKeys: [...required] });
  return fc.dictionary(fc.stringMatching(/^[a-z][a-z0-9-]{0,8}$/), fitting(additionalProperties, '', known), {
    maxKeys: 3,
  });
}

/** Generates valid and invalid requests for one operation. */
export function arbitraryRequest(operation: OperationObject, known: Known): fc.Arbitrary<ArbitraryRequest> {
  const asked = operation.parameters.map((parameter) => {
    const fits = fitting(parameter.schema, parameter.name, known).map(String);
    const values = fc.oneof({ weight: 12, arbitrary: fits }, { weight: 1, arbitrary: texts });
    // An empty segment or dots would change the path.
    const value = parameter.in === 'path' ? values.filter((text) => !/^\.{0,2}$/.test(text)) : values;
    const isOptional = parameter.required !== true;
    return fc.tuple(fc.constant(parameter), isOptional ? fc.option(value, { nil: undefined, freq: 2 }) : value);
  });
  const body = operation.body === undefined ? fc.constant(undefined) : bodies(operation.body, known);
  const stray = fc.oneof(
    { weight: 15, arbitrary: fc.constant(undefined) },
    { weight: 1, arbitrary: fc.tuple(texts, texts) },
  );
  return fc.tuple(fc.tuple(...asked), body, stray).map(([parameters, text, more]) => {
    let path = operation.path;
    const query: string[] = more === undefined ? [] : [`${encoded(more[0])}=${encoded(more[1])}`];
    const headers: Record<string, string> = text === undefined ? {} : { 'content-type': 'application/json' };
    for (const [{ name, in: place }, value] of parameters) {
      if (value === undefined) continue;
      if (place === 'path') path = path.replace(`{${name}}`, () => encoded(value));
      if (place === 'query') query.push(`${name}=${encoded(value)}`);
      if (place === 'header' && isHeaderValue(value)) headers[name] = value;
    }
    const search = query.length === 0 ? '' : `?${query.join('&')}`;
    return { path: path + search, headers, ...(text === undefined ? {} : { body: text }) };
  });
}

/** Generates valid bodies, bodies with one wrong, missing or unknown member, other JSON, and text that is not JSON. */
function bodies(schema: JsonSchema, known: Known): fc.Arbitrary<string> {
  const fits = fitting(schema, '', known);
  const foreign = fc.oneof(texts, fc.jsonValue());
  const spoilt = fc.tuple(fits, fc.nat(), foreign).map(([value, at, other]) => spoil(value, at, other));
  const others = fc.constantFrom(
    '',
    '{',
    '[]',
    'null',
    '"x"',
    '{"__proto__": 1}',
    `{"body": "${'x'.repeat(600_000)}"}`,
  );
  return fc.oneof(
    { weight: 5, arbitrary: fits.map((value) => JSON.stringify(value)) },
    { weight: 5, arbitrary: spoilt.map((value) => JSON.stringify(value)) },
    { weight: 1, arbitrary: fc.json() },
    { weight: 3, arbitrary: others },
  );
}

/** Replaces a member of `value`, or adds one. */
function spoil(value: unknown, at: number, other: unknown): unknown {
  if (Array.isArray(value) && value.length > 0) {
    const index = at % value.length;
    return value.with(index, spoil(value[index], Math.floor(at / value.length), other));
  }
  if (typeof value !== 'object' || value === null) return other;
  const names = [...Object.keys(value), 'more'];
  return { ...value, [names[at % names.length] ?? 'more']: other };
}

/**
 * Percent-encodes a text. Lone surrogates, which have no encoding, become invalid UTF-8, and some `%` are not encoded.
 */
function encoded(text: string): string {
  if (text === '%' || text === '%00') return text;
  return text.isWellFormed() ? encodeURIComponent(text) : `${encodeURIComponent(text.toWellFormed())}%ff`;
}

/** Whether a client can send the value; HTTP libraries reject others. */
function isHeaderValue(text: string): boolean {
  return /^[\t\x20-\x7e\x80-\xff]*$/.test(text);
}
