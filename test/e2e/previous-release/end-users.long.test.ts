/**
 * Processes of the previous release do not know `messages:post`. They must refuse its publishes, and serve everything
 * else.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import { releasedCheckout } from '../../fixtures/released-checkout.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { root } from '../../runner/test-files.ts';
import { grapevine } from '../command.ts';
import { MixedCluster } from './mixed-cluster.ts';

const released = releasedCheckout('0.2.0');
const nodes = ['node-1', 'node-2', 'node-3'];
const bffs = ['bff-web', 'bff-mobile'];

test('old BFFs, nodes and gateways refuse the writes of an end user, who can still read', async () => {
  await using resources = new AsyncDisposableStack();
  const { path: dataDir } = resources.use(await temporaryFolder());
  const cluster = resources.use(await MixedCluster.create(dataDir));
  const run = (names, checkout) => Promise.all(names.map((name) => cluster.run(name, checkout)));
  const clientWith = async (scope) => {
    const { stdout } = await grapevine('token', '--subject', 'ada', '--scope', scope, '--data-dir', dataDir);
    return resources.adopt(connect({ url: cluster.gateway, token: stdout.trim() }), (one) => one.close());
  };
  for (const names of [nodes, bffs, ['gateway']]) await run(names, root);
  const ada = await clientWith('messages:read messages:post');
  const trusted = await clientWith('messages:read messages:post messages:write messages:erase');
  const { id } = await ada.publish('room', 'Hello', { key: 'k', acks: 3 });

  for (const old of [bffs, ['gateway'], nodes]) {
    await run(old, released);
    await assert.rejects(ada.publish('room', 'replaced', { key: 'k' }), { code: 'FORBIDDEN' }, String(old));
    await assert.rejects(ada.erase(id), { code: 'FORBIDDEN' }, String(old));
    await trusted.erase((await trusted.publish('other', 'by a token with all scopes')).id);
    assert.equal((await ada.state('room')).messages.get('~ada~k').body, 'Hello');
    if (old !== nodes) await run(old, root);
  }
});
