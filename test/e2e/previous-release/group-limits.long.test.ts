/** Processes of the previous release know neither rate limits nor full queues, and must not be harmed by them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { releasedCheckout } from '../../fixtures/released-checkout.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { root } from '../../runner/test-files.ts';
import { errorOf, request } from '../clients.ts';
import { grapevine } from '../command.ts';
import { MixedCluster } from './mixed-cluster.ts';

const released = releasedCheckout('0.2.0');
const nodes = ['node-1', 'node-2', 'node-3'];

test('limits are refused beside old nodes, old BFFs get 429, and a rollback keeps the limits', async () => {
  await using resources = new AsyncDisposableStack();
  const { path: dataDir } = resources.use(await temporaryFolder());
  const cluster = resources.use(await MixedCluster.create(dataDir));
  await Promise.all(nodes.map((name) => cluster.run(name, name === 'node-3' ? released : root)));
  await Promise.all(['bff-web', 'bff-service'].map((name) => cluster.run(name, root)));
  await cluster.run('bff-mobile', released);
  await cluster.run('gateway', root);
  const { stdout } = await grapevine('token', '--subject', 'ada', '--scope', scopes.join(' '), '--data-dir', dataDir);
  const token = stdout.trim();
  const client = resources.adopt(connect({ url: cluster.gateway, token }), (one) => one.close());
  const queue = client.queue('mails');
  const limits = { rateLimit: { jobs: 5, perMs: 1_000 }, maxDepth: 1 };

  for (const [name, value] of Object.entries(limits))
    await assert.rejects(queue.define({ [name]: value }), { code: 'INVALID_ARGUMENT', message: new RegExp(name) });
  await cluster.run('node-3', root);
  await queue.define(limits);

  await client.publish('mails', 'first', { acks: 3 });
  const publish = () => request(`${cluster.gateway}/mobile/v1/topics/mails/messages`, { token, json: { body: 'x' } });
  const refused = await until('the node knows the limit', async () => {
    const response = await publish();
    return response.status !== 201 && response;
  });
  assert.deepEqual([refused.status, errorOf(refused).code], [429, 'RATE_LIMITED']);

  for (const name of nodes) await cluster.run(name, released);
  // The old owner writes the definition once more.
  await queue.define({ maxAttempts: 7 });
  assert.equal((await queue.inspect()).paused, true);
  assert.equal((await publish()).status, 201);

  for (const name of nodes) await cluster.run(name, root);
  const { topics, rateLimit, maxDepth, paused } = await queue.inspect();
  assert.deepEqual({ topics, rateLimit, maxDepth, paused }, { topics: ['mails'], ...limits, paused: false });
});
