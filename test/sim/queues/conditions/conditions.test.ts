import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { runConditions } from './run-conditions.ts';

describe('conditional publishes under faults', () => {
  // With the last seed, an owner has to wait for the time of a plan although no call is open.
  for (const seed of [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 92_079]) {
    it(`keep their promises with seed ${seed}`, () => {
      const { checker, error } = runConditions(seed);
      assert.equal(error, undefined);
      assert.ok(checker.counts.stored > 0 && checker.counts.changed > 0, JSON.stringify(checker.counts));
    });
  }
});
