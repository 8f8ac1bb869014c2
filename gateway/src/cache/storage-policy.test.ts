import assert from 'node:assert/strict';
import { test } from 'node:test';
import { storagePolicyOf } from './storage-policy.ts';

test('an age that is too large for a number counts as the longest time', () => {
  const headers = { 'cache-control': 'max-age=60', age: '9'.repeat(400) };
  assert.equal(storagePolicyOf(false, 200, headers, { receivedMs: 0, delayMs: 0 }).initialAgeSeconds, 2 ** 31);
});
