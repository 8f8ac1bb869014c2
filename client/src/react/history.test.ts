import assert from 'node:assert/strict';
import { test } from 'node:test';
import { History } from './history.ts';

const stored = (id, ms = id) => ({ id, headers: {}, createdAt: new Date(ms) });
const page = (ids, startCursor) => ({ messages: ids.map((id) => stored(id)), hasPreviousPage: true, startCursor });
const idsOf = ({ versions }) => versions.map(({ id }) => id);

test('a late message gets its place, once, whether its page comes before or after it', () => {
  const history = new History();
  history.prepend(page([5, 7], 'five'));
  for (const id of [6, 3]) history.add(stored(id));
  history.prepend(page([2, 3, 4], 'two'));
  history.add(stored(4));
  assert.deepEqual([idsOf(history), history.older, history.fromMs], [[2, 3, 4, 5, 6, 7], { before: 'two' }, 2]);
});

test('an erased message stays away, even if its erasure has overtaken it', () => {
  const history = new History();
  history.prepend(page([3, 4], 'three'));
  for (const id of [2, 4, 5]) history.erase(id);
  history.add(stored(5));
  history.prepend(page([1, 2], 'one'));
  assert.deepEqual(idsOf(history), [1, 3]);
});

test('live messages push out the oldest, and never only some of one millisecond', () => {
  const history = new History();
  for (let id = 0; id < 5_000; id++) {
    history.add(stored(id, Math.floor(id / 7)));
    assert.ok(history.versions.length <= 1_007);
  }
  assert.deepEqual([idsOf(history)[0], history.older], [642 * 7, { filter: { until: new Date(642) } }]);
});

test('a page that was just loaded is not dropped with the next message', () => {
  const history = new History();
  for (let id = 1; id < 1_000; id++) history.add(stored(id));
  history.prepend(page([0], 'zero'));
  history.add(stored(1_000));
  assert.equal(history.versions.length, 1_001);
});
