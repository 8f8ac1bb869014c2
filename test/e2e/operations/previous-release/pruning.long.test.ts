import assert from 'node:assert/strict';
import { cp, readdir, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { verifyMessageProof } from '@grapevine/shared/verifier/verify-message.ts';
import { root } from '../../../../tools/runner/test-files.ts';
import { releasedCheckout } from '../../../fixtures/released-checkout.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { untilRootsEqual } from '../../node-api.ts';
import { MixedCluster } from './mixed-cluster.ts';

const retention = { GRAPEVINE_NODE__RETENTION: JSON.stringify([{ topics: 'events', maxAgeSeconds: 1 }]) };
const pruning = { ...retention, GRAPEVINE_NODE__PRUNE_AFTER_SECONDS: '1' };
const deadlineMs = 120_000;

const publish = async (node, topic) => (await node.publish({ messages: [{ topic, body: topic }] })).results[0].id;
const statusOf = async (node, id) => (await node.raw(`/v1/messages/${id}`)).status;

/** Copies a node's directory, and runs it with this release. Returns a function that starts it from the copy. */
async function backUp(cluster, directory, { name }) {
  const [dataDir, backup] = [join(directory, name), join(directory, 'backup')];
  await cluster.stop(name);
  await cp(dataDir, backup, { recursive: true });
  await cluster.run(name, root, pruning);
  return async () => {
    await rm(dataDir, { recursive: true });
    await rename(backup, dataDir);
    await cluster.run(name, root, pruning);
  };
}

/** Waits until the first node's log ends with one pruned range from `firstSeq` to `lastSeq`, on every node. */
async function untilPrunedFrom({ nodes }, firstSeq, lastSeq) {
  const { origin } = await nodes[0].root();
  const isAllPruned = async (node) => {
    const { held, prunedFrom } = JSON.parse((await node.raw(`/v1/origins/${origin}/holdings?from=${lastSeq}`)).text);
    return held.length === 0 && prunedFrom === firstSeq;
  };
  for (const node of nodes) await until('the erasure is pruned too', () => isAllPruned(node), deadlineMs);
}

async function idSetAsideIn(dataDir) {
  const [file] = await readdir(join(dataDir, 'set-aside'));
  return JSON.parse(await readFile(join(dataDir, 'set-aside', file), 'utf8')).id;
}

test('pruning waits for the last node of 0.3.0, which then refuses the data, and whose backup revives nothing', async () => {
  const released = releasedCheckout('0.3.0');
  await using directory = await temporaryFolder();
  await using cluster = await MixedCluster.create(directory.path);
  const [first, , last] = cluster.nodes;
  const untilPruned = async (id) => {
    await untilRootsEqual(cluster.nodes, deadlineMs);
    for (const node of cluster.nodes)
      await until('it is pruned', async () => (await statusOf(node, id)) === 404, deadlineMs);
  };
  await Promise.all(cluster.nodes.map(({ name }) => cluster.run(name, released, retention)));
  const [regretted, kept, expired] = [
    await publish(first, 'regretted'),
    await publish(first, 'kept'),
    await publish(first, 'events'),
  ];
  await untilRootsEqual(cluster.nodes, deadlineMs);

  for (const name of ['node-1', 'node-2']) await cluster.run(name, root, pruning);
  const waitsForLast = async () =>
    (await first.members())[0].pruning.heldUpBy.some(
      ({ node, reason }) => node === last.name && reason === 'earlier-release',
    );
  await until('the old node holds up pruning', waitsForLast, deadlineMs);
  await until('it has expired, and is not pruned', async () => (await statusOf(first, expired)) === 410, deadlineMs);

  const restore = await backUp(cluster, directory.path, last);
  await first.erase([regretted]);
  await publish(first, 'events');
  await untilPrunedFrom(cluster, 2, 4);
  assert.deepEqual(cluster.errors, []);

  await assert.rejects(cluster.run(last.name, released, retention), /The data has layout 2.*DATA_FORMAT_UNKNOWN/s);
  await assert.rejects(cluster.stop(last.name), /did not stop gracefully/);

  await restore();
  await untilPruned(regretted);
  assert.ok(verifyMessageProof(JSON.parse((await last.raw(`/v1/messages/${kept}/proof`)).text)).entry);
  assert.equal(await idSetAsideIn(join(directory.path, last.name)), regretted);
});

test('a restored node gives up an erased message by the votes of nodes of 0.7.0', async () => {
  await using directory = await temporaryFolder();
  await using cluster = await MixedCluster.create(directory.path);
  const [first, second, last] = cluster.nodes;
  for (const { name } of [first, second]) await cluster.run(name, releasedCheckout('0.7.0'), pruning);
  await cluster.run(last.name, root, pruning);
  const [regretted, kept] = [await publish(first, 'regretted'), await publish(first, 'kept')];
  await untilRootsEqual(cluster.nodes, deadlineMs);
  const restore = await backUp(cluster, directory.path, last);
  await first.erase([regretted]);
  await publish(first, 'events');
  await untilPrunedFrom(cluster, 2, 3);

  await cluster.stop(last.name);
  await restore();
  await until('it is given up', async () => [404, 410].includes(await statusOf(last, regretted)), deadlineMs);
  assert.equal(await statusOf(last, kept), 200);
  assert.equal(await idSetAsideIn(join(directory.path, last.name)), regretted);
});
