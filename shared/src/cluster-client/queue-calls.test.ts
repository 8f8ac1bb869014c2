import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '@grapevine/test/fixtures/until.ts';
import { ada, clientFor, startScriptedNode } from './cluster-client.fixture.ts';

test('workers that wait for jobs delay neither each other nor a settlement, and share their checks of the node', async (t) => {
  const workers = 200;
  const waiting = [];
  await using node = await startScriptedNode((request, response) => {
    if (request.url.endsWith('/lease')) waiting.push(response);
    else response.end('{"results":["settled"]}');
  });
  const client = clientFor([node.url]);
  t.after(() => client.stop());
  const leases = Promise.allSettled(
    Array.from({ length: workers }, () => client.queues.lease(ada, 'jobs', { waitMs: 30_000 })),
  );
  await until('all workers wait at the node', () => waiting.length === workers);

  const settlements = [{ outcome: 'done', receipt: `${'0'.repeat(32)}.1.1.1.1` }];
  assert.deepEqual(await client.queues.settle(ada, 'jobs', { settlements }), { results: ['settled'] });

  const checks = () => node.asked.filter((path) => path === '/healthz').length;
  await until('the node was checked twice', () => checks() >= 2);
  for (const response of waiting) response.end('{"jobs":[]}');
  assert.deepEqual(await leases, Array(workers).fill({ status: 'fulfilled', value: { jobs: [] } }));
  assert.ok(checks() < workers / 4, `${checks()} checks`);
});
