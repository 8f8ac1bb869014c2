import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock, systemClock } from './clock.ts';

test('a manual clock runs each timer at its time, also one that another timer has set', () => {
  const clock = new ManualClock(1_000);
  const calls: string[] = [];
  const note = (name: string) => () => calls.push(`${name} ${clock.monotonicMs()} ${clock.wallMs()}`);
  clock.setTimer(note('last'), 31);
  clock.setTimer(note('first'), 10);
  clock.setTimer(() => clock.setTimer(note('nested'), 5), 20);
  clock.jumpWall(1_000);
  clock.advance(30);
  assert.deepEqual(calls, ['first 10 2010', 'nested 25 2025']);
  clock.advance(1);
  clock.advance(100);
  assert.deepEqual(calls.slice(2), ['last 31 2031']);
  assert.equal(clock.monotonicMs(), 131);
});

for (const [name, clock] of Object.entries({ manual: new ManualClock(), system: systemClock })) {
  test(`the ${name} clock does not run a timer that was closed`, async () => {
    const { promise, resolve } = Promise.withResolvers();
    clock.setTimer(() => resolve('closed'), 1).close();
    clock.setTimer(() => resolve('open'), 2);
    if (clock instanceof ManualClock) clock.advance(2);
    assert.equal(await promise, 'open');
  });
}

test('the system clock does not run a timer of 30 days at once', async () => {
  const { promise, resolve } = Promise.withResolvers();
  const long = systemClock.setTimer(() => resolve('long'), 30 * 86_400_000);
  systemClock.setTimer(() => resolve('short'), 2);
  const first = await promise;
  long.close();
  assert.equal(first, 'short');
});
