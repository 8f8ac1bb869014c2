/** Nodes of the previous release cannot filter the messages of a group. They must neither deliver nor lose any. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { releasedCheckout } from '../../fixtures/released-checkout.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { root } from '../../runner/test-files.ts';
import { request } from '../clients.ts';
import { grapevine } from '../command.ts';
import { MixedCluster } from './mixed-cluster.ts';

const released = releasedCheckout('0.2.0');
const nodes = ['node-1', 'node-2', 'node-3'];

test('a filter is refused beside old nodes, and its group waits while the cluster is rolled back', async () => {
  await using resources = new AsyncDisposableStack();
  const { path: dataDir } = resources.use(await temporaryFolder());
  const cluster = resources.use(await MixedCluster.create(dataDir));
  await Promise.all(nodes.map((name) => cluster.run(name, name === 'node-3' ? released : root)));
  await Promise.all(['bff-web', 'bff-mobile', 'bff-service'].map((name) => cluster.run(name, root)));
  await cluster.run('gateway', root);
  const { stdout } = await grapevine('token', '--subject', 'ada', '--scope', scopes.join(' '), '--data-dir', dataDir);
  const token = stdout.trim();
  const client = resources.adopt(connect({ url: cluster.gateway, token }), (one) => one.close());
  const queue = client.queue('eu');
  const settings = { topics: ['orders'], filter: { key: 'eu' } };

  await assert.rejects(queue.define(settings), { code: 'INVALID_ARGUMENT', message: /filter/ });
  await cluster.run('node-3', root);
  await queue.define(settings);

  for (const name of nodes) await cluster.run(name, released);
  for (const key of ['us', 'eu']) await client.publish('orders', key, { key, acks: 3 });
  // The old owner writes the definition once more.
  await queue.define({ maxAttempts: 7 });
  assert.equal((await queue.inspect()).paused, true);
  const leased = await request(`${cluster.gateway}/grapevine.v1.Queues/Lease`, { token, json: { group: 'eu' } });
  assert.deepEqual(leased.body, { jobs: [] });

  for (const name of nodes) await cluster.run(name, root);
  const { topics, filter, paused } = await queue.inspect();
  assert.deepEqual(
    { topics, filter, paused },
    { topics: ['orders'], filter: { key: 'eu', headers: {} }, paused: false },
  );
  const jobs: unknown[] = [];
  const done = new AbortController();
  const working = queue.work(({ body }) => jobs.push(body), { signal: done.signal });
  await until('the group has settled its job', async () => (await queue.inspect()).depth === 0);
  done.abort();
  await working;
  assert.deepEqual(jobs, ['eu']);
});
