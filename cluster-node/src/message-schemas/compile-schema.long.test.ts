import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import { compile, warningsOf } from './compiler.ts';

/** Returns the pointer and reason for each value; undefined for values that match. */
function checked(schema, ...values) {
  const validate = compile(schema);
  return values.map((value) => {
    const mismatch = validate(value);
    return mismatch && `${mismatch.pointer} ${mismatch.reason}`;
  });
}

test('a shortened reason or warning has no half of a surrogate pair', () => {
  for (const name of ['', 'x'].map((start) => start + '🍇'.repeat(200))) {
    const texts = [...checked({ additionalProperties: false }, { [name]: 1 }), ...warningsOf({ format: name })];
    assert.equal(texts.length, 2);
    for (const text of texts) assert.ok(text.includes('…') && text.isWellFormed(), text);
  }
});

test('names the place and the reason of the first mismatch', () => {
  const order = {
    type: 'object',
    properties: {
      crates: { type: 'integer' },
      'a/b': { items: { enum: ['red', { white: 1 }] } },
      note: { maxLength: 2, minLength: 1, pattern: '^\\S+$' },
    },
    required: ['crates'],
    additionalProperties: false,
  };
  const values = [
    { crates: 4, 'a/b': ['red', { white: 1 }], note: 'ok' },
    { crates: '4' },
    {},
    { crates: 1, more: 1 },
    { crates: 1, 'a/b': ['red', 'blue'] },
    { crates: 1, note: ' ' },
    { crates: 1, note: '🍇🍇' },
    { crates: 1, note: '🍇🍇🍇' },
    { crates: 1, note: '' },
  ];
  assert.deepEqual(checked(order, ...values), [
    undefined,
    '/crates must be integer',
    ' must have the property "crates"',
    ' must not have the property "more"',
    '/a~1b/1 must be "red" or {"white":1}',
    '/note must match pattern "^\\S+$"',
    undefined,
    '/note must have at most 2 characters',
    '/note must have at least 1 characters',
  ]);
});

test('reads the notation of earlier drafts', () => {
  const draft7 = {
    $schema: 'http://json-schema.org/draft-07/schema#',
    $id: 'https://example.com/pair.json',
    definitions: { name: { type: 'string' } },
    items: [{ $ref: 'https://example.com/pair.json#/definitions/name' }, { const: 1 }],
    additionalItems: false,
    dependencies: { a: ['b'], c: { required: ['d'] } },
  };
  assert.deepEqual(checked(draft7, ['x', 1], [1], ['x', 2], ['x', 1, 1], { a: 1 }, { c: 1 }), [
    undefined,
    '/0 must be string',
    '/1 must be 1',
    ' must NOT have more than 2 items',
    ' must have the property "b"',
    ' must have the property "d"',
  ]);
});

test('properties with the names of built-in functions are like any others', () => {
  const names = { required: ['constructor'], properties: { toString: { type: 'string' } }, uniqueItems: true };
  const odd = JSON.parse('{"constructor": 1, "valueOf": 2, "__proto__": 3, "toString": "x"}');
  assert.deepEqual(checked(names, {}, odd, [odd, 1], [odd, odd]), [
    ' must have the property "constructor"',
    undefined,
    undefined,
    ' must not have equal items',
  ]);
  assert.deepEqual(checked({ enum: [{ a: 1 }] }, odd), [' must be {"a":1}']);
});

test('says why no alternative matches', () => {
  const event = (type, more) => ({ properties: { type: { const: type }, ...more }, required: ['type'] });
  const events = { oneOf: [event('a', { size: { type: 'integer' } }), event('b')] };
  const number = { oneOf: [{ type: 'integer' }, { minimum: 1 }] };
  assert.deepEqual(checked(events, { type: 'b' }, { type: 'a', size: 'x' }), [
    undefined,
    ' must match a schema in oneOf: /size must be integer, or /type must be "b"',
  ]);
  assert.deepEqual(checked(number, 0, 1), [undefined, ' must not match several schemas in oneOf']);
});

test('an empty list lacks items that it must contain', () => {
  const pair = { prefixItems: [{ type: 'string' }], contains: { type: 'integer' } };
  const missing = ' must contain at least 1 valid item(s)';
  assert.deepEqual(checked(pair, [], ['x'], ['x', 1]), [missing, missing, undefined]);
});

test('schemas can refer to themselves for parts of a value', () => {
  const tree = { type: 'object', properties: { next: { $ref: '#' } }, additionalProperties: false };
  assert.deepEqual(checked(tree, { next: { next: {} } }, { next: { next: 1 } }), [
    undefined,
    '/next/next must be object',
  ]);
});

test('names the place of a mistake in a schema', () => {
  const twice = { allOf: [{ $ref: '#/$defs/a' }], $defs: { a: { not: { $ref: '#' } } } };
  const mistakes = {
    '/$dynamicRef: this keyword is not supported; use $ref.': { $dynamicRef: '#a' },
    '/$ref: several different schemas are called A.': {
      $ref: 'A',
      $defs: { a: { $id: 'A' }, b: { $id: 'A', type: 'null' } },
    },
    '/properties/a/type: expected one of null, boolean, object, array, number, integer, string, or a list of them; found "text".':
      {
        properties: { a: { type: 'text' } },
      },
    'the schema: this schema refers to itself without end.': twice,
    '/$ref: there is nothing at #/$defs/b.': { $ref: '#/$defs/b' },
    'the schema: expected at most 1000 subschemas.': { allOf: Array.from({ length: 1_000 }, () => true) },
    '/anyOf: expected a list of schemas.': { anyOf: [] },
  };
  for (const [message, schema] of Object.entries(mistakes)) {
    assert.throws(() => compile(schema), { code: 'SCHEMA_INVALID', message });
  }
});

test('other documents are refused and not fetched', () => {
  for (const $ref of ['http://127.0.0.1:9/a.json', 'other.json#/a', '//127.0.0.1:9/a', 'https://example.com/b#']) {
    const schema = { $id: 'https://example.com/a', items: { $ref } };
    assert.throws(() => compile(schema), { code: 'SCHEMA_INVALID', message: /never fetched/ });
  }
});

test('no pattern takes more than linear time', () => {
  const text = `${'a'.repeat(50_000)}!`;
  assert.deepEqual(checked({ pattern: '^(a+)+$' }, text), [' must match pattern "^(a+)+$"']);
  for (const pattern of [
    '(a)\\1',
    '(?<a>.)\\k<a>',
    '(a',
    '(?=a',
    '*a',
    `(${'a'.repeat(300)}){1000}`,
    `(?i)${'[Ā-𞤀]'.repeat(99)}`,
    'a'.repeat(2_001),
  ]) {
    assert.throws(() => compile({ properties: { a: { pattern } } }), { code: 'SCHEMA_INVALID', message: /^\/prop/ });
  }
});

test('checks that take too many steps end', () => {
  // Each definition applies the next definition twice: 2^40 steps for any value.
  const $defs = Object.fromEntries(
    Array.from({ length: 40 }, (_, i) => [`d${i}`, { allOf: [1, 2].map(() => ({ $ref: `#/$defs/d${i + 1}` })) }]),
  );
  const doubled = { $ref: '#/$defs/d0', $defs: { ...$defs, d40: true } };
  const tooMany = ' takes too many steps to check; simplify the schema or send less at once';
  assert.deepEqual(checked(doubled, 1), [tooMany]);
  // A thousand patterns for each of many names.
  const patternProperties = Object.fromEntries(Array.from({ length: 900 }, (_, i) => [`x${i}$`, true]));
  const many = Object.fromEntries(Array.from({ length: 20_000 }, (_, i) => [`name-${i}`, i]));
  assert.deepEqual(checked({ patternProperties }, many), [tooMany]);
});

test('a value with very many levels does not match', () => {
  const deep = JSON.parse('['.repeat(10_000) + ']'.repeat(10_000));
  assert.deepEqual(checked({ items: { $ref: '#' }, uniqueItems: true }, deep), [
    ' must have at most 100 levels of arrays and objects',
  ]);
});

/** Asserts which values a schema accepts and rejects. */
function assertVerdicts(schema, accepted, rejected) {
  const validate = compile(schema);
  const matching = [...accepted, ...rejected].filter((value) => validate(value) === undefined);
  assert.deepEqual(matching, accepted, JSON.stringify(schema));
}

test('multiples are those of decimal numbers', () => {
  assertVerdicts(
    { multipleOf: 0.01 },
    [19.99, 0.07, -4.35, 0, 10, 1e308],
    [1.001, 0.1 + 0.2, 1e-9, Number.POSITIVE_INFINITY],
  );
  assertVerdicts({ multipleOf: 3 }, [9, 3e21], [10, 4.5, 1e21]);
});

test('only schemas that match evaluate properties and items', () => {
  const pickup = {
    if: { properties: { pickup: { const: true } }, required: ['pickup'] },
    else: { properties: { street: true } },
  };
  assertVerdicts(
    { ...pickup, unevaluatedProperties: false },
    [{ pickup: true }, { street: 'x' }],
    [
      { pickup: 5, street: 'x' },
      { pickup: true, street: 'x' },
    ],
  );
  assertVerdicts({ contains: { type: 'string' }, unevaluatedItems: { const: 1 } }, [['a', 1, 'b']], [['a', 5]]);
  const either = [{ properties: { a: { const: 1 } } }, { properties: { b: { const: 1 } } }];
  assertVerdicts({ anyOf: either, unevaluatedProperties: false }, [{ a: 1, b: 1 }], [{ a: 1, b: 2 }]);
  assertVerdicts({ not: { not: either[0] }, unevaluatedProperties: false }, [{}], [{ a: 1 }]);
  // A subschema does not see what its neighbours evaluated.
  assertVerdicts(
    { allOf: [either[0], { unevaluatedProperties: false }], unevaluatedProperties: true },
    [{}],
    [{ a: 1 }],
  );
});

test('a property can be called __proto__', () => {
  const [schema, good, bad] = JSON.parse(
    '[{"properties": {"__proto__": {"const": 1}}}, {"__proto__": 1}, {"__proto__": 2}]',
  );
  assertVerdicts(schema, [good, {}], [bad]);
});

test('formats follow their RFCs', () => {
  const formats = {
    'date-time': [
      ['2024-02-29t23:59:60.5z', '2024-12-31T15:59:60-08:00'],
      ['2023-02-29T00:00:00Z', '2024-01-01 00:00:00Z', '2024-01-01T00:00:00+0100'],
    ],
    date: [['0001-01-31'], ['2024-04-31', '2024-13-01', '2024-1-01', '0001-13-13', '0001-13-12']],
    time: [['00:29:60+00:30'], ['12:00:00', '12:00:60Z', '24:59:60+01:00', '12:00:00+01']],
    duration: [
      ['P1Y2M3DT4H5M6S', 'PT36H', 'P2W'],
      ['P', 'P1YT', 'P1Y2W', 'P1Y2D', 'PT1.5S'],
    ],
    email: [
      ['a.b@localhost', '"a @b"@x.org', 'a@[IPv6:::1]', 'a@[10.0.0.1]'],
      ['.a@x.org', 'a..b@x.org', 'a@x=y.org', '@x.org', 'x.org', '"a"\\b@x.org'],
    ],
    hostname: [
      ['1.example', 'xn--bcher-kva.example'],
      ['', 'a.', '-a', 'a_b', 'a'.repeat(64), 'xn--x'],
    ],
    ipv4: [['10.0.0.1'], ['010.0.0.1', '1.2.3']],
    ipv6: [['::ffff:10.0.0.1'], ['fe80::1%eth0', '1::2::3']],
    uri: [
      ['https://a:b@[::1]:80/%20?q=/#f', 'urn:a:b'],
      ['/a', 'http://a/ü', 'http://a/%2', 'http://a:b/', 'http://a/<', 'a:#b#c', 'http://[x]'],
    ],
    'uri-reference': [
      ['', '../a:b', '//a'],
      ['1a:b', '\\a'],
    ],
    uuid: [['2EB8AA08-aa98-11ea-b4aa-73b441d16380'], ['urn:uuid:2eb8aa08-aa98-11ea-b4aa-73b441d16380']],
    'json-pointer': [
      ['', '/a~1b/'],
      ['a', '/~2'],
    ],
    byte: [
      ['', 'aGk='],
      ['aGk', '!!!\n', 'a==='],
    ],
    int32: [
      [-(2 ** 31), 'x'],
      [2 ** 31, 0.5],
    ],
    int64: [[2 ** 60], [1e19]],
  };
  for (const [format, [accepted, rejected]] of Object.entries(formats)) assertVerdicts({ format }, accepted, rejected);
});

test('unknown keywords and formats check nothing, and each name causes one warning', () => {
  const schema = {
    requird: ['a'],
    'x-own': 1,
    properties: { a: { format: 'cuid', nullable: true }, b: { format: 'cuid' } },
  };
  assertVerdicts(schema, [{}, { a: '?' }], []);
  assert.deepEqual(warningsOf(schema), [
    '/requird: the keyword "requird" is unknown and checks nothing.',
    '/properties/a/format: the format "cuid" is unknown and checks nothing.',
    '/properties/a/nullable: the keyword "nullable" is unknown and checks nothing; write "type": ["string", "null"] instead.',
  ]);
});

test('$ref finds schemas by $id and by anchors', () => {
  assertVerdicts({ $id: 'Part', type: 'array', items: { $ref: 'Part' } }, [[[]]], [[1]]);
  const name = { $id: 'Name', type: 'string' };
  assertVerdicts({ prefixItems: [name, { ...name }, { $ref: 'Name' }] }, [['a', 'b', 'c']], [['a', 'b', 1]]);
  const inner = { $id: 'b/inner', $ref: '#n', $defs: { n: { $anchor: 'n', type: 'null' } } };
  const $defs = { inner, n: { $id: '#n', type: 'number' } };
  const outer = { $id: 'https://example.com/a', $defs, prefixItems: [{ $ref: '#n' }, { $ref: '/b/inner' }] };
  assertVerdicts(outer, [[1, null]], [[null], [1, 1]]);
});

test('accepts the schemas that zod writes, also for messages of the largest size', () => {
  const examples = [
    [z.string().regex(/^[\w .-]{1,255}$/), 'a'.repeat(40), 'a/b'],
    [z.email(), 'ada@example.org', 'a..b@example.org'],
    [z.hostname(), 'www.example.org', 'a b'],
    [z.iso.duration(), 'P1DT2H', 'P1W2D'],
    [z.emoji(), '🍇🇩🇪', 'a'],
    [z.string().startsWith('ord_'), 'ord_1', 'x'],
    [z.tuple([]), [], [1]],
  ];
  for (const [type, good, bad] of examples) {
    const validate = compile(z.toJSONSchema(z.array(type)));
    const largest = Array(Math.floor((256 * 1024) / (JSON.stringify(good).length + 1))).fill(good);
    assert.deepEqual([validate(largest), validate([good, bad])?.pointer], [undefined, '/1'], String(good));
  }
});
