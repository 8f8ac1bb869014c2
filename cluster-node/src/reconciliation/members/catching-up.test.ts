import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryKeyValue } from '../../store/memory-key-value.fixture.ts';
import { CatchingUp } from './catching-up.ts';
import { FirstResponses } from './first-responses.ts';

/** Starts the node `a`, which has 10 entries. The result takes the sizes in a status poll, and says who is ahead. */
function startWith(voters) {
  const first = new FirstResponses();
  const having = (size) => new Map([['log', size]]);
  let statuses = [];
  const parts = {
    settings: { voters },
    store: { flushed: new MemoryKeyValue() },
    views: { vector: () => having(10), expand: (vector) => vector },
    replica: { membership: { self: { name: 'a' }, reachable: () => statuses } },
  };
  const catchingUp = new CatchingUp(parts, first);
  return (sizes) => {
    statuses = Object.entries(sizes).map(([name, size]) => ({ name, hasToldTime: true, vector: having(size) }));
    first.note(statuses, Object.keys(sizes), 0, 0);
    catchingUp.review(Object.keys(sizes));
    return catchingUp.ahead;
  };
}

test('a voter that starts is behind only until it has what most voters have', () => {
  const voters = ['a', 'b', 'c'];
  assert.deepEqual(startWith(voters)({ b: 10, c: 99 }), []);
  assert.deepEqual(startWith(voters)({ b: 11, c: 99, d: 0, e: 0 }), ['b', 'c']);
});

test('a sole voter that starts waits for every member that it reaches', () => {
  assert.deepEqual(startWith(['a'])({ b: 10, c: 99 }), ['c']);
});

test('a member that comes later with a backlog makes no voter ineligible', () => {
  for (const voters of [['a'], ['a', 'b', 'c']]) {
    const aheadAfter = startWith(voters);
    aheadAfter({ b: 10 });
    assert.deepEqual(aheadAfter({ b: 10, c: 99 }), []);
  }
});
