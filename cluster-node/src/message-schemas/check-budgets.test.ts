import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { CheckBudgets } from './check-budgets.ts';

const userOf = (subject) => ({ subject, scopes: ['messages:post'] });
const length = 100;
const free = 1_000 + 8 * length;

test('an end user may use the steps of a second at once, pays for more by waiting, and saves nothing', () => {
  const clock = new ManualClock();
  const budgets = new CheckBudgets(clock);
  for (const idleMs of [0, 3_600_000]) {
    clock.advance(idleMs);
    budgets.charge('eve', 2_000_000 + free, length);
    budgets.require(userOf('eve'));
    budgets.charge('eve', 6_000_000 + free, length);
    assert.throws(() => budgets.require(userOf('eve')), { code: 'RATE_LIMITED', retryAfterSeconds: 3 });
    budgets.require(userOf('ada'));
    clock.advance(3_000);
    budgets.require(userOf('eve'));
  }
});
