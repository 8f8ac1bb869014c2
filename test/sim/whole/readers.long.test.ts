/** One node that runs, but exchanges no messages with the others, must not keep new messages from readers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { timeBreakersBy } from '../../fixtures/library-timers.ts';
import { becomes } from './faults/waiting.ts';
import { SimProcess } from './machine/sim-process.ts';
import { service, World } from './world.ts';

const dropping = (isDropped) => (world, node) =>
  world.links.disturbances.add((from, to, protocol, bytes) => {
    const datagram = { isSent: from === node.name, isReceived: to === node.name, isLarge: bytes > 900 };
    return protocol === 'udp' && isDropped(datagram) ? Number.POSITIVE_INFINITY : 0;
  });

const diskFaults = {
  'has a full disk': (_world, { disk }) => {
    disk.otherBytes += disk.space.freeBytes;
  },
  'has a disk that hangs': (_world, { disk }) => {
    disk.flushMs = 1_000_000;
  },
};
const linkFaults = {
  'exchanges no datagrams': dropping(({ isSent, isReceived }) => isSent || isReceived),
  'receives no large datagrams': dropping(({ isReceived, isLarge }) => isReceived && isLarge),
  'sends no large datagrams': dropping(({ isSent, isLarge }) => isSent && isLarge),
};

async function play(world, befall) {
  const { time, nodes, edge } = world;
  const message = (topic) => ({ topic, body: 'x'.repeat(2_000), idempotencyKey: `${topic} ${time.nowMs}` });
  const publish = async () => (await edge.publish(service, { messages: [message('room')] })).results[0];
  for (const node of nodes) node.start();
  assert.ok(await becomes(world, () => nodes.every(({ isReady }) => isReady)));
  await time.sleep(2_000);
  const { origin } = await publish();
  const preferred = nodes.find(({ origins }) => origins.has(origin));
  const other = nodes.find((node) => node !== preferred);
  const heard = [];
  const stream = edge.stream(service, { topics: ['room'], since: await edge.currentToken() });
  void Array.fromAsync(stream, (event) => heard.push(event.message.id));
  await time.sleep(1_000);

  befall(world, preferred);
  const publishAtOther = () => edge.callAt(service, other.name, 'publish', { messages: [message('room')] });
  for (let seconds = 0; seconds < 15; seconds++) {
    void world.call('publish', seconds % 2 === 0 ? publish : publishAtOther);
    await time.sleep(1_000);
  }
  for (let round = 0; round < 6; round++) {
    const { id } = round % 2 === 0 ? await publish() : (await publishAtOther()).results[0];
    await time.sleep(2_000);
    assert.ok(heard.includes(id), 'the subscriber has the new message');
    const { items } = await edge.messages(service, 'room', { limit: 100 });
    assert.ok(items.map((item) => item.id).includes(id), 'a page has the new message');
  }
  assert.equal(new Set(heard).size, heard.length);
}

// Of two nodes, neither can tell whose link is at fault.
for (const [nodes, faults] of [
  [2, diskFaults],
  [3, { ...diskFaults, ...linkFaults }],
]) {
  for (const [what, befall] of Object.entries(faults)) {
    test(`readers get new messages while the preferred node of ${nodes} ${what}`, async (t) => {
      const world = new World(1, { nodes, latencyMs: 0.2 });
      timeBreakersBy(new SimProcess({ name: 'breakers', clockAheadMs: 0 }, world.time), t);
      await world.time.until(play(world, befall));
      assert.deepEqual(world.story.broken, []);
    });
  }
}
