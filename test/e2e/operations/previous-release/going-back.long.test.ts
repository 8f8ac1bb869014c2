/**
 * An upgrade that is abandoned before its last node, and completed later. Meanwhile, nodes of 0.7.0 hold records that
 * they skip, and receive late copies of messages that nodes of 1.0.0 have erased or settled (decision 96). Each step
 * continues with the cluster of the step before.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { root } from '../../../../tools/runner/test-files.ts';
import { releasedCheckout } from '../../../fixtures/released-checkout.ts';
import { until } from '../../../fixtures/until.ts';
import { grapevine } from '../../command.ts';
import { untilRootsEqual } from '../../node-api.ts';
import { untilBffsRespond } from './features.ts';
import { nodes, startReleased, type Upgrade } from './rolling-upgrade.ts';

const deadlineMs = 90_000;
const [last, ...upgraded] = nodes;

const released = releasedCheckout('0.7.0');
const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let upgrade: Upgrade;
/** The bodies of the messages that must stay, and of the jobs that must run. */
const [kept, jobs] = [new Set(), new Set()];
/** The bodies that workers have got, with repetitions. */
const runs = [];

before(async () => {
  upgrade = await startReleased(resources, released);
  await untilBffsRespond(upgrade.target);
  await upgrade.libraries.old.queue('jobs').define({});
  await untilRootsEqual(upgrade.cluster.nodes, deadlineMs);
});

test('the last node of 0.7.0 stores messages that no other node gets, and fails', async () => {
  const { cluster } = upgrade;
  await Promise.all(upgraded.map((name) => cluster.stop(name)));
  await publishRound(cluster.nodes[0], 'retried', 1);
  await cluster.kill(last);
});

test('the other nodes are upgraded, take the retries, erase one, and settle a job', async () => {
  const { cluster } = upgrade;
  await Promise.all(upgraded.map((name) => cluster.run(name, root)));
  await useCluster('retried');
  assert.deepEqual(await textsAt(cluster.nodes[1]), kept);
});

test('they go back, get the late copies, and serve publishes, erasures and jobs', async () => {
  const { cluster } = upgrade;
  for (const name of upgraded) await cluster.run(name, released);
  await cluster.run(last, released);
  await untilRootsEqual(cluster.nodes, deadlineMs);
  await useCluster('after going back');
  await untilRootsEqual(cluster.nodes, deadlineMs);
  // Release 0.7.0 erases only the copy whose id it was given.
  for (const node of cluster.nodes)
    assert.deepEqual(await textsAt(node), kept.union(new Set(['erased: retried'])), node.name);
});

test('after the whole upgrade, no message or job is lost, and no erased text is left', async () => {
  const { cluster } = upgrade;
  const runsBefore = runs.length;
  for (const name of nodes) await cluster.run(name, root);
  for (const node of cluster.nodes) assert.deepEqual(await textsAt(node), kept, node.name);
  await useCluster('after the upgrade');
  await untilRootsEqual(cluster.nodes, deadlineMs);
  for (const node of cluster.nodes) assert.deepEqual(await textsAt(node), kept, node.name);
  assert.deepEqual(new Set(runs), jobs);
  assert.deepEqual(runs.slice(runsBefore), ['job: after the upgrade']);
  assert.deepEqual(cluster.errors, []);
});

test('the data of every node is sound', async () => {
  await Promise.all(nodes.map((name) => upgrade.cluster.stop(name)));
  for (const name of nodes) {
    const { ending, stdout } = await grapevine('fsck', join(upgrade.dataDir, name));
    assert.equal(ending, 0, stdout);
  }
});

/** Publishes a message to keep, a job, and a message to erase, whose id it returns. Rounds of one name are retries. */
async function publishRound(node, name, acks) {
  const draft = (topic, body) => ({ topic, body, idempotencyKey: body });
  const messages = [draft('chat', `kept: ${name}`), draft('jobs', `job: ${name}`), draft('chat', `erased: ${name}`)];
  const { results } = await until('the node accepts messages', () => node.publish({ messages, acks }), deadlineMs);
  kept.add(messages[0].body);
  jobs.add(messages[1].body);
  return results[2].id;
}

/** Publishes a round at an upgraded node, erases its message there, and works until all jobs are settled. */
async function useCluster(name) {
  const node = upgrade.cluster.nodes[1];
  await node.erase([await publishRound(node, name, 2)]);
  const queue = upgrade.libraries.old.queue('jobs');
  const stop = new AbortController();
  const working = queue.work(({ body }) => void runs.push(body), { signal: stop.signal });
  const isSettled = async () => runs.includes(`job: ${name}`) && (await queue.inspect()).depth === 0;
  await until('all jobs are settled', isSettled, deadlineMs).finally(() => stop.abort());
  await working;
}

async function textsAt(node) {
  const bodies = (await node.topic('chat')).map(({ body }) => body);
  assert.equal(new Set(bodies).size, bodies.length, `${node.name} shows each message once`);
  return new Set(bodies);
}
