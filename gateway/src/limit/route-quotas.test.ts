import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RouteQuotas } from './route-quotas.ts';

function count(quotas, route, requests) {
  for (let request = 0; request < requests; request++) quotas.count(route);
}

test('routes with about as many requests as the busiest are busy, and one with few is not', () => {
  const quotas = new RouteQuotas();
  count(quotas, 'web', 400);
  count(quotas, 'reports', 100);
  count(quotas, 'mobile', 99);
  assert.deepEqual(
    ['web', 'reports', 'mobile'].filter((route) => quotas.isBusy(route)),
    ['web', 'reports'],
  );
});

test('an earlier flood does not hide the next one', () => {
  const quotas = new RouteQuotas();
  count(quotas, 'web', 100_000);
  count(quotas, 'mobile', 3_000);
  assert.equal(quotas.isBusy('mobile'), true);
  assert.equal(quotas.isBusy('web'), false);
});
