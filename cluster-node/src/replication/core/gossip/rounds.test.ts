import assert from 'node:assert/strict';
import { it } from 'node:test';
import { draft } from '../commits/origin.fixture.ts';
import { cluster, type TestNetwork } from '../replica-network.fixture.ts';

/** Long enough for every node to rest. */
const calmMs = 5_000;

async function requestsIn(network: TestNetwork, ms: number): Promise<number> {
  network.delivered.length = 0;
  await network.pass(ms);
  return network.delivered.filter(({ message }) => message.type === 'pull-request').length;
}

it('leaves out three of four rounds while nothing changes, and none after a publish', async () => {
  const { network, replicas } = await cluster(3);
  await network.pass(calmMs);
  // Each round has two requests, and there are three nodes.
  assert.equal(Math.round((await requestsIn(network, 8_000)) / 6), 10);
  await replicas[0].publish(draft());
  assert.ok((await requestsIn(network, 1_500)) >= 6 * 6);
});

it('repairs a lost push in one interval after a rest', async () => {
  const { network, replicas } = await cluster(3);
  const [origin] = replicas;
  network.loses = ({ type }) => type === 'push' || type === 'nudge';
  for (let size = 1; size <= 8; size++) {
    await network.pass(calmMs + 100 * size);
    await origin.publish(draft());
    await network.pass(260);
    for (const { replica } of replicas) assert.equal(replica.flushed.size(origin.signer.origin), size);
  }
});

for (const nodes of [3, 7]) {
  it(`suspects one of ${nodes} nodes within its timeout and two intervals, wherever in a rest it fails`, async () => {
    for (let offsetMs = 0; offsetMs < 800; offsetMs += 100) {
      const { network, replicas } = await cluster(nodes);
      const [failing, ...others] = replicas;
      const suspicions = () => others.map(({ replica }) => replica.membership.counts.suspected);
      await network.pass(calmMs + offsetMs);
      network.stopped.add(failing);
      await network.pass(1_400);
      assert.ok(!suspicions().includes(1), 'a short pause is no failure');
      await network.pass(1_080);
      assert.ok(!suspicions().includes(0), `found ${suspicions()} at ${offsetMs} ms`);
    }
  });
}

it('does not rest while a member is dead, so that a healed partition is found as soon', async () => {
  const { network, replicas } = await cluster(3);
  network.stopped.add(replicas[0]);
  await network.pass(20_000);
  assert.ok((await requestsIn(network, 2_000)) >= 2 * 8);
});
