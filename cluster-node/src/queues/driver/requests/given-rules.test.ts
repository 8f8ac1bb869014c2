import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addedSettingsIn, givenRules } from './given-rules.ts';

test('a rule that a request turns off is undefined, and one that it leaves out is absent', () => {
  const settings = { maxAttempts: 3, maxInFlight: undefined, rateLimit: null, maxDepth: null, keepResults: false };
  const rules = { maxAttempts: 3, rateLimit: undefined, maxDepth: undefined, keepsResults: undefined };
  assert.deepEqual(givenRules(settings), rules);
});

test('voters have to know an added setting only if a request turns it on', () => {
  assert.deepEqual(addedSettingsIn({ orderAcrossAuthors: true }), ['orderAcrossAuthors']);
  assert.deepEqual(addedSettingsIn({ orderAcrossAuthors: false, maxDepth: 1, keepResults: true }), []);
  assert.deepEqual(addedSettingsIn({}), []);
});
