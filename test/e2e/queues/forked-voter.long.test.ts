import assert from 'node:assert/strict';
import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { scopes } from '@grapevine/shared/contracts/scopes.ts';
import { snapshotFolder } from '../../fixtures/snapshot-folder.ts';
import { until } from '../../fixtures/until.ts';
import { untilRootsEqual } from '../node-api.ts';
import { startQueueNodes } from './queue-nodes.ts';

const caller = { identity: { subject: 'worker', scopes } };

test('an owner that adopts the other branch of a forked log delivers the jobs in it', async () => {
  await using resources = new AsyncDisposableStack();
  const environment = { GRAPEVINE_NODE__QUEUES__VOTERS: '["node-1"]' };
  const { dataDir, family, nodes, client } = await startQueueNodes(resources, { environment });
  const [owner, writer, keeper] = nodes;
  const publish = (node, ...bodies) => node.api.publish({ messages: bodies.map((body) => ({ topic: 'jobs', body })) });
  const lease = async (waitMs) => (await client.call(caller, 'lease', { group: 'jobs', count: 10, waitMs })).jobs;
  const bodiesOf = (jobs) => jobs.map(({ message }) => message.body);
  const [folder, backup] = [join(dataDir, 'node-2'), join(dataDir, 'backup')];
  await publish(writer, 'common');
  await untilRootsEqual(nodes.map(({ api }) => api));
  await Promise.all([owner.end('SIGTERM'), writer.end('SIGTERM')]);
  await snapshotFolder(folder, backup);

  /** The writer continues its log from the backup, with only one other node. */
  const writeBranch = async (witness, ...bodies) => {
    const restored = await family.start(2);
    await until('it writes', () => publish(restored, ...bodies));
    await untilRootsEqual([restored.api, witness.api]);
    await restored.end('SIGTERM');
  };
  await writeBranch(keeper, 'adopted', 'adopted too');
  await keeper.end('SIGTERM');
  await rm(folder, { recursive: true });
  await rename(backup, folder);
  await writeBranch(await family.start(1), 'rejected');
  await family.start(3);

  const { jobs } = await until('a job comes', () =>
    client.call(caller, 'lease', { group: 'jobs', count: 1, waitMs: 20_000 }),
  );
  assert.deepEqual(bodiesOf(jobs), ['common']);
  await until('it has adopted the other branch', async () => {
    const { origins } = await client.callAt(caller, 'node-1', 'repair', { adopt: 'node-3', dryRun: false });
    return origins.some(({ state }) => state === 'adopted');
  });
  assert.deepEqual(bodiesOf(await lease(5_000)), ['adopted', 'adopted too']);
});
