/**
 * A rolling upgrade from release 0.7.0 under conditional publishes and jobs, while its nodes expire and prune messages,
 * so that new nodes open logs with pruned ranges and exchange them with old ones. Each step continues with the cluster
 * of the step before.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setInterval as ticks } from 'node:timers/promises';
import { verifyMessageProof } from '@grapevine/shared/verifier/verify-message.ts';
import { root } from '../../../../tools/runner/test-files.ts';
import { releasedCheckout } from '../../../fixtures/released-checkout.ts';
import { grapevine } from '../../command.ts';
import { type Application, startApplication } from './application.ts';
import { untilBffsRespond } from './features.ts';
import { type OwnedWork, startOwnedWork } from './owned-work.ts';
import { pruningEvents, untilNextEventIsPruned } from './pruned-ranges.ts';
import { bffs, checkFeatures, nodes, startReleased, type Upgrade } from './rolling-upgrade.ts';

const steps = [
  ['one new node beside two old ones', ['node-1']],
  ['old BFFs on new nodes', ['node-2', 'node-3']],
  ['an old gateway before new BFFs', bffs],
  ['only new processes', ['gateway']],
] as const;

const released = releasedCheckout('0.7.0');
const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let upgrade: Upgrade;
let application: Application;
let ownedWork: OwnedWork;
let load: ReturnType<typeof startLoad>;

before(async () => {
  upgrade = await startReleased(resources, released, pruningEvents);
  await untilBffsRespond(upgrade.target);
  ownedWork = resources.use(await startOwnedWork(upgrade.cluster, Object.values(upgrade.libraries)));
  application = startApplication(upgrade.connectOld());
  load = startLoad(upgrade.connectOld());
  resources.defer(load.stop);
});

test('the old nodes have pruned ranges', () => untilNextEventIsPruned(upgrade.cluster));

test('the old cluster serves conditional publishes and jobs of both libraries', () => ownedWork.untilNextRound());

test('two nodes, the BFFs and the gateway are upgraded, and go back', async () => {
  for (const checkout of [root, released]) {
    for (const process of ['node-1', 'node-2', ...bffs, 'gateway']) {
      await upgrade.cluster.run(process, checkout, pruningEvents);
    }
    await untilBffsRespond(upgrade.target);
    await ownedWork.untilNextRound();
    await untilNextEventIsPruned(upgrade.cluster);
  }
});

for (const [index, [name, processes]] of steps.entries()) {
  test(name, async (t) => {
    for (const process of processes) await upgrade.cluster.run(process, root, pruningEvents);
    await checkFeatures(t, upgrade, index);
    await ownedWork.untilNextRound();
  });
}

test('the new nodes go on pruning', () => untilNextEventIsPruned(upgrade.cluster));

test('no count, claim, job or kept message is lost, no erased one returns, and no process logged an error', async () => {
  const { cluster } = upgrade;
  const { kept, erased, errors } = load;
  await load.stop();
  assert.deepEqual(errors, []);
  await Promise.all([application.assertComplete(cluster), ownedWork.assertComplete()]);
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
