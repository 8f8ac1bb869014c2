import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { runConditions } from './run-conditions.ts';

describe('conditional publishes under faults', () => {
  // With 2,827 and 3,927, a partition begins after the other faults have ended. With 92,079, an owner has to wait for
  // the time of a plan although no call is open.
  for (const seed of [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 2_827, 3_927, 92_079]) {
    it(`keep their promises with seed ${seed}`, () => {
      const { checker, error } = runConditions(seed);
      assert.equal(error, undefined);
      assert.ok(checker.counts.stored > 0 && checker.counts.changed > 0, JSON.stringify(checker.counts));
    });
  }
});
