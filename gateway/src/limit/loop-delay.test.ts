import assert from 'node:assert/strict';
import { it } from 'node:test';
import { LoopDelay } from './loop-delay.ts';

it('measures only while it is being read, and does not mistake the time in between for a delay', (t) => {
  t.mock.timers.enable({ apis: ['setInterval'] });
  let nowMs = 0;
  const now = t.mock.method(performance, 'now', () => nowMs);
  const measurementsIn = (ticks: number, eachMs: number): number => {
    now.mock.resetCalls();
    for (let tick = 0; tick < ticks; tick++) {
      nowMs += eachMs;
      t.mock.timers.tick(50);
    }
    return now.mock.callCount();
  };
  const delay = new LoopDelay();
  assert.equal(delay.ms, 0);
  assert.equal(measurementsIn(100, 50), 4);
  assert.equal(delay.ms, 0);
  assert.equal(measurementsIn(10, 170), 10);
  assert.equal(delay.ms, 120);
  delay.stop();
});
