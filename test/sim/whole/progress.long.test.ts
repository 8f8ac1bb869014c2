/** Slots follow progress, and one node does not stop the others. Random seeds do not count how often slots move. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { slotOf } from '@grapevine/cluster-node/queues/core/ownership/slots.ts';
import { timeBreakersBy } from '../../fixtures/library-timers.ts';
import { becomes } from './faults/waiting.ts';
import { diskBytes } from './machine/disk.ts';
import { narrowLinkOf } from './machine/narrow-link.ts';
import { SimProcess } from './machine/sim-process.ts';
import { statusOf } from './model/status.ts';
import { service, World } from './world.ts';

/** These fall to node-3, node-2 and node-1. */
const topics = ['progress/0', 'progress/1', 'progress/2'];

/** Adds a test in which each of the topics gets a conditional publish every two seconds. */
function withCallers(name, setting, play) {
  test(name, async (t) => {
    const world = new World(1, { nodes: 3, latencyMs: 0.2, ...setting });
    const { time, nodes, edge } = world;
    timeBreakersBy(new SimProcess({ name: 'breakers', clockAheadMs: 0 }, time), t);
    const decidedMs = new Map();
    let longestPauseMs = 0;
    const keepPublishing = async (topic) => {
      for (; ; await time.sleep(2_000)) {
        const key = `${topic} ${time.nowMs}`;
        const request = { message: { topic, key, body: 'x'.repeat(2_000), idempotencyKey: key }, newest: null };
        const publish = () => edge.publishIf(service, request).then(() => decidedMs.set(topic, time.nowMs));
        void world.call(key, publish);
        longestPauseMs = Math.max(longestPauseMs, time.nowMs - decidedMs.getOrInsert(topic, time.nowMs));
      }
    };
    const epochOf = (topic) => nodes[0].running.queues.driver.queues.known.board.highest(slotOf(topic)).epoch;
    const run = async () => {
      for (const node of nodes) node.start();
      assert.ok(await becomes(world, () => nodes.every(({ isReady }) => isReady)));
      await time.sleep(2_000);
      for (const topic of topics) void keepPublishing(topic);
      await time.sleep(3_000);
      await play(world, { moves: () => topics.map((topic) => epochOf(topic) - 1), pauseMs: () => longestPauseMs });
    };
    await time.until(run());
    assert.deepEqual(world.story.broken, []);
  });
}

withCallers('a voter with a slow disk hands over once, and takes its slots back once', {}, async (world, seen) => {
  world.nodes[2].disk.flushMs = 4_000;
  await world.time.sleep(60_000);
  assert.deepEqual(seen.moves(), [1, 0, 0]);
  assert.match((await statusOf(world)).problems.join(), /node-3 is not eligible to decide.* much longer/);
  world.nodes[2].disk.flushMs = 1;
  await world.time.sleep(30_000);
  assert.deepEqual(seen.moves(), [2, 0, 0]);
  assert.ok(seen.pauseMs() < 15_000, `${seen.pauseMs()}`);
});

for (const flushMs of [300, 700, 2_000]) {
  withCallers(`no slot moves while all disks take ${flushMs} ms, nor afterwards`, {}, async ({ nodes, time }, seen) => {
    for (const { disk } of nodes) disk.flushMs = flushMs;
    await time.sleep(60_000);
    for (const { disk } of nodes) disk.flushMs = 1;
    await time.sleep(10_000);
    assert.deepEqual(seen.moves(), [0, 0, 0]);
  });
}

/** Each begins while node-2, which takes the first topic from node-3, can still call node-3. */
const changesBehindFirewall = {
  async 'is eligible again'({ nodes, time }, block) {
    nodes[2].disk.flushMs = 4_000;
    await time.sleep(10_000);
    block();
    nodes[2].disk.flushMs = 1;
  },
  async 'has restarted'({ nodes }, block) {
    block();
    await nodes[2].stop();
    nodes[2].start();
  },
  async 'cannot write'({ nodes }, block) {
    block();
    nodes[2].disk.otherBytes = diskBytes;
  },
};

for (const [change, cause] of Object.entries(changesBehindFirewall)) {
  withCallers(`slots come to rest if one voter cannot call another that ${change}`, {}, async (world, seen) => {
    const firewall = (from, to, protocol) =>
      from === 'node-2' && to === 'node-3' && protocol === 'tcp' ? Number.POSITIVE_INFINITY : 0;
    await cause(world, () => world.links.disturbances.add(firewall));
    await world.time.sleep(25_000);
    const moves = seen.moves();
    await world.time.sleep(10_000);
    assert.deepEqual(seen.moves(), moves);
    assert.ok(seen.pauseMs() < 15_000, `${seen.pauseMs()}`);
  });
}

for (const nodes of [2, 3, 4]) {
  const name = `a forgotten node of ${nodes} returns with a backlog over a narrow link, and the others go on deciding`;
  withCallers(name, { nodes, forgetAfterMs: 10_000 }, async (world, seen) => {
    const { links, time, operator } = world;
    const { name } = world.nodes.at(-1);
    const cut = (...ends) => (ends.includes(name) && !ends.includes('operator') ? Number.POSITIVE_INFINITY : 0);
    links.disturbances.add(cut);
    const messages = [{ topic: 'photos', body: 'x'.repeat(20_000) }];
    for (let i = 0; i < 300; i++) await operator.callAt(service, name, 'publish', { messages });
    await time.sleep(35_000);
    links.disturbances.delete(cut);
    links.narrowHosts.add(name);
    links.disturbances.add(narrowLinkOf(name, time, 300));
    await time.sleep(30_000);
    assert.ok(seen.pauseMs() < 15_000, `${seen.pauseMs()}`);
  });
}

withCallers('voters copy from each other while a steady stream brings a backlog', { nodes: 4 }, async (world, seen) => {
  const { links, time, operator } = world;
  const cut = (from, to) => (from === 'node-4' && to !== 'operator' ? Number.POSITIVE_INFINITY : 0);
  links.disturbances.add(cut);
  const messages = [{ topic: 'photos', body: 'x'.repeat(100_000) }];
  for (let i = 0; i < 100; i++) await operator.callAt(service, 'node-4', 'publish', { messages });
  links.disturbances.delete(cut);
  links.narrowHosts.add('node-4');
  links.disturbances.add(narrowLinkOf('node-4', time, 2_400));
  await time.sleep(15_000);
  assert.ok(seen.pauseMs() < 4_000, `${seen.pauseMs()}`);
});

withCallers('a worker leaves an owner whose disk is too slow to store the next claim', {}, async (world) => {
  const { edge, time, nodes } = world;
  const [group] = topics;
  await edge.call(service, 'defineGroup', { group, topics: ['mails'] });
  const leased = edge.call(service, 'lease', { group, count: 1, waitMs: 20_000 });
  await time.sleep(100);
  nodes[2].disk.flushMs = 1_000_000;
  const startedMs = time.nowMs;
  await edge.callAt(service, 'node-1', 'publish', { messages: [{ topic: 'mails', body: 'x' }] });
  assert.equal((await leased).jobs.length, 1);
  assert.ok(time.nowMs - startedMs < 15_000);
});

withCallers('a BFF leaves a former owner that cannot copy what a condition has to see', {}, async (world) => {
  const { time, nodes, operator } = world;
  const [topic] = topics;
  const attempt = (key, consistency?) => {
    const request = { message: { topic, key, body: 'x', idempotencyKey: key }, newest: null, consistency };
    return operator.publishIf(service, request).then(
      () => 'stored',
      ({ code }) => code,
    );
  };
  assert.equal(await attempt('before'), 'stored');
  const { disk } = nodes[2];
  disk.otherBytes += disk.space.freeBytes;
  await time.sleep(15_000);
  const { token } = await world.edge.publish(service, { messages: [{ topic: 'mails', body: 'x' }], acks: 2 });
  // The first attempt goes to the owner that the BFF remembers.
  await attempt('after', token);
  assert.equal(await attempt('after', token), 'stored');
});
