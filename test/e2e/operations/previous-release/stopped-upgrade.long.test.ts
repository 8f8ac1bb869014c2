/**
 * Processes of releases 0.3.0 to 0.6.0 do not run beside ours, so their whole clusters are stopped for the upgrade.
 * Their data and their client libraries have to work afterwards. The tests of a release share one cluster.
 */
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { root } from '../../../../tools/runner/test-files.ts';
import { releasedCheckout } from '../../../fixtures/released-checkout.ts';
import { request } from '../../clients.ts';
import { untilRootsEqual } from '../../node-api.ts';
import { untilBffsRespond, useLibrary } from './features.ts';
import { pruningEvents, untilNextEventIsPruned } from './pruned-ranges.ts';
import { bffs, checkFeatures, nodes, startReleased, type Upgrade } from './rolling-upgrade.ts';

const layers = [nodes, bffs, ['gateway']];
const settings = { filter: { key: 'one' }, rateLimit: { jobs: 100, perMs: 1_000 }, maxDepth: 50 };

for (const { release, checkout, prunes } of [
  { release: '0.3.0', checkout: releasedCheckout('0.3.0'), prunes: false },
  { release: '0.4.0', checkout: releasedCheckout('0.4.0'), prunes: true },
  { release: '0.5.0', checkout: releasedCheckout('0.5.0'), prunes: true },
  { release: '0.6.0', checkout: releasedCheckout('0.6.0'), prunes: true },
]) {
  describe(`from ${release}`, () => {
    const environment = prunes ? pruningEvents : {};
    const resources = new AsyncDisposableStack();
    after(() => resources.disposeAsync());
    let upgrade: Upgrade;
    /** What the release has stored. */
    let stored: { messages: unknown[]; job: string };

    before(async () => {
      upgrade = await startReleased(resources, checkout, environment);
      const { cluster, target, connectOld } = upgrade;
      await untilBffsRespond(target);
      const old = connectOld();
      await useLibrary(old, 'history');
      const queue = old.queue('reports');
      await queue.define(settings);
      const job = await queue.add('May', { key: 'one', acks: 3 });
      const working = queue.work(({ body }) => `Report for ${body}`);
      await job.result();
      old.close();
      await working;
      if (prunes) await untilNextEventIsPruned(cluster);
      await untilRootsEqual(cluster.nodes);
      stored = { messages: await cluster.nodes[0].topic('history'), job: job.id };

      for (const name of layers.flat().toReversed()) await cluster.stop(name);
      for (const layer of layers) await Promise.all(layer.map((name) => cluster.run(name, root, environment)));
      await untilBffsRespond(target);
    });

    test('every node has the messages', async () => {
      assert.equal(stored.messages.length, 3);
      for (const node of upgrade.cluster.nodes)
        assert.deepEqual(await node.topic('history'), stored.messages, node.name);
    });

    test('a group keeps its settings and its results', async () => {
      const { libraries, target } = upgrade;
      assert.equal(await libraries.new.queue('reports').job(stored.job).result(), 'Report for May');
      const { body } = await request(`${target.gateway}/mobile/v1/queues/reports`, { token: target.token });
      assert.partialDeepStrictEqual(body, settings);
    });

    test('features work', (t) => checkFeatures(t, upgrade, 0));

    test('all roots are equal, and no process logged an error', async () => {
      await untilRootsEqual(upgrade.cluster.nodes);
      assert.deepEqual(upgrade.cluster.errors, []);
    });
  });
}
