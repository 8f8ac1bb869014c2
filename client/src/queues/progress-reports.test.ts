import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ProgressReports } from './progress-reports.ts';

test('a job that only computes and awaits its progress lets timers run', async (t) => {
  t.mock.timers.enable({ apis: ['Date'] });
  const reports = new ProgressReports({ call: async () => ({}) }, 'jobs', t.signal);
  for (let step = 1; step <= 3; step++) {
    const timer = t.mock.fn();
    setTimeout(timer);
    t.mock.timers.tick(200);
    await reports.add('receipt', String(step));
    assert.equal(timer.mock.callCount(), 1);
  }
});
