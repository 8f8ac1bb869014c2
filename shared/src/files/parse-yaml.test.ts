import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseYaml } from './parse-yaml.ts';

test('reports the place of what would crash or silently change a value', () => {
  const mistakes = [
    ['a: 1\nhosts: [*.example.org]', /^2:9 .* begins with \* in quotes$/],
    ['a: &a [*a]', /^1:8 .* part of the value/],
    ['password: !secret', /^1:11 .* begins with ! in quotes$/],
    ['password: ! secret', /^1:13 .* begins with ! in quotes$/],
    ['password: &secret', /^1:18 .* begins with & in quotes$/],
    ['a: !!binary aGk=', /^1:4 tags are not supported/],
    ['const: #fff', /^1:8 .* begins with # in quotes$/],
    ['enum: [01234]', /^1:8 YAML reads this as the number 1234;/],
    ['maximum: .inf', /^1:10 YAML reads this as the number Infinity;/],
    ['{type:object}', /^1:2 expected `key: value`/],
    ['{title: red, white}', /^1:14 expected `key: value`/],
    ['{"a": 1, // why\n"b": 2}', /^1:10 comments begin with #/],
    ['name: {{ name }}', /^1:8 expected a text as the key/],
    ['name: “ada”', /^1:7 these are typographic quotes/],
    ['a:\n\u00a0\u00a0b: 1', /^2:1 found a no-break space/],
    ['- a\n  - b', /^1:3 an item of a list continues this text/],
    ['a: 1\na: 2', /^2:1 Map keys must be unique/],
    ['a: 1\n---\na: 2', /^2:1 expected one document/],
    ['<<: 1', /^1:1 Merge sources must be maps/],
  ];
  for (const [text, expected] of mistakes) {
    const problems = parseYaml(text).problems.map(({ line, column, message }) => `${line}:${column} ${message}`);
    assert.match(problems.join('\n'), expected, text);
  }
});

test('keeps keys as they were typed, and applies aliases and merge keys', () => {
  const text = '007: &a {x: 0.5, y: "*.org"} #one\n1.10: #two\n  <<: *a\n  x: 0\nnone: # later\n';
  const { value, problems } = parseYaml(text);
  assert.deepEqual(problems, []);
  assert.deepEqual(value, { '007': { x: 0.5, y: '*.org' }, '1.10': { x: 0, y: '*.org' }, none: null });
});

test('a text with a bracket that lacks its quotes is one problem, which suggests them', () => {
  const lines = ['{path: /orders/{id}}', '[/orders/{id}, b]', '{url: http://[::1]:80}', '{subject}/new'];
  for (const line of lines) {
    const { problems } = parseYaml(`a:\n  orders: ${line}\n  b: 1\nc: 2\n`);
    assert.deepEqual(
      problems.map(({ line, message }) => `${line} ${message}`),
      ['2 brackets begin a map or a list here; put a text with { or [ in quotes'],
    );
  }
});

test('a no-break space that causes a syntax error is named with its place', () => {
  const text = 'a:\n  b: 1\n  c: [x, y]\n  d:\n    - e: {f: 1, g: "h"}\n      i: "j"\n    - k\nl: 2\n';
  let syntaxErrors = 0;
  for (const { index } of text.matchAll(/ /g)) {
    const { problems, document, positionOf } = parseYaml(`${text.slice(0, index)}\u00a0${text.slice(index + 1)}`);
    if (document.errors.length === 0) continue;
    syntaxErrors++;
    const { line, column } = positionOf(index);
    assert.match(problems[0].message, new RegExp(`; in line ${line}, column ${column}, found a no-break space`));
  }
  assert.ok(syntaxErrors > 10);
});

test('a no-break space in a text, or far from a syntax error, is no problem', () => {
  assert.deepEqual(parseYaml('a: Erreur:\u00a0x\n').problems, []);
  assert.equal(parseYaml('a: 1\u00a0km\nb: 1\nb: 2\n').problems[0].message, 'Map keys must be unique');
});
