import assert from 'node:assert/strict';
import { test } from 'node:test';
import { covers, subjectsFor } from './subjects.ts';

test('a pattern has a subject only if a wildcard can stand for it, and subjects do not overlap', () => {
  assert.deepEqual(subjectsFor('{topic}', ['orders/*', 'orders/eu', 'orders/eu/*', 'orders']), ['orders.>', 'orders']);
  assert.deepEqual(subjectsFor('{topic}', ['orders-*', '*', 'a//*', 'orders-eu']), ['orders-eu']);
  assert.deepEqual(subjectsFor('all.{topic}', ['*']), ['all.>']);
  assert.deepEqual(subjectsFor('{topic}.copy', ['orders/*', 'orders/eu']), ['orders.eu.copy']);
});

test('wildcards cover whole parts', () => {
  const covered = (filter: string) => ['a', 'a.b', 'a.b.c', 'a.>'].filter((subject) => covers(filter, subject));
  assert.deepEqual(['a', 'a.*', 'a.>', 'a*'].map(covered), [['a'], ['a.b'], ['a.b', 'a.b.c', 'a.>'], []]);
});
