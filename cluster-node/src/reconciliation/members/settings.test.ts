import assert from 'node:assert/strict';
import { test } from 'node:test';
import { otherVotersAmong, sharedRulesAmong } from './settings.ts';

test('rules stay shared until a majority of all members has others', () => {
  for (const [own, others, before, expected] of [
    ['new', ['old', 'old'], 'old', 'old'],
    ['new', ['old', undefined], 'old', 'old'],
    ['new', [undefined, undefined], 'old', 'old'],
    ['old', ['new'], 'old', 'old'],
    ['new', ['new', 'old'], 'old', 'new'],
    ['old', ['new', 'new'], 'old', 'new'],
    ['new', [], 'old', 'new'],
    ['new', [undefined], undefined, undefined],
    ['new', ['old'], undefined, undefined],
  ]) {
    const statuses = others.map((rules, i) => ({ rules: rules && `${rules}/${i}` }));
    assert.equal(sharedRulesAmong(own, statuses, before), expected, JSON.stringify([own, others, before]));
  }
});

test('a list of voters is unsafe if it could decide apart from those of half of the members', () => {
  const apartFrom = (own, ...lists) =>
    otherVotersAmong(
      [...own],
      lists.map((list, i) => ({ name: `n${i}`, voters: list && [...list] })),
    );
  assert.deepEqual(apartFrom('c', 'abc', 'abc'), ['n0', 'n1']);
  assert.deepEqual(apartFrom('a', 'b'), ['n0']);
  assert.deepEqual(apartFrom('abc', 'abc', 'c'), []);
  assert.deepEqual(apartFrom('abcd', 'abc', 'abc'), [], 'one name is added');
  assert.deepEqual(apartFrom('ab', 'a'), []);
  assert.deepEqual(apartFrom('a', undefined, ''), []);
});
