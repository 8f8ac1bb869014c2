import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeSegment } from '@grapevine/cluster-node/log/segment.ts';
import { topicsByRule as topics } from '../retention.ts';
import { Scenario, shapeOf, shows } from '../scripted/scenario.ts';

/** Copies the directory of the third node, and erases a message until no trace of that is left. */
async function eraseAfterBackup(scenario, id) {
  const [, b, c] = scenario.nodes;
  await scenario.run(500);
  const restore = c.copyFolder();
  await scenario.erase(b, id);
  await scenario.run();
  assert.equal(shapeOf(b, b.origin), 'pruned range 1');
  return restore;
}

test('a message whose erasure a node has missed does not displace others from a topic with a size limit', async () => {
  const scenario = await Scenario.start();
  const [a, , c] = scenario.nodes;
  for (const node of scenario.nodes) await scenario.restart(node, () => Object.assign(node.rules, { maxBytes: 1_300 }));
  await scenario.run(5_000);
  const publish = () => scenario.publish(a, topics.kept, 'x'.repeat(500));
  const oldest = await publish();
  const restore = await eraseAfterBackup(scenario, await publish());
  await publish();
  await scenario.restart(c, restore);
  await scenario.run();
  assert.ok(shows(c, oldest));
  scenario.requireSteady();
  await publish();
  await scenario.run(3_000);
  assert.equal(shows(c, oldest), false);
});

test('one wrong member takes nothing from a node while the third is down', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  const kept = await scenario.publish(a, topics.kept);
  const restore = await eraseAfterBackup(scenario, await scenario.publish(a, topics.kept));
  b.node.comparison.holdings = () => ({
    prunedFrom: 0,
    endSeq: 2,
    held: [],
    final: [{ firstSeq: 0, endSeq: 3 }],
    doubted: null,
    roots: [],
  });
  a.kill();
  await scenario.restart(c, restore);
  await scenario.run();
  assert.ok(shows(c, kept));
  a.start();
  await scenario.run();
  scenario.requireSteady();
});

test('a node that is left alone before it has compared prunes on, and compares when the others are back', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  const id = await scenario.publish(a, topics.kept);
  await scenario.restart(c, await eraseAfterBackup(scenario, id));
  while (c.node.comparison.isReconciled !== false) await scenario.run(10);
  for (const node of [a, b]) node.kill();
  for (const node of [a, b]) await scenario.forget(node);
  await scenario.publishExpiring(c, 1);
  await scenario.run();
  assert.equal(shapeOf(c, c.origin), 'pruned range 1');
  for (const node of [a, b]) node.start();
  await scenario.run(40_000);
  assert.equal(shows(c, id), false);
});

test('a backup is reconciled also after pruning was switched off', async () => {
  const scenario = await Scenario.start({ pruneAfterSeconds: 10 });
  const [a, b, c] = scenario.nodes;
  const id = await scenario.publish(a, topics.kept);
  await scenario.run(500);
  const restore = c.copyFolder();
  await scenario.erase(b, id);
  await scenario.untilShape(b, 'erased');
  for (const node of scenario.nodes)
    await scenario.restart(node, () => Object.assign(node.rules, { pruneAfterSeconds: 0 }));
  await scenario.restart(c, restore);
  await scenario.run();
  assert.equal(shows(c, id), false);
});

for (const [where, corrupted, later] of [
  ['at the start of a pruned range', 0, 0],
  ['at the start of a pruned range in which its log ends', 0, 3],
  ['inside a pruned range in which its log ends', 1, 3],
]) {
  test(`a backup is reconciled although it has corruption ${where}`, async () => {
    const scenario = await Scenario.start();
    const [a, b, c] = scenario.nodes;
    const { origin } = a;
    await scenario.publishExpiring(a, corrupted + 1);
    const id = await scenario.publish(a, topics.kept);
    await scenario.run(300);
    c.kill();
    c.flip(origin, c.segments(origin)[corrupted], 8 * 200);
    await scenario.forget(c);
    await scenario.publishExpiring(a, later);
    await scenario.erase(b, id);
    await scenario.run();
    c.start();
    await scenario.run(40_000);
    assert.equal(shows(c, id), false);
    scenario.requireSteady();
  });
}

test('an erased message does not return when a repair copies its segment from a backup', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  const { origin } = a;
  const id = await scenario.publish(a, topics.kept);
  await scenario.restart(c, await eraseAfterBackup(scenario, id));
  c.node.comparison.removeStaleMessages = async () => {};
  await scenario.run(3_000);
  b.kill();
  a.flip(origin, a.segments(origin)[0], 8 * 40);
  await scenario.run(4_000);
  assert.equal(shapeOf(a, origin), 'erased');
  b.start();
  await scenario.restart(c);
  await scenario.run();
  assert.deepEqual(
    scenario.nodes.map((node) => shows(node, id)),
    [false, false, false],
  );
});

test('a member that lacks the newest pruned range is not authoritative, although it had everything before', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  const id = await scenario.publish(a, topics.kept);
  await scenario.publish(a, topics.kept);
  await scenario.run(500);
  const restore = c.copyFolder();
  let reported = a.node.comparison.state();
  await scenario.publishExpiring(a, 1);
  await scenario.run();
  const stale = a.node.comparison.state();
  const held = a.node.comparison.holdings(a.origin, 0);
  await scenario.erase(b, id);
  await scenario.run();
  Object.assign(a.node.comparison, { state: () => reported, holdings: () => held });
  // The pruned range with the erasure arrives only after the first status poll.
  for (const node of [a, b]) node.alter = (message) => withoutLog(message, b.origin);
  await scenario.restart(c, restore);
  await scenario.run();
  for (const node of [a, b]) node.alter = undefined;
  while (shapeOf(c, b.origin) === '') await scenario.run(1);
  reported = stale;
  await scenario.run();
  await scenario.restart(a);
  await scenario.run();
  assert.equal(shows(c, id), false);
});

function withoutLog(message, origin) {
  if (message.type !== 'pull-response') return message;
  return { ...message, pieces: message.pieces.filter(({ bytes }) => decodeSegment(bytes).origin !== origin) };
}

test('two backups that are overtaken in different logs do not wait for each other', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  const restores = new Map();
  for (const node of [a, b]) {
    const id = await scenario.publish(node, topics.kept);
    await scenario.run(500);
    restores.set(node, node.copyFolder());
    await scenario.publishExpiring(node, 3);
    await scenario.erase(c, id);
    await scenario.run();
  }
  for (const node of [a, b]) node.kill();
  // The first must get the second's log as a pruned range. If it copied the old message, two would keep it against one.
  for (const [node, restore] of restores) {
    await scenario.restart(node, restore);
    await scenario.run(30_000);
  }
  scenario.requireSteady();
});

test('an overtaken backup catches up if the others have removed its bodies from the archive', async () => {
  const scenario = await Scenario.start({ archiveAfterSeconds: 1 });
  const [a, b, c] = scenario.nodes;
  // These take several steps to prune.
  for (let i = 0; i < 20; i++) await scenario.publish(a, topics.kept, 'x'.repeat(200), undefined, 100);
  await scenario.run(40_000);
  const { items } = c.node.views.since(new Map(), new Set([topics.kept]), 2_000);
  assert.equal(items[0].entry.body, undefined);
  const restore = c.copyFolder();
  const ids = [...items.map(({ id }) => id), await scenario.publish(a, topics.kept)];
  while (ids.length > 0) await scenario.until(b.node.erase('operator', ids.splice(0, 100), { acks: 1, timeoutMs: 0 }));
  await scenario.run();
  // Pruning waits for two passes over the archive. Frozen nodes take no CPU time until then.
  for (let pass = 0; pass < 2; pass++) {
    for (const { process } of scenario.nodes) process.freeze();
    await scenario.run(20 * 60_000);
    for (const { process } of scenario.nodes) process.thaw();
    await scenario.run(10_000);
  }
  await scenario.untilShape(a, 'pruned range 2001');
  await scenario.untilShape(b, 'pruned range 21');
  await scenario.restart(c, restore);
  await scenario.run(40_000);
  scenario.requireSteady();
});

test('votes do not count if the members adopt the branch of a node before they tell their roots', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  const kept = await scenario.publish(a, topics.kept);
  const restore = await eraseAfterBackup(scenario, await scenario.publish(a, topics.kept));
  for (const { comparison } of [a.node, b.node]) {
    const holdings = comparison.holdings.bind(comparison);
    // Every other response describes a branch without messages.
    let responses = 0;
    comparison.holdings = (origin, from) => ({
      ...holdings(origin, from),
      ...(origin === a.origin && from === 0 && responses++ % 2 === 0 && { held: [], roots: [] }),
    });
  }
  await scenario.restart(c, restore);
  await scenario.run();
  assert.ok(shows(c, kept));
});
