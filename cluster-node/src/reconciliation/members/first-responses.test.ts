import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FirstResponses } from './first-responses.ts';

const having = (size) => new Map([['log', size]]);
const response = (size) => [{ name: 'b', hasToldTime: true, vector: having(size) }];

test('a node is behind until it has what a member first reported, however much that writes meanwhile', () => {
  const first = new FirstResponses();
  const aheadAt = (size) => {
    first.noteCopied(() => having(size));
    return first.ahead;
  };
  for (const size of [10, 20]) first.note(response(size), ['b'], 0, 0);
  assert.deepEqual([aheadAt(9), aheadAt(10)], [['b'], []]);
  first.note(response(30), ['b'], 0, 0);
  assert.deepEqual(aheadAt(10), []);
});

test('a node does not wait for entries that the member has lost', () => {
  const first = new FirstResponses();
  for (const size of [10, 5]) first.note(response(size), ['b'], 0, 0);
  first.noteCopied(() => having(5));
  assert.deepEqual(first.ahead, []);
});

test('a member that gossips is awaited for two seconds', () => {
  const first = new FirstResponses();
  const isAwaitedAt = (nowMs, reachable) => {
    first.note([{ name: 'b', hasToldTime: false }], reachable, nowMs, nowMs);
    return first.isAwaited('b');
  };
  const awaited = [isAwaitedAt(0, []), ...[5_000, 6_900, 7_000].map((nowMs) => isAwaitedAt(nowMs, ['b']))];
  assert.deepEqual(awaited, [true, true, true, false]);
});
