import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RouteShares } from './route-shares.ts';

function count(shares, route, requests) {
  for (let request = 0; request < requests; request++) shares.count(route);
}

test('routes with about as many requests as the busiest are busy, and one with few is not', () => {
  const shares = new RouteShares();
  count(shares, 'web', 400);
  count(shares, 'reports', 100);
  count(shares, 'mobile', 99);
  assert.deepEqual(
    ['web', 'reports', 'mobile'].filter((route) => shares.isBusy(route)),
    ['web', 'reports'],
  );
});

test('an earlier flood does not hide the next one', () => {
  const shares = new RouteShares();
  count(shares, 'web', 100_000);
  count(shares, 'mobile', 3_000);
  assert.equal(shares.isBusy('mobile'), true);
  assert.equal(shares.isBusy('web'), false);
});
