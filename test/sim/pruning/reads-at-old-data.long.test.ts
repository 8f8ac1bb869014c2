import assert from 'node:assert/strict';
import { test } from 'node:test';
import { awaitReadable } from '@grapevine/cluster-node/api/consistency.ts';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { topicsByRule as topics } from '../retention.ts';
import { Scenario, shows } from '../scripted/scenario.ts';

/** Erases a message while the last node is cut off and forgotten, until the record of that is pruned. */
async function missErasure(scenario) {
  const [first] = scenario.nodes;
  const last = scenario.nodes.at(-1);
  const id = await scenario.publish(last, topics.kept);
  await scenario.run(500);
  const reconnect = scenario.cutOff([last]);
  await scenario.run(10_000);
  await scenario.until(Promise.all(scenario.nodes.slice(0, -1).map(({ node }) => node.forget(last.name))));
  await scenario.erase(first, id);
  const vector = first.node.views.vector();
  await scenario.run();
  return {
    async copyPrunedRange() {
      reconnect();
      assert.ok(await scenario.until(last.node.waitFor(vector, 60_000)));
    },
    readAt(host, waitMs) {
      const ready = awaitReadable(host.node, { consistency: encodeToken(vector), waitMs }, host.process);
      return scenario.until(ready.then(() => (shows(host, id) ? 'shown' : 'erased')).catch(({ code }) => code));
    },
  };
}

test('a read with the token of a missed erasure waits for the comparison, after each absence', async () => {
  const scenario = await Scenario.start();
  const last = scenario.nodes.at(-1);
  for (let absence = 0; absence < 2; absence++) {
    const { copyPrunedRange, readAt } = await missErasure(scenario);
    await copyPrunedRange();
    assert.equal(await readAt(last, 0), 'NOT_YET');
    assert.equal(await readAt(last, 5_000), 'erased');
  }
});

for (const [when, nodes] of [
  ['a member is down', 3],
  ['there are two nodes', 2],
]) {
  test(`a node that cannot finish its comparison serves reads again after 10 s, if ${when}`, async () => {
    const scenario = await Scenario.start({ nodes });
    const last = scenario.nodes.at(-1);
    const { copyPrunedRange, readAt } = await missErasure(scenario);
    if (nodes === 3) scenario.nodes[1].kill();
    await copyPrunedRange();
    assert.equal(await readAt(scenario.nodes[0], 0), 'erased');
    assert.equal(await readAt(last, 9_000), 'NOT_YET');
    assert.equal(await readAt(last, 1_100), 'shown');
    await scenario.run();
    assert.equal(await readAt(last, 0), 'shown');
  });
}
