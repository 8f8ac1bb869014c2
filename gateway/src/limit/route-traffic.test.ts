import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RouteTraffic } from './route-traffic.ts';

function count(traffic, route, requests) {
  for (let request = 0; request < requests; request++) traffic.count(route);
}

test('routes with about as many requests as the busiest are busy, and one with few is not', () => {
  const traffic = new RouteTraffic();
  count(traffic, 'web', 400);
  count(traffic, 'reports', 100);
  count(traffic, 'mobile', 99);
  assert.deepEqual(
    ['web', 'reports', 'mobile'].filter((route) => traffic.isBusy(route)),
    ['web', 'reports'],
  );
});

test('an earlier flood does not hide the next one', () => {
  const traffic = new RouteTraffic();
  count(traffic, 'web', 100_000);
  count(traffic, 'mobile', 3_000);
  assert.equal(traffic.isBusy('mobile'), true);
  assert.equal(traffic.isBusy('web'), false);
});
