import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VoterLag } from './voter-lag.ts';

/** A node with 5 entries of a log. Each report is a time and the size of that log at the voter. */
function isBehindAfter(...reports) {
  const lag = new VoterLag(new Map([['a', 5]]));
  for (const [atMs, size] of reports) lag.report('node-2', new Map([['a', size]]), atMs);
  return lag.isBehind('node-2');
}

test('a node is behind a voter once the last report that it covers is more than three seconds old', () => {
  assert.equal(isBehindAfter(), false);
  assert.equal(isBehindAfter([0, 5]), false);
  assert.equal(isBehindAfter([0, 6]), true);
  assert.equal(isBehindAfter([1_000, 5], [4_000, 6]), false);
  assert.equal(isBehindAfter([1_000, 5], [4_001, 6]), true);
});

test('a node is not behind because of entries that the voter has lost', () => {
  assert.equal(isBehindAfter([0, 9], [10_000, 5]), false);
});

test('a node that catches up with an old report is still behind', () => {
  const applied = new Map();
  const lag = new VoterLag(applied);
  lag.report('node-2', new Map([['a', 5]]), 0);
  lag.report('node-2', new Map([['a', 6]]), 10_000);
  applied.set('a', 6);
  assert.equal(lag.isBehind('node-2'), true);
  lag.report('node-2', new Map([['a', 6]]), 11_000);
  assert.equal(lag.isBehind('node-2'), false);
});
