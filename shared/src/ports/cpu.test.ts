import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from './clock.ts';
import { BusyMeter } from './cpu.ts';

test('a process is busy for a while after a period with nearly no idle time', () => {
  const clock = new ManualClock();
  let activeMs = 5_000;
  const meter = new BusyMeter(clock, () => activeMs);
  const isBusyAfter = (ms, share) => {
    clock.advance(ms);
    activeMs += ms * share;
    return meter.isBusy;
  };
  assert.equal(isBusyAfter(1_000, 0.8), false);
  assert.equal(isBusyAfter(100, 1), false, 'a garbage collection');
  assert.equal(isBusyAfter(200, 0.95), true);
  assert.equal(isBusyAfter(1_900, 0), true);
  assert.equal(isBusyAfter(100, 0), false);
});
