/** An auditor that comes later than `node.pruneAfterSeconds`. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import { runCommand } from '../../../../cli/src/commands/command.fixture.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { startCluster, stopCluster } from '../../cluster.ts';
import { nodeApis, untilRootsEqual } from '../../node-api.ts';

test('is told pruned, continues on request, and can still prove what is retained', async () => {
  await using resources = new AsyncDisposableStack();
  const { path: dataDir } = resources.use(await temporaryFolder());
  const environment = {
    GRAPEVINE_NODE__RETENTION: '[{topics: brief, maxAgeSeconds: 1}]',
    GRAPEVINE_NODE__PRUNE_AFTER_SECONDS: '1',
  };
  const cluster = resources.adopt(await startCluster({ dataDir, single: true, nodes: 2, environment }), stopCluster);
  const [url, token, state] = [cluster.gateway, cluster.tokens.operator, join(dataDir, 'state.json')];
  const { audit } = resources.adopt(connect({ url, token }), (one) => one.close());
  const run = (...args) => runCommand([...args, '--url', url, '--token', token, '--state', state]);
  const nodes = nodeApis(cluster);
  const publish = async (topic, length) => {
    const { results } = await nodes[0].publish({ messages: Array.from({ length }, () => ({ topic, body: 'text' })) });
    await untilRootsEqual(nodes);
    return results[0].id;
  };
  const kept = await publish('kept', 1);
  for (let i = 0; i < 3; i++) await publish('brief', 100);
  await until('an audit passes', async () => (await run('audit')).code === 0);
  const { origin } = await nodes[0].root();
  const remembered = async () =>
    JSON.parse(await readFile(state, 'utf8')).logs.find((log) => log.head.origin === origin);
  const before = await remembered();
  for (let i = 0; i < 8; i++) await publish('brief', 100);
  await publish('kept', 1);
  for (const { name } of nodes) {
    const attempt = () => audit.proof(name, origin, before.head.size, before.head.size + 801).catch((error) => error);
    await until(`${name} has pruned`, async () => (await attempt()).code === 'PRUNED', 120_000);
  }

  const late = await run('audit');
  assert.deepEqual([late.code, await remembered()], [4, before], late.stdout);
  assert.equal((await run('audit', '--accept', origin)).code, 0);
  assert.equal((await run('audit')).code, 0);
  assert.equal((await run('verify', kept)).code, 0);
});
