/**
 * Processes of release 0.3.0 know neither an order across authors nor shared keys. They must refuse, not ignore them.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import { releasedCheckout } from '../../fixtures/released-checkout.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { root } from '../../runner/test-files.ts';
import { request } from '../clients.ts';
import { grapevine } from '../command.ts';
import { MixedCluster } from './mixed-cluster.ts';

const released = releasedCheckout('0.3.0');
const nodes = ['node-1', 'node-2', 'node-3'];

test('old processes neither run two jobs of one key nor store a shared key as a private one', async () => {
  await using resources = new AsyncDisposableStack();
  const { path: dataDir } = resources.use(await temporaryFolder());
  const cluster = resources.use(await MixedCluster.create(dataDir));
  await Promise.all(nodes.map((name) => cluster.run(name, name === 'node-3' ? released : root)));
  await Promise.all(['bff-web', 'bff-service'].map((name) => cluster.run(name, root)));
  await cluster.run('bff-mobile', released);
  await cluster.run('gateway', root);
  const tokenOf = async (subject, scope) =>
    (await grapevine('token', '--subject', subject, '--scope', scope, '--data-dir', dataDir)).stdout.trim();
  const clientWith = (token) => resources.adopt(connect({ url: cluster.gateway, token }), (one) => one.close());
  const token = await tokenOf('worker', 'queues:work:seats messages:read:seats');
  const queue = clientWith(token).queue('seats');
  const scope = 'messages:read messages:post:seats messages:post:boards/* messages:share:boards/*';
  const [ada, bob] = [clientWith(await tokenOf('ada', scope)), clientWith(await tokenOf('bob', scope))];
  const call = async (method, json) =>
    (await request(`${cluster.gateway}/grapevine.v1.Queues/${method}`, { token, json: { group: 'seats', ...json } }))
      .body;

  const settings = { orderAcrossAuthors: true };
  await assert.rejects(queue.define(settings), { code: 'INVALID_ARGUMENT', message: /orderAcrossAuthors/ });
  await assert.rejects(ada.publish('boards/1', 'todo', { key: 'card' }), { code: 'FORBIDDEN' });
  await cluster.run('node-3', root);
  await queue.define(settings);
  for (const user of [ada, bob]) await user.publish('seats', 'book', { key: 'A1', acks: 3 });

  await cluster.run('bff-mobile', root);
  for (const name of nodes) await cluster.run(name, released);
  await assert.rejects(ada.publish('boards/1', 'todo', { key: 'card' }), { code: 'FORBIDDEN' });
  // The old owner writes the definition once more.
  await queue.define({ maxAttempts: 7, paused: false });
  assert.deepEqual((await call('Lease', { count: 2, waitMs: 3_000 })).jobs, []);
  assert.equal((await queue.inspect()).depth, 2);

  for (const name of nodes) await cluster.run(name, root);
  await queue.inspect();
  const { jobs } = await call('Lease', { count: 2, waitMs: 20_000 });
  assert.deepEqual(
    jobs.map(({ message }) => message.key),
    ['A1'],
  );
  const { id } = await ada.publish('boards/1', 'todo', { key: 'card' });
  assert.equal((await ada.message(id)).key, 'card');
});
