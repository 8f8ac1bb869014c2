import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { ejectionBreaker } from './ejection.ts';

function start(options) {
  const clock = new ManualClock();
  const breaker = ejectionBreaker(options, clock);
  const record = (...outcomes) => {
    for (const outcome of outcomes) breaker.record(outcome);
  };
  const isEjectedAfter = (ms) => {
    clock.advance(ms);
    return breaker.state === 'open';
  };
  return { record, isEjectedAfter };
}

test('consecutive failures eject an instance, longer each time, until it succeeds', () => {
  const { record, isEjectedAfter } = start({ failures: 3, baseMs: 100 });
  record('failed', 'failed', 'succeeded', 'failed', 'failed');
  assert.ok(!isEjectedAfter(0), 'a success in between counts');
  record('failed');
  assert.ok(isEjectedAfter(99));
  assert.ok(!isEjectedAfter(1));
  record('failed');
  assert.ok(isEjectedAfter(199), 'after an ejection one failure is enough, for twice as long');
  assert.ok(!isEjectedAfter(1));
  record('succeeded');
  record('failed', 'failed');
  assert.ok(!isEjectedAfter(0));
});

test('failures during an ejection do not extend it, and none lasts longer than five minutes', () => {
  const { record, isEjectedAfter } = start({ failures: 1, baseMs: 200_000 });
  record('failed');
  assert.ok(isEjectedAfter(100_000));
  record('failed');
  assert.ok(!isEjectedAfter(100_000));
  record('failed');
  assert.ok(isEjectedAfter(299_999));
  assert.ok(!isEjectedAfter(1));
});
