import assert from 'node:assert/strict';
import { cp, readdir, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { verifyMessageProof } from '@grapevine/shared/verifier/verify-message.ts';
import { releasedCheckout } from '../../fixtures/released-checkout.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { root } from '../../runner/test-files.ts';
import { untilRootsEqual } from '../node-api.ts';
import { MixedCluster } from './mixed-cluster.ts';

const retention = { GRAPEVINE_NODE__RETENTION: JSON.stringify([{ topics: 'events', maxAgeSeconds: 1 }]) };
const pruning = { ...retention, GRAPEVINE_NODE__PRUNE_AFTER_SECONDS: '1' };
const deadlineMs = 120_000;

test('pruning waits for the last node of 0.3.0, which then refuses the data, and whose backup revives nothing', async () => {
  const released = releasedCheckout('0.3.0');
  await using folder = await temporaryFolder();
  await using cluster = await MixedCluster.create(folder.path);
  const [first, , last] = cluster.nodes;
  const publish = async (topic) => (await first.publish({ messages: [{ topic, body: topic }] })).results[0].id;
  const statusOf = async (node, id) => (await node.raw(`/v1/messages/${id}`)).status;
  const untilPruned = async (id) => {
    await untilRootsEqual(cluster.nodes, deadlineMs);
    for (const node of cluster.nodes)
      await until('it is pruned', async () => (await statusOf(node, id)) === 404, deadlineMs);
  };
  await Promise.all(cluster.nodes.map(({ name }) => cluster.run(name, released, retention)));
  const [regretted, kept, expired] = [await publish('regretted'), await publish('kept'), await publish('events')];
  await untilRootsEqual(cluster.nodes, deadlineMs);

  for (const name of ['node-1', 'node-2']) await cluster.run(name, root, pruning);
  const waitsForLast = async () =>
    (await first.members())[0].pruning.heldUpBy.some(
      ({ node, reason }) => node === last.name && reason === 'earlier-release',
    );
  await until('the old node holds up pruning', waitsForLast, deadlineMs);
  assert.equal(await statusOf(first, expired), 410);

  const [dataDir, backup] = [join(folder.path, last.name), join(folder.path, 'backup')];
  await cluster.stop(last.name);
  await cp(dataDir, backup, { recursive: true });
  await cluster.run(last.name, root, pruning);
  await first.erase([regretted]);
  await publish('events');
  const isAllPruned = async (node) => {
    const { held, prunedFrom } = JSON.parse(
      (await node.raw(`/v1/origins/${(await first.root()).origin}/holdings?from=4`)).text,
    );
    return held.length === 0 && prunedFrom === 2;
  };
  for (const node of cluster.nodes) await until('the erasure is pruned too', () => isAllPruned(node), deadlineMs);
  assert.deepEqual(cluster.errors, []);

  await assert.rejects(cluster.run(last.name, released, retention), /The data has layout 2.*DATA_FORMAT_UNKNOWN/s);
  await assert.rejects(cluster.stop(last.name), /did not stop gracefully/);

  await rm(dataDir, { recursive: true });
  await rename(backup, dataDir);
  await cluster.run(last.name, root, pruning);
  await untilPruned(regretted);
  assert.ok(verifyMessageProof(JSON.parse((await last.raw(`/v1/messages/${kept}/proof`)).text)).entry);
  const [file] = await readdir(join(dataDir, 'set-aside'));
  assert.equal(JSON.parse(await readFile(join(dataDir, 'set-aside', file), 'utf8')).id, regretted);
});
