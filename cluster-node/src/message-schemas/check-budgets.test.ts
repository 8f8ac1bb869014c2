import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { CheckBudgets } from './check-budgets.ts';

test('a principal may use the steps of a second at once, pays for more by waiting, and saves nothing', () => {
  const clock = new ManualClock();
  const budgets = new CheckBudgets(clock);
  for (const idleMs of [0, 3_600_000]) {
    clock.advance(idleMs);
    budgets.charge('eve', 2_000_000);
    budgets.require('eve');
    budgets.charge('eve', 6_000_000);
    assert.throws(() => budgets.require('eve'), { code: 'RATE_LIMITED', retryAfterSeconds: 3 });
    budgets.require('ada');
    clock.advance(3_000);
    budgets.require('eve');
  }
});
