import assert from 'node:assert/strict';
import { existsSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { startCluster, stopCluster } from '../cluster.ts';
import { grapevine } from '../command.ts';
import { nodeApis } from '../node-api.ts';

test('a killed node is compacted, keeps its origin and its messages, and status shows what takes its space', async () => {
  await using resources = new AsyncDisposableStack();
  const { path: dataDir } = resources.use(await temporaryFolder());
  const start = async () => resources.adopt(await startCluster({ dataDir, single: true }), stopCluster);
  const first = await start();
  const [node] = nodeApis(first);
  const [{ origin }] = await node.members();
  const messages = Array.from({ length: 20 }, () => ({ topic: 'kept', body: 'x'.repeat(10_000) }));
  const { results } = await node.publish({ messages });
  await first.stop('SIGKILL');

  const { ending, stdout, stderr } = await grapevine('compact', dataDir);
  assert.equal(ending, 0, stderr);
  assert.match(stdout, /node-1: compacted from [\d.]+ kB to [\d.]+ kB\n$/);
  const staleMessage = join(dataDir, 'node-1/db/compact.mdb');
  writeFileSync(staleMessage, 'the copy of a compaction that was killed');

  const stored = await nodeApis(await start())[0].topic('kept');
  assert.deepEqual(
    stored.map(({ id }) => id),
    results.map(({ id }) => id),
  );
  assert.ok(!existsSync(staleMessage));
  const [status] = JSON.parse((await grapevine('status', '--json', '--data-dir', dataDir)).stdout).nodes;
  assert.equal(status.origin, origin);
  const { messagesBytes, proofsBytes, indexesBytes, otherBytes, reusableBytes, roomBytes } = status.disk;
  assert.ok(messagesBytes > 200_000 && roomBytes > 0, JSON.stringify(status.disk));
  for (const bytes of [proofsBytes, indexesBytes, otherBytes]) assert.ok(bytes > 0 && bytes < messagesBytes);
  const { size } = statSync(join(dataDir, 'node-1/db/data.mdb'));
  assert.ok(messagesBytes + proofsBytes + indexesBytes + otherBytes + reusableBytes <= size);
});
