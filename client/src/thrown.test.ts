import assert from 'node:assert/strict';
import { test } from 'node:test';
import { descriptionOf } from './thrown.ts';

test('a failure is described with its cause, also on a platform without AggregateError', (t) => {
  const failures = [new AggregateError([new Error('refused')]), new Error('failed', { cause: null })];
  t.mock.property(globalThis, 'AggregateError', undefined);
  assert.deepEqual(failures.map(descriptionOf), ['AggregateError: refused', 'failed']);
});
