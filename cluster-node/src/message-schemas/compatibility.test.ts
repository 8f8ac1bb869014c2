import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from '@grapevine/test/fixtures/fast-check.ts';
import { compile, incompatibility } from './compiler.ts';

const order = {
  type: 'object',
  properties: { crates: { type: 'integer', minimum: 1 }, note: { type: 'string', maxLength: 10 } },
  required: ['crates'],
};
const withCrates = (crates) => ({ ...order, properties: { ...order.properties, crates } });
const event = (type, more = {}) => ({
  type: 'object',
  properties: { type: { const: type }, ...more },
  required: ['type'],
});
const tree = (value) => ({
  $defs: { node: { type: 'object', properties: { value, children: { items: { $ref: '#/$defs/node' } } } } },
  $ref: '#/$defs/node',
});

test('recognizes schemas that accept everything that the current one accepts', () => {
  const pairs = [
    ['other texts and definitions', order, { ...order, title: 'Order', $defs: { a: true } }],
    ['a further optional property', order, { ...order, properties: { ...order.properties, by: {} } }],
    [
      'but not its type, if every value was allowed',
      order,
      { ...order, properties: { ...order.properties, by: { type: 'string' } } },
      /^\/by may not match "type":"string"/,
    ],
    [
      'a further optional property, if others were forbidden',
      { ...order, additionalProperties: false },
      { ...order, properties: { ...order.properties, by: { type: 'string' } }, additionalProperties: false },
    ],
    ['fewer required properties', order, { ...order, required: [] }],
    ['a wider range', order, withCrates({ type: 'integer', exclusiveMinimum: 0.5, maximum: 1e9 }), /maximum/],
    ['a wider type', order, withCrates({ type: ['number', 'null'] })],
    ['a reference instead of a copy', order, { ...withCrates({ $ref: '#/$defs/n' }), $defs: { n: { minimum: 1 } } }],
    ['a value for an enum', { enum: ['a', 'b'] }, { enum: ['a', 'b', 'c'] }],
    ['a pattern instead of an enum', { enum: ['a', 'b'] }, { type: 'string', pattern: '^[a-z]$' }],
    ['a further kind of event', { oneOf: [event('a'), event('b')] }, { oneOf: [event('a'), event('c'), event('b')] }],
    ['an alternative', event('a'), { anyOf: [event('b'), event('a')] }],
    ['a wider recursive schema', tree({ type: 'integer' }), tree({ type: 'number' })],
    // biome-ignore lint/suspicious/noThenProperty: the name of a keyword.
    ['a condition that cannot be met', order, { if: { type: 'array' }, then: false }],
  ];
  for (const [what, current, next, problem] of pairs) {
    const found = incompatibility(current, next);
    if (problem === undefined) assert.equal(found, undefined, what);
    else assert.match(`${found?.place} ${found?.reason}`, problem, what);
  }
});

test('names what a schema may reject', () => {
  const pairs = [
    [order, withCrates({ type: 'integer', minimum: 2 }), '/crates may not match "minimum":2'],
    [order, withCrates({ type: 'string' }), '/crates may not match "type":"string"'],
    [order, { ...order, required: ['crates', 'note'] }, ' may lack one of the properties ["crates","note"]'],
    [order, { ...order, additionalProperties: false }, '/* is no longer allowed'],
    [{ enum: ['a', 'b'] }, { enum: ['a'] }, ' can no longer be "b"'],
    [{ oneOf: [event('a'), event('b')] }, { oneOf: [event('a')] }, '/type can no longer be "b"'],
    [tree({ type: 'number' }), tree({ type: 'integer' }), '/value may not match "type":"integer"'],
    [{ items: { type: 'string' } }, { items: { type: 'string', format: 'date' } }, '/* may not match "format":"date"'],
    [true, { not: { required: ['a'] } }, ' may match the schema in not'],
  ];
  for (const [current, next, problem] of pairs) {
    const found = incompatibility(current, next);
    assert.equal(found && `${found.place} ${found.reason}`, problem);
  }
});

test('a schema that evaluates less is not compatible if it rejects what is unevaluated', () => {
  const kinds = [
    [{ unevaluatedProperties: false }, { properties: { a: true } }, { a: 1 }],
    [{ unevaluatedItems: false }, { prefixItems: [true] }, [1]],
  ];
  for (const [next, part, value] of kinds) {
    const evaluating = [{ allOf: [part] }, { anyOf: [part] }, { oneOf: [part] }, { if: part }];
    for (const more of [...evaluating, { $ref: '#/$defs/part', $defs: { part } }]) {
      const current = { ...next, ...more };
      assert.ok(compile(current)(value) === undefined && compile(next)(value) !== undefined);
      assert.notEqual(incompatibility(current, next), undefined, JSON.stringify(current));
      assert.equal(incompatibility(current, { ...current, title: 'Order' }), undefined);
    }
  }
});

/** Small schemas over few names and values, so that most pairs overlap. */
const { schema } = fc.letrec((tie) => {
  const below = tie('schema');
  const name = fc.constantFrom('a', 'b');
  const size = fc.nat(2);
  const named = fc.dictionary(name, below, { maxKeys: 2 });
  const some = fc.array(below, { minLength: 1, maxLength: 2 });
  const keywords = {
    type: fc.subarray(['null', 'boolean', 'object', 'array', 'number', 'integer', 'string'], { minLength: 1 }),
    enum: fc.subarray([null, true, 0, 1, 'a', 'ab', [], [0], {}, { a: 0 }], { minLength: 1, maxLength: 3 }),
    minimum: size,
    maximum: size,
    exclusiveMinimum: size,
    exclusiveMaximum: size,
    multipleOf: fc.constantFrom(1, 2, 0.5),
    minLength: size,
    maxLength: size,
    pattern: fc.constantFrom('^a', 'b'),
    minItems: size,
    maxItems: size,
    uniqueItems: fc.boolean(),
    minProperties: size,
    maxProperties: size,
    required: fc.subarray(['a', 'b']),
    dependentRequired: fc.constantFrom({ a: ['b'] }, { b: ['a'] }),
    properties: named,
    patternProperties: fc.dictionary(fc.constantFrom('a', '^b', '.'), below, { maxKeys: 2 }),
    additionalProperties: below,
    propertyNames: below,
    unevaluatedProperties: below,
    dependentSchemas: named,
    prefixItems: some,
    items: below,
    contains: below,
    minContains: size,
    maxContains: size,
    allOf: some,
    anyOf: some,
    oneOf: some,
    not: below,
    if: below,
    // biome-ignore lint/suspicious/noThenProperty: the name of a keyword.
    then: below,
    else: below,
  };
  const pick = fc
    .uniqueArray(fc.constantFrom(...Object.keys(keywords)), { minLength: 1, maxLength: 3 })
    .chain((chosen) => fc.record(Object.fromEntries(chosen.map((one) => [one, keywords[one]]))));
  return { schema: fc.oneof({ maxDepth: 3, withCrossShrink: true }, fc.constantFrom(true, true, false, {}), pick) };
});
const { value } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 2 },
    fc.constantFrom(null, true, false, 0, 1, 2, 0.5, '', 'a', 'ab', 'b'),
    fc.array(tie('value'), { maxLength: 2 }),
    fc.dictionary(fc.constantFrom('a', 'b', 'ab', 'c'), tie('value'), { maxKeys: 3 }),
  ),
}));
/** A schema, and a schema that differs from it in one keyword. */
const pair = fc
  .tuple(schema, schema)
  .chain(([a, b]) => fc.constantFrom([a, b], [{ allOf: [a, b] }, a], [a, { anyOf: [a, b] }], [{ ...b, ...a }, a]));

test('no value is accepted by the current schema and rejected by a compatible one', async () => {
  let compatible = 0;
  await fc.assert(
    fc.property(pair, fc.array(value, { minLength: 20, maxLength: 20 }), ([current, next], values) => {
      if (incompatibility(current, next) !== undefined) return;
      compatible++;
      const [before, after] = [compile(current), compile(next)];
      for (const one of values) if (before(one) === undefined) assert.equal(after(one), undefined, JSON.stringify(one));
    }),
    { seed: 1, numRuns: 400 },
  );
  assert.ok(compatible > 100, `only ${compatible} pairs were compatible`);
});

test('a comparison ends although each definition applies the next one twice', () => {
  const doubled = (keyword, last) => {
    const twice = (i) => ({ [keyword]: [1, 2].map(() => ({ $ref: `#/$defs/d${i + 1}` })) });
    const $defs = Object.fromEntries(Array.from({ length: 40 }, (_, i) => [`d${i}`, twice(i)]));
    return { $ref: '#/$defs/d0', $defs: { ...$defs, d40: last } };
  };
  const current = doubled('allOf', { type: 'integer' });
  assert.equal(incompatibility(current, { type: 'number' }), undefined);
  assert.equal(
    incompatibility(current, doubled('anyOf', { type: 'string' }))?.reason,
    'has too many alternatives to compare',
  );
});
