import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Registry } from '@prometheus-io/client';
import { RouteMetrics } from './route-metrics.ts';

test('a route no longer fails when its failing topic has ended, and has no series after its own end', async () => {
  const registry = new Registry();
  const metrics = new RouteMetrics(registry);
  const values = async () =>
    (await registry.getSingleMetric('grapevine_bridge_route_failing').get()).values.map(({ value }) => value);
  metrics.setFailing('shop', false);
  for (const part of ['shop/eu', 'shop/us']) metrics.setFailing(part, true);
  metrics.forget('shop/eu');
  assert.deepEqual(await values(), [1]);
  metrics.forget('shop/us');
  assert.deepEqual(await values(), [0]);
  for (const name of ['shop', 'shop/asia']) metrics.forget(name);
  assert.deepEqual(await values(), []);
});
