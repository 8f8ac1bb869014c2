import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Quota } from './quota.ts';

/** Takes until the quota refuses. Returns how many the principal has got, and the code of the refusal. */
function takeAll(quota, principal, amount = 1) {
  for (let count = 0; ; count++) {
    try {
      quota.take(principal, amount);
    } catch (error) {
      return [count, error.code];
    }
  }
}

test('each principal gets nine tenths of what the others leave, until nothing is left', () => {
  const quota = new Quota('places', Infinity, 1_000);
  assert.deepEqual(takeAll(quota, 'eve'), [900, 'RATE_LIMITED']);
  assert.deepEqual(takeAll(quota, 'mallory', 10), [9, 'RATE_LIMITED']);
  assert.deepEqual(takeAll(quota, 'ada'), [9, 'RATE_LIMITED']);
  assert.deepEqual(takeAll(quota, 'bob'), [1, 'OVERLOADED']);
});

test('what a greedy principal returns goes to the others', () => {
  const quota = new Quota('places', Infinity, 1_000);
  const release = quota.take('eve', 100);
  takeAll(quota, 'eve');
  takeAll(quota, 'ada');
  release();
  assert.deepEqual(takeAll(quota, 'eve'), [19, 'RATE_LIMITED']);
  assert.equal(quota.size, 909);
});
