import assert from 'node:assert/strict';
import { test } from 'node:test';
import { backoffMs, jitteredBackoffMs } from './backoff.ts';

const backoff = { firstMs: 100, maxMs: 500 };

test('the delay doubles up to its limit, however many retries there are', () => {
  assert.deepEqual(
    [0, 1, 2, 3, 5_000].map((retry) => backoffMs(backoff, retry)),
    [100, 200, 400, 500, 500],
  );
  assert.equal(backoffMs({ firstMs: 0, maxMs: 500 }, 5_000), 0);
});

test('jitter takes up to half of the delay away', () => {
  assert.equal(jitteredBackoffMs(backoff, 2, { float: () => 0 }), 200);
  assert.equal(jitteredBackoffMs(backoff, 2, { float: () => 0.5 }), 300);
});
