import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { Breaker } from './breaker.ts';

/** Returns a breaker after calls with these outcomes. It stays open for 500 ms, and as much more after each trial. */
function breakerAfter(t, threshold, ...outcomes) {
  t.mock.timers.enable({ apis: ['setTimeout', 'setInterval'] });
  const breaker = new Breaker({ threshold, resetMs: (failedTrials) => 500 * (failedTrials + 1) });
  for (const outcome of outcomes) breaker.record(outcome);
  return { breaker, advance: (ms) => t.mock.timers.tick(ms) };
}

test('opens when more than its share of the recent calls has failed', (t) => {
  const { breaker } = breakerAfter(t, { windowMs: 1_000, failureRatio: 0.5 }, 'succeeded', 'failed');
  assert.equal(breaker.state, 'closed');
  breaker.record('failed');
  assert.equal(breaker.state, 'open');
});

test('without a ratio it only counts, within the window', async (t) => {
  const { breaker, advance } = breakerAfter(t, { windowMs: 1_000 }, 'failed', 'failed', 'succeeded', 'failed');
  await turn();
  assert.equal(breaker.state, 'closed');
  breaker.open();
  breaker.refuse();
  advance(999);
  assert.deepEqual(breaker.window, { requests: 4, failures: 3, refused: 1 });
  advance(1);
  assert.deepEqual(breaker.window, { requests: 0, failures: 0, refused: 0 });
});

for (const [outcome, state] of [
  ['succeeded', 'closed'],
  ['failed', 'open'],
]) {
  test(`admits one call when half open, and is ${state} if that has ${outcome}`, async (t) => {
    const { breaker, advance } = breakerAfter(t, { windowMs: 60_000, failureRatio: 0 }, 'failed');
    advance(499);
    assert.equal(breaker.admits, false);
    advance(1);
    assert.equal(breaker.admits, true);
    const trial = breaker.run(async () => assert.equal(outcome, 'succeeded'));
    assert.equal(breaker.admits, false);
    await Promise.allSettled([trial]);
    assert.equal(breaker.state, state);
    advance(999);
    assert.equal(breaker.admits, state !== 'open');
    advance(1);
    assert.equal(breaker.admits, true);
  });
}

test('results that arrive while it is open neither close it nor delay the next trial', (t) => {
  const { breaker, advance } = breakerAfter(t, { failuresInARow: 1 }, 'failed');
  advance(100);
  breaker.record('succeeded');
  assert.equal(breaker.state, 'open');
  advance(200);
  breaker.record('failed');
  advance(200);
  assert.equal(breaker.state, 'half-open');
});

test('earlier failures in a row do not count after it has closed', (t) => {
  const { breaker } = breakerAfter(t, { failuresInARow: 2 }, 'failed', 'failed');
  breaker.close();
  breaker.record('failed');
  assert.equal(breaker.state, 'closed');
});

test('failures in a row count for any time, until a success', (t) => {
  const { breaker, advance } = breakerAfter(t, { failuresInARow: 2 }, 'failed', 'succeeded', 'succeeded', 'failed');
  assert.equal(breaker.state, 'closed');
  advance(86_400_000);
  breaker.record('failed');
  assert.equal(breaker.state, 'open');
});

test('a success that ends the row while it is open makes the trial unnecessary', (t) => {
  const { breaker, advance } = breakerAfter(t, { failuresInARow: 1 }, 'failed', 'succeeded');
  assert.equal(breaker.state, 'open');
  advance(500);
  assert.equal(breaker.state, 'closed');
});

test('a closed breaker of failures in a row has no timer, and a disposed one has none either', (t) => {
  const [started, ended] = ['set', 'clear'].map((verb) =>
    ['Interval', 'Timeout'].map((kind) => t.mock.method(globalThis, verb + kind).mock),
  );
  const timers = () => started.flatMap(({ calls }) => calls.map(({ result }) => result));
  new Breaker({ threshold: { failuresInARow: 1 }, resetMs: () => 1 }).record('succeeded');
  assert.deepEqual(timers(), []);
  {
    using breaker = new Breaker({ threshold: { windowMs: 1_000 }, resetMs: () => 60_000 });
    breaker.open();
  }
  assert.equal(timers().length, 2);
  assert.deepEqual(new Set(ended.flatMap(({ calls }) => calls.map((call) => call.arguments[0]))), new Set(timers()));
});
