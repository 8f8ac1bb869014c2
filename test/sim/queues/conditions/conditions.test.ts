import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { runConditions } from './run-conditions.ts';

describe('conditional publishes under faults', () => {
  for (let seed = 1; seed <= 10; seed++) {
    it(`keep their promises with seed ${seed}`, () => {
      const { checker, error } = runConditions(seed);
      assert.equal(error, undefined);
      assert.ok(checker.counts.stored > 0 && checker.counts.changed > 0, JSON.stringify(checker.counts));
    });
  }
});
