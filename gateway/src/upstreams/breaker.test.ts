import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Breaker } from './breaker.ts';

const options = { failureRatio: 0.5, volume: 4, windowMs: 1_000, resetMs: 500 };

/** Returns a breaker after requests with these results at `nowMs`. */
function breakerAfter(results: readonly ('ok' | 'failed')[], nowMs = 0): Breaker {
  const breaker = new Breaker(options);
  for (const result of results) {
    breaker.start(nowMs);
    if (result === 'ok') breaker.succeed(nowMs);
    else breaker.fail(nowMs);
  }
  return breaker;
}

test('opens when the ratio of failures is reached in enough requests', () => {
  assert.equal(breakerAfter(['failed', 'failed', 'failed']).state(0), 'closed');
  assert.equal(breakerAfter(['ok', 'ok', 'ok', 'failed']).state(0), 'closed');
  assert.equal(breakerAfter(['ok', 'ok', 'failed', 'failed']).state(0), 'open');
});

test('failures count only within the window', () => {
  const breaker = breakerAfter(['failed', 'failed', 'failed']);
  assert.deepEqual(breaker.window(900), { requests: 3, failures: 3, refused: 0 });
  breaker.start(1_000);
  breaker.fail(1_000);
  assert.equal(breaker.state(1_000), 'closed');
  assert.deepEqual(breaker.window(1_000), { requests: 1, failures: 1, refused: 0 });
});

test('admits one request when half open, whose result decides', () => {
  for (const [end, state] of [
    ['succeed', 'closed'],
    ['fail', 'open'],
    ['abandon', 'half-open'],
  ] as const) {
    const breaker = breakerAfter(['failed', 'failed', 'failed', 'failed']);
    assert.equal(breaker.admits(499), false);
    assert.equal(breaker.admits(500), true);
    breaker.start(500);
    assert.equal(breaker.admits(500), false);
    breaker[end](600);
    assert.equal(breaker.state(600), state, end);
    assert.equal(breaker.admits(600), state !== 'open');
    assert.equal(breaker.admits(1_100), true);
  }
});

test('results of requests that started before it opened do not keep it closed or block the next trial', () => {
  const breaker = breakerAfter(['failed', 'failed', 'failed', 'failed']);
  breaker.start(0);
  breaker.succeed(100);
  assert.equal(breaker.state(100), 'open');
  breaker.start(200);
  breaker.fail(300);
  assert.equal(breaker.admits(500), true);
});

test('earlier failures do not count after it has closed', () => {
  const breaker = breakerAfter(['failed', 'failed', 'failed', 'failed']);
  breaker.close();
  breaker.start(0);
  breaker.fail(0);
  assert.equal(breaker.state(0), 'closed');
});
