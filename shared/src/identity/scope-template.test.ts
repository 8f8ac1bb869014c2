import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fillScopeTemplate, isScopeTemplate, templateProblem } from './scope-template.ts';

test('a placeholder may stand only in a topic, and only where its value has a clear end', () => {
  for (const text of ['cluster:read', 'messages:read:users/{sub}/*', 'queues:work:{team}.{sub}']) {
    assert.equal(isScopeTemplate(text), true, text);
  }
  for (const [text, problem] of [
    ['messages:read:users/{sub}*', /^a value may stand only/],
    ['messages:read:a b/{sub}', /^a value may stand only/],
    ['messages:{verb}', /^a value may stand only/],
    ['cluster:read:{sub}', /^found cluster:read, expected one of/],
  ]) {
    assert.equal(isScopeTemplate(text), false, text);
    assert.match(templateProblem(text), problem);
  }
});

test('a template gives one scope per usable value', () => {
  for (const [value, topics] of [
    ['ada', ['ada']],
    ['*', [':2A']],
    [7, ['7']],
    [
      ['a', 'b', 'a', ''],
      ['a', 'b'],
    ],
    ...['', 1.5, 2 ** 53, true, null, undefined, {}, [], '\ud800'].map((unusable) => [unusable, []]),
  ]) {
    const expected = topics.map((topic) => `messages:read:users/${topic}/*`);
    assert.deepEqual(
      fillScopeTemplate('messages:read:users/{sub}/*', () => value),
      expected,
    );
  }
});

test('refuses values that give too many scopes, or too long a topic', () => {
  const fill = (value) => fillScopeTemplate('messages:read:{team}', () => value);
  const numbers = (length) => Array.from({ length }, (_, i) => i);
  assert.equal(fill(numbers(572)).length, 572);
  assert.throws(() => fill(numbers(573)), /gives 573 scopes/);
  assert.throws(() => fill('x'.repeat(300)), /gives a topic of more than/);
});
