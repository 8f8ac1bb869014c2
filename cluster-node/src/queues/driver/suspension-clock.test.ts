import assert from 'node:assert/strict';
import test from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { countSuspensions } from './suspension-clock.ts';

test('a clock for leases counts a suspension at once, and rarely reads the uptime', () => {
  const system = new ManualClock();
  let suspendedMs = 500;
  let reads = 0;
  const clock = countSuspensions(system, () => {
    reads++;
    return Math.floor((system.monotonicMs() + suspendedMs) / 10) * 10;
  });
  const startMs = clock.monotonicMs();
  for (let ms = 0; ms < 1_000; ms++) {
    const beforeMs = clock.monotonicMs();
    system.advance(1);
    assert.ok(clock.monotonicMs() > beforeMs);
  }
  assert.ok(Math.abs(clock.monotonicMs() - startMs - 1_000) <= 10);
  assert.ok(reads < 30, `${reads} reads in a second`);
  const pausedMs = clock.monotonicMs();
  suspendedMs += 3_000;
  system.jumpWall(3_000);
  assert.ok(Math.abs(clock.monotonicMs() - pausedMs - 3_000) <= 10);
  suspendedMs += 3_000;
  system.advance(50);
  assert.ok(Math.abs(clock.monotonicMs() - pausedMs - 6_050) <= 10, 'even if the wall clock was set back meanwhile');
});
