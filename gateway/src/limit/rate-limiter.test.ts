import assert from 'node:assert/strict';
import { test } from 'node:test';
import { holdQuotaPeriods } from '@grapevine/test/fixtures/library-timers.ts';
import { KeyedRateLimiter } from './rate-limiter.ts';

async function allowed(limiter: KeyedRateLimiter, key: string, count: number): Promise<number> {
  const verdicts = await Promise.all(Array.from({ length: count }, () => limiter.charge(key)));
  return verdicts.filter((verdict) => verdict.allowed).length;
}

test('the burst recovers ten times more slowly than the rate, which keeps the sustained rate within a tenth', (t) => {
  t.mock.timers.enable({ apis: ['Date', 'setTimeout'] });
  return (async () => {
    const limiter = new KeyedRateLimiter('x', { perSecond: 10, burst: 20 }, 100);
    let total = 0;
    for (let second = 0; second < 100; second++) {
      total += await allowed(limiter, 'a', 50);
      t.mock.timers.tick(1_000);
    }
    assert.equal(total, 100 * 10 + 10 * 10);
  })();
});

test('without a burst, only the rate is announced', () => {
  assert.equal(new KeyedRateLimiter('x', { perSecond: 7, burst: 7 }, 1).policy, '"x";q=7;w=1');
  assert.equal(new KeyedRateLimiter('x', { perSecond: 7, burst: 8 }, 1).policy, '"x";q=7;w=1, "x-burst";q=1;w=2');
});

test('at most maxKeys keys are counted; a forgotten one starts with a full rate', async (t) => {
  holdQuotaPeriods(t);
  const limiter = new KeyedRateLimiter('x', { perSecond: 1, burst: 3 }, 3);
  assert.equal(await allowed(limiter, 'a', 5), 3);
  for (let key = 0; key < 1_000; key++) await limiter.charge(`other ${key}`);
  assert.equal(limiter.tracked, 3);
  assert.equal(await allowed(limiter, 'a', 5), 3);
});

test('a rejected key is not forgotten when it retries', async (t) => {
  holdQuotaPeriods(t);
  const limiter = new KeyedRateLimiter('x', { perSecond: 1, burst: 1 }, 2);
  await limiter.charge('a');
  for (let key = 0; key < 10; key++) {
    await limiter.charge(`other ${key}`);
    assert.equal((await limiter.charge('a')).allowed, false);
  }
});

for (const usedBefore of [1, 2]) {
  test(`a refusal ends with its second if the clock is set back after request ${usedBefore}`, async (t) => {
    t.mock.timers.enable({ apis: ['setTimeout'] });
    let wallMs = Date.now();
    t.mock.method(Date, 'now', () => wallMs);
    const limiter = new KeyedRateLimiter('x', { perSecond: 1, burst: 1 }, 1);
    assert.equal(await allowed(limiter, 'a', usedBefore), 1);
    wallMs -= 3_600_000;
    assert.deepEqual(await limiter.charge('a'), { allowed: false, remaining: 0, resetSeconds: 1 });
    wallMs += 1_000;
    t.mock.timers.tick(1_000);
    assert.equal(await allowed(limiter, 'a', 2), 1);
  });
}

test('a refusal for a day is checked again after a minute, because Redis may be back', async (t) => {
  t.mock.timers.enable({ apis: ['Date'] });
  let granted = 0;
  const take = async () => ({ granted, remaining: 0, period: 'day', msBeforeNext: 86_400_000 });
  const limiter = new KeyedRateLimiter('x', { perDay: 10 }, 1, () => ({ take }));
  await limiter.charge('a');
  granted = 1;
  assert.deepEqual(limiter.charge('a'), { allowed: false, remaining: 0, period: 'day', resetSeconds: 86_400 });
  t.mock.timers.tick(60_000);
  assert.equal((await limiter.charge('a')).allowed, true);
});
