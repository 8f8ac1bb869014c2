import assert from 'node:assert/strict';
import { test } from 'node:test';
import { timeBreakersBy } from '@grapevine/test/fixtures/breaker-timers.ts';
import { ManualClock } from '../../../ports/clock.ts';
import { NodeHealth } from './node-health.ts';

const host = { away: false, doubtful: false };

test('a failing node gets no calls for a time that doubles up to a limit', (t) => {
  const clock = new ManualClock();
  timeBreakersBy(clock, t);
  const health = new NodeHealth(clock, host);
  const waits: number[] = [];
  for (let failure = 0; failure < 9; failure++) {
    health.failed();
    let waited = 0;
    while (!health.usable) {
      clock.advance(100);
      waited += 100;
    }
    waits.push(waited);
  }
  assert.deepEqual(waits, [100, 200, 400, 800, 1_600, 3_200, 5_000, 5_000, 5_000]);
});

test('calls that fail at the same time count as one failure', (t) => {
  const clock = new ManualClock();
  timeBreakersBy(clock, t);
  const health = new NodeHealth(clock, host);
  for (let call = 0; call < 64; call++) health.failed();
  clock.advance(100);
  assert.equal(health.usable, true);
});

test('after this time, a node gets one call at a time until one succeeds', (t) => {
  const clock = new ManualClock();
  timeBreakersBy(clock, t);
  const health = new NodeHealth(clock, host);
  health.failed();
  clock.advance(100);
  assert.equal(health.usable, true);
  health.begin('readPage');
  assert.equal(health.usable, false, 'a second call while the first is under way');
  health.succeeded('readPage', 5);
  assert.equal(health.usable, true);
  health.end('readPage');
});

test('one success resets the failures', (t) => {
  const clock = new ManualClock();
  timeBreakersBy(clock, t);
  const health = new NodeHealth(clock, host);
  for (let i = 0; i < 5; i++) health.failed();
  health.succeeded('readPage');
  assert.equal(health.usable, true);
  health.failed();
  clock.advance(100);
  assert.equal(health.usable, true, 'the next failure counts as the first');
});

test('load grows with open calls and latency, and old latency fades', () => {
  const clock = new ManualClock();
  const [idle, busy, slow] = [new NodeHealth(clock, host), new NodeHealth(clock, host), new NodeHealth(clock, host)];
  busy.begin('readPage');
  slow.succeeded('readPage', 9_999);
  assert.equal(slow.load, idle.load, 'the first call pays for the connection');
  clock.advance(50);
  slow.succeeded('readPage', 200);
  assert.ok(idle.load < busy.load);
  assert.ok(busy.load < slow.load);
  clock.advance(60_000);
  assert.ok(slow.load < busy.load, 'a node that was slow once gets another chance');
});
