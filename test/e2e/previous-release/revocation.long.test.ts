/**
 * Processes of the previous release know no revocations. They must neither stop a new gateway nor lose or show the
 * records.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import { releasedCheckout } from '../../fixtures/released-checkout.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { root } from '../../runner/test-files.ts';
import { request } from '../clients.ts';
import { untilRootsEqual } from '../node-api.ts';
import { tokenOf, verdictOn } from '../revocation/credentials.ts';
import { MixedCluster } from './mixed-cluster.ts';

const released = releasedCheckout('0.2.0');
const nodes = ['node-1', 'node-2', 'node-3'];
const bffs = ['bff-web', 'bff-mobile', 'bff-service'];

test('a new gateway starts before old BFFs and nodes, and old nodes keep a ban for new ones', async () => {
  await using resources = new AsyncDisposableStack();
  const { path: dataDir } = resources.use(await temporaryFolder());
  const cluster = resources.use(await MixedCluster.create(dataDir));
  const run = (names: readonly string[], checkout: string) =>
    Promise.all(names.map((name) => cluster.run(name, checkout)));
  for (const layer of [nodes, bffs]) await run(layer, released);
  await cluster.run('gateway', root);
  const mallory = await tokenOf(dataDir, 'mallory');
  const token = await tokenOf(dataDir, 'operator', { scope: 'messages:read cluster:revoke' });
  const operator = resources.adopt(connect({ url: cluster.gateway, token }), (one) => one.close());
  const untilVerdict = (verdict: string) =>
    until(`the token is ${verdict}`, async () => (await verdictOn(cluster.gateway, mallory)) === verdict, 90_000);
  await untilVerdict('accepted');
  await assert.rejects(operator.revoke({ subject: 'mallory' }), { code: 'GRAPHQL_VALIDATION_FAILED' });

  await run(bffs, root);
  await cluster.run('gateway', root);
  await untilVerdict('accepted');
  await assert.rejects(operator.revoke({ subject: 'mallory' }), { code: 'NOT_FOUND' });

  await cluster.run('node-1', root);
  await until('the new node takes the ban', () => operator.revoke({ subject: 'mallory' }), 90_000);
  await untilVerdict('REVOKED');
  await untilRootsEqual(cluster.nodes);

  await cluster.run('node-1', released);
  assert.deepEqual(await operator.topics(), []);
  assert.deepEqual((await request(`${cluster.gateway}/mobile/v1/sync`, { token })).body.items, []);
  assert.equal(await verdictOn(cluster.gateway, mallory), 'REVOKED');

  // This node has received the record while it was old.
  await cluster.run('node-2', root);
  await cluster.run('gateway', root);
  await untilVerdict('REVOKED');
  assert.deepEqual(cluster.errors, []);
});
