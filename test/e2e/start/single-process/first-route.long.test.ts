import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { startCluster, stopCluster } from '../../cluster.ts';

const deadlineMs = 60_000;

test('the first route in the file starts the bridge, or says why it cannot', async () => {
  await using resources = new AsyncDisposableStack();
  const { path } = resources.use(await temporaryFolder());
  const config = join(path, 'grapevine.yaml');
  const copyTo = (topic) =>
    writeFile(config, `bridge: {routes: {copy: {direction: out, topics: [a], start: all, to: {topic: ${topic}}}}}`);
  await writeFile(config, '{}');
  const cluster = resources.adopt(
    await startCluster({ dataDir: join(path, 'data'), single: true, config }),
    stopCluster,
  );
  const client = resources.adopt(connect({ url: cluster.gateway, token: cluster.tokens.operator }), (one) =>
    one.close(),
  );
  await client.publish('a', 'hello');

  const occupant = createServer().listen(cluster.basePort + 5, '127.0.0.1');
  resources.defer(() => void occupant.close());
  await once(occupant, 'listening');
  await copyTo('b');
  assert.match((await cluster.waitFor('process-failed', 'bridge', deadlineMs)).reason, /in use/);

  await once(occupant.close(), 'close');
  await copyTo('c');
  await cluster.waitFor('process-ready', 'bridge', deadlineMs);
  const copy = await until('the copy arrives', async () => (await client.messages('c')).messages[0], deadlineMs);
  assert.equal(copy.body, 'hello');
});
