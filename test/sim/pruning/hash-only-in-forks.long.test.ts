import assert from 'node:assert/strict';
import { test } from 'node:test';
import { topicsByRule as topics } from '../retention.ts';
import { Scenario, shows } from '../scripted/scenario.ts';

/**
 * Leaves the first node on a branch with an expired entry in the place of a message. The second has erased that message
 * by a wrong rule. The third has the only copy, but is not authoritative, because it runs from a backup.
 */
async function forkAtHashOnlyEntry(onStart) {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  await scenario.publish(a, topics.kept);
  await scenario.run();
  const restoreSnapshot = a.snapshot();
  const id = await scenario.publish(a, 'precious');
  await scenario.publish(a, topics.kept);
  await scenario.run(500);
  const restoreBackup = c.copyFolder();
  await scenario.publishExpiring(b, 1);
  await scenario.erase(b, await scenario.publish(b, topics.kept));
  await scenario.run();

  for (const host of [a, c]) host.kill();
  b.rules = { retention: [{ topics: 'precious', maxAgeSeconds: 1 }], pruneAfterSeconds: 3_600 };
  await scenario.restart(b);
  for (const host of [a, c]) await scenario.forget(host);
  await scenario.run(90_000);
  assert.equal(shows(b, id), false);
  b.kill();
  b.rules = {};

  await scenario.restart(a, restoreSnapshot);
  await scenario.run(10_000);
  await scenario.publishExpiring(a, 1);
  await scenario.publish(a, topics.kept);
  await scenario.run();
  onStart(a);
  await scenario.restart(b);
  await scenario.run();
  await scenario.restart(c, restoreBackup);
  await scenario.run(60_000);
  return { scenario, id };
}

function voteAsIfNoFork({ node: { comparison } }) {
  const holdings = comparison.holdings.bind(comparison);
  comparison.holdings = (...request) => ({ ...holdings(...request), fork: undefined });
}

for (const [knows, onStart] of [
  ['knows', () => {}],
  ['does not know', voteAsIfNoFork],
]) {
  test(`a member on another branch, which ${knows} of the fork, does not confirm a hash-only entry`, async () => {
    const { scenario, id } = await forkAtHashOnlyEntry(onStart);
    const [a, b] = scenario.nodes;
    await scenario.until(a.node.repair({ adopt: b.name, dryRun: false }));
    await scenario.run(60_000);
    assert.deepEqual(
      scenario.nodes.map((host) => shows(host, id)),
      [true, true, true],
    );
  });
}

test('hash-only entries on another branch do not let a body leave the archive, until the fork is resolved', async () => {
  const scenario = await Scenario.start({ pruneAfterSeconds: 3_600 });
  const [a, b, c] = scenario.nodes;
  const { origin } = a;
  await scenario.publish(a, topics.kept);
  await scenario.run(500);
  const [restoreA, restoreC] = [a.snapshot(), c.snapshot()];
  await scenario.publishExpiring(a, 1);
  await scenario.run();

  for (const host of [b, c]) host.kill();
  await scenario.restart(a, restoreA);
  await scenario.restart(c, restoreC);
  await scenario.run(10_000);
  await scenario.publishExpiring(a, 1);
  await scenario.run();
  await scenario.restart(b);
  await scenario.run();
  const mayLeaveArchive = () => scenario.until(b.node.eligibility.members.erasedEverywhere(origin, [1]));
  assert.deepEqual(await mayLeaveArchive(), new Set());

  for (const { node } of [a, c]) await scenario.until(node.repair({ adopt: b.name, dryRun: false }));
  await scenario.run();
  assert.deepEqual(await mayLeaveArchive(), new Set([1]));
});

test('a lag behind a busy log is not taken for a fork, so one member is enough to verify hash-only entries', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  await scenario.publish(a, topics.kept);
  await scenario.run(3_000);
  b.kill();
  await scenario.publishExpiring(a, 3);
  await scenario.publish(a, topics.kept);
  await scenario.run(10_000);
  c.kill();
  await scenario.restart(b);
  b.disk.flushMs = 150;
  const doubts = [];
  for (let i = 0; i < 200; i++) {
    await scenario.publish(a, topics.kept);
    await scenario.run(20);
    doubts.push(b.node.comparison.hasUnverifiedEntries);
  }
  assert.ok(doubts.includes(true));
  assert.equal(doubts.at(-1), false);
});

test('one member verifies the hash-only entries before a pruned range in which the log of a node ends', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  await scenario.publish(a, topics.kept);
  await scenario.run(3_000);
  b.kill();
  await scenario.publishExpiring(a, 3);
  for (let i = 0; i < 2; i++) await scenario.publish(a, topics.kept);
  const last = await scenario.publish(a, topics.kept);
  await scenario.run(10_000);
  await scenario.restart(b);
  for (let ms = 0; ms < 5_000 && !shows(b, last); ms++) await scenario.run(1);
  assert.ok(shows(b, last));
  assert.ok(b.node.comparison.hasUnverifiedEntries);
  const restore = b.copyFolder();
  await scenario.erase(a, last);
  await scenario.publishExpiring(a, 2);
  await scenario.publish(a, topics.kept);
  await scenario.run(40_000);
  c.kill();
  await scenario.restart(b, restore);
  await scenario.run(20_000);
  assert.equal(b.node.replica.overtaken.size, 1);
  assert.equal(b.node.comparison.hasUnverifiedEntries, false);
});
