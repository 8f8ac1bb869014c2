/**
 * A rolling upgrade from release 0.4.0 while its nodes expire and prune messages, so that new nodes open logs with gaps
 * and exchange them with old ones. Each step continues with the cluster of the step before.
 */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setInterval as ticks } from 'node:timers/promises';
import { preferredOwner, slotOf } from '@grapevine/cluster-node/queues/core/ownership/slots.ts';
import { verifyMessageProof } from '@grapevine/shared/verifier/verify-message.ts';
import { releasedCheckout } from '../../fixtures/released-checkout.ts';
import { until } from '../../fixtures/until.ts';
import { root } from '../../runner/test-files.ts';
import { errorOf, request } from '../clients.ts';
import { grapevine } from '../command.ts';
import { type Application, startApplication } from './application.ts';
import { bffs, checkFeatures, nodes, startReleased, type Upgrade } from './rolling-upgrade.ts';

const settings = {
  GRAPEVINE_NODE__RETENTION: JSON.stringify([{ topics: 'events', maxAgeSeconds: 1 }]),
  GRAPEVINE_NODE__PRUNE_AFTER_SECONDS: '2',
};
const deadlineMs = 120_000;
/** Neighbouring entries whose period for pruning counts together. */
const blockEntries = 256;
const large = 'x'.repeat(70_000);
const steps = [
  ['one new node beside two old ones', ['node-1']],
  ['old BFFs on new nodes', ['node-2', 'node-3']],
  ['an old gateway before new BFFs', bffs],
  ['only new processes', ['gateway']],
] as const;

const released = releasedCheckout('0.4.0');
const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let upgrade: Upgrade;
let application: Application;
/** A conditional publish that old nodes have confirmed. */
let seat: { topic: string; id: string };
let load: ReturnType<typeof startLoad>;

before(async () => {
  upgrade = await startReleased(resources, released, settings);
  application = startApplication(upgrade.connectOld());
  load = startLoad(upgrade.connectOld());
  resources.defer(load.stop);
});

test('the old nodes have gaps', () => untilNextEventIsPruned());

test('old servers refuse a conditional publish, and store nothing', async () => {
  const { cluster, target, libraries } = upgrade;
  await assert.rejects(libraries.new.publishIf('seats', 'ada', { key: 'a1', newest: null }), {
    code: 'METHOD_NOT_ALLOWED',
    message: /conditional publishes/,
  });
  await cluster.run('bff-mobile', root, settings);
  const url = (topic) => `${target.gateway}/mobile/v1/topics/${topic}/state`;
  const json = { key: 'a1', body: 'ada', newest: null, idempotencyKey: randomUUID() };
  const isRefused = async (topic) => {
    const error = errorOf(await request(url(topic), { token: target.token, json }));
    return error.code === 'UNAVAILABLE' && /release 0\.5\.0 on the node that owns/.test(error.message);
  };
  await until('a new BFF names the cause', () => isRefused('seats'));

  // Old nodes count as voters for a new owner, but cannot be owners themselves.
  await cluster.run('node-1', root, settings);
  const topics = Array.from({ length: 30 }, (_, i) => `seats-${i}`);
  const [ofNew, ofOld] = ['node-1', 'node-2'].map((name) =>
    topics.find((one) => preferredOwner(slotOf(one), nodes) === name),
  );
  const { id } = await libraries.new.publishIf(ofNew, 'ada', { key: 'a1', newest: null });
  await until('it names the cause for an old owner', () => isRefused(ofOld));
  assert.deepEqual((await libraries.old.messages(ofOld)).messages, []);
  assert.deepEqual((await libraries.old.messages('seats')).messages, []);
  seat = { topic: ofNew, id };
  await cluster.run('bff-mobile', released, settings);
});

for (const [index, [name, processes]] of steps.entries()) {
  test(name, async (t) => {
    for (const process of processes) await upgrade.cluster.run(process, root, settings);
    await checkFeatures(t, upgrade, index);
  });
}

test('conditional publishes continue from before the upgrade', async () => {
  const library = upgrade.libraries.new;
  await assert.rejects(library.publishIf(seat.topic, 'bob', { key: 'a1', newest: null }), { code: 'KEY_CHANGED' });
  await library.publishIf(seat.topic, 'bob', { key: 'a1', newest: seat.id });
  await library.publishIf('seats', 'ada', { key: 'a1', newest: null });
});

test('the new nodes go on pruning', () => untilNextEventIsPruned());

test('every node has all kept messages with their proofs and no erased one, and no process logged an error', async () => {
  const { cluster } = upgrade;
  const { kept, erased, errors } = load;
  await load.stop();
  assert.deepEqual(errors, []);
  await application.assertComplete(cluster);
  for (const node of cluster.nodes) {
    const stored = await node.topic('orders');
    assert.deepEqual(new Map(stored.map(({ id, body }) => [id, body])), kept, node.name);
    assert.deepEqual((await node.messages(erased)).filter(Boolean), [], node.name);
    for (const { id } of [stored[0], stored.at(-1)])
      assert.ok(verifyMessageProof(JSON.parse((await node.raw(`/v1/messages/${id}/proof`)).text)).entry);
  }
  assert.deepEqual(cluster.errors, []);
});

test('the data of every node is sound', async () => {
  await Promise.all(nodes.map((name) => upgrade.cluster.stop(name)));
  for (const name of nodes) {
    const { ending, stdout } = await grapevine('fsck', join(upgrade.dataDir, name));
    assert.equal(ending, 0, stdout);
  }
});

/**
 * Publishes an event at each node, between the kept messages of its log, and waits until no node knows their ids.
 * The event is too large to share its segment with a kept message, which would keep it from being pruned. Further
 * events fill its block, because each erasure of the load would restart the period of that block.
 */
async function untilNextEventIsPruned() {
  const { cluster } = upgrade;
  const messages = Array.from({ length: blockEntries }, (_, i) => ({
    topic: 'events',
    body: i === 0 ? large : 'passing',
  }));
  const published = await until('all nodes have events', async () => {
    const responses = await Promise.all(cluster.nodes.map((node) => node.publish({ messages, acks: 3 })));
    return responses.every(({ acknowledged }) => acknowledged) && responses;
  });
  for (const { results } of published) {
    for (const node of cluster.nodes) {
      const isPruned = async () => (await node.raw(`/v1/messages/${results[0].id}`)).status === 404;
      await until(`${node.name} has pruned an event`, isPruned, deadlineMs);
    }
  }
}

/** Twice a second, publishes 20 events that expire, an order that stays, and one that it erases. */
function startLoad(library) {
  const [kept, erased, errors] = [new Map(), [], []];
  let isOver = false;
  const run = async () => {
    for await (const _ of ticks(500)) {
      if (isOver) return;
      await Promise.all(Array.from({ length: 20 }, (_, i) => library.publish('events', i)));
      const body = `order ${kept.size}`;
      kept.set((await library.publish('orders', body, { acks: 2 })).id, body);
      const { id } = await library.publish('orders', 'regretted', { acks: 2 });
      await library.erase(id);
      erased.push(id);
    }
  };
  const running = run().catch((error) => errors.push(error));
  const stop = async () => {
    isOver = true;
    await running;
  };
  return { kept, erased, errors, stop };
}
