import assert from 'node:assert/strict';
import { test } from 'node:test';
import { timeBreakersBy } from '../../fixtures/library-timers.ts';
import { becomes } from './faults/waiting.ts';
import { SimProcess } from './machine/sim-process.ts';
import { service, World } from './world.ts';

for (const nodes of [2, 3]) {
  test(`one of ${nodes} nodes does not acknowledge what it has dated right after a pause`, async (t) => {
    const world = new World(1, { nodes, hasRetention: false, prunes: false, hasArchive: false, latencyMs: 30 });
    const { time, links, suspect } = world;
    timeBreakersBy(new SimProcess({ name: 'breakers', clockAheadMs: 0 }, time), t);
    const request = { messages: [{ topic: 'orders', body: 'x' }], acks: 2, timeoutMs: 5_000 };
    const publish = () => world.bffs[1].callAt(service, suspect.name, 'publish', request);
    const dropAtSuspect = (_from, to, protocol) =>
      to === suspect.name && protocol === 'udp' ? Number.POSITIVE_INFINITY : 0;
    const play = async () => {
      for (const host of world.nodes) host.start();
      assert.ok(await becomes(world, () => world.nodes.every(({ isReady }) => isReady)));
      await time.sleep(3_000);
      await publish();
      links.disturbances.add(dropAtSuspect);
      const resume = suspect.process.pause();
      await time.sleep(70_000);
      links.disturbances.delete(dropAtSuspect);
      resume();
      await assert.rejects(publish(), { code: 'WRONG_DATE' });
      await assert.rejects(publish(), { code: 'UNAVAILABLE' });
    };
    await time.until(play());
  });
}

test('a write that was accepted before the clock stepped ahead gets no date in the future', async (t) => {
  const world = new World(1, { nodes: 2, hasRetention: false, prunes: false, hasArchive: false, latencyMs: 3 });
  const { time, suspect } = world;
  timeBreakersBy(new SimProcess({ name: 'breakers', clockAheadMs: 0 }, time), t);
  const play = async () => {
    for (const host of world.nodes) host.start();
    await time.sleep(5_000);
    const { node } = suspect.running;
    const beforeMs = suspect.process.wallMs();
    suspect.clockAheadMs = 1_800_000;
    const draft = { topic: 'orders', author: 'app', contentType: 'text/plain', headers: {}, body: Buffer.from('x') };
    await node.append([draft]);
    assert.ok(node.replica.lastTimestampMs < beforeMs + 2_000);
  };
  await time.until(play());
});
