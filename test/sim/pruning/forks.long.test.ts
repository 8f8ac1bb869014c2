/** Retention and pruning work on both branches of a fork, also on the one that is given up later. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { topicsByRule as topics } from '../retention.ts';
import { Scenario, shapeOf, shows } from '../scripted/scenario.ts';

const oldValue = { topic: topics.state, key: 'colour', body: 'red' };
const newValue = { ...oldValue, body: 'green' };
/** Two of these exceed the size limit of the tests that have one. */
const large = { topic: 'sized', body: 'x'.repeat(800) };
/** A segment with this message is never pruned. */
const lasting = { topic: topics.kept, body: 'lasting' };

/** Publishes the messages in one segment, and returns the id of the first. */
async function publish(scenario, { node }, ...drafts) {
  const messages = drafts.map((draft) => ({ contentType: 'text/plain', headers: {}, ...draft }));
  const { results } = await scenario.until(node.publish('ada', { messages, acks: 1, timeoutMs: 0 }));
  await scenario.run(500);
  return results[0].id;
}

/**
 * The third node returns to a snapshot from before `meanwhile`, and forks its log with two messages. Returns the id of
 * the first.
 */
async function fork(scenario, meanwhile) {
  const [, , c] = scenario.nodes;
  await publish(scenario, c, lasting);
  const restore = c.snapshot();
  await meanwhile();
  await scenario.run();
  const reconnect = scenario.cutOff([c]);
  await scenario.restart(c, restore);
  await scenario.run(10_000);
  const id = await publish(scenario, c, lasting, lasting);
  reconnect();
  await scenario.run();
  return id;
}

/** Lets these nodes take over the history of the third, one after another. */
async function adopt(scenario, ...hosts) {
  for (const { node } of hosts) {
    const { origins } = await scenario.until(node.repair({ adopt: scenario.nodes[2].name, dryRun: false }));
    assert.partialDeepStrictEqual(origins, [{ state: 'adopted' }]);
    await scenario.run();
  }
}

const shownAt = ({ nodes }, id) => nodes.filter((node) => shows(node, id)).map(({ name }) => name);
const everywhere = ['node-1', 'node-2', 'node-3'];

test('a message returns that the rejected branch had displaced from a topic with a size limit', async () => {
  const scenario = await Scenario.start({ pruneAfterSeconds: 0, maxBytes: 1_300 });
  const [a, b, c] = scenario.nodes;
  const id = await publish(scenario, a, large);
  await fork(scenario, () => publish(scenario, c, large));
  assert.deepEqual(shownAt(scenario, id), [c.name]);
  await adopt(scenario, a, b);
  assert.deepEqual(shownAt(scenario, id), everywhere);
});

test('a replaced value returns although the node that keeps it is slow to compare its messages', async (t) => {
  const scenario = await Scenario.start({ pruneAfterSeconds: 3_600 });
  const [a, b, c] = scenario.nodes;
  const id = await publish(scenario, a, oldValue);
  await fork(scenario, () => publish(scenario, c, newValue, lasting));
  const comparing = t.mock.method(c.node.comparison, 'removeStaleMessages', async () => false);
  const reconnect = scenario.cutOff([c]);
  await scenario.publishExpiring(a, 1);
  await scenario.run(5_000);
  reconnect();
  await scenario.run();
  assert.equal(c.node.comparison.isReconciled, false);
  await adopt(scenario, a);
  comparing.mock.restore();
  await adopt(scenario, b);
  assert.deepEqual(shownAt(scenario, id), everywhere);
});

test('the hash-only entries of one branch do not outvote the messages at the same places of the other', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  const id = await fork(scenario, async () => {
    await publish(scenario, c, { topic: topics.expiring, body: 'short-lived' }, lasting);
    await scenario.publishExpiring(b, 1);
  });
  await adopt(scenario, a, b);
  assert.deepEqual(shownAt(scenario, id), everywhere);
  scenario.requireSteady();
});

test('a node whose snapshot is too old to tell a replaced value from a deleted one sets it aside', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  const id = await publish(scenario, a, oldValue, lasting);
  await fork(scenario, async () => {
    await publish(scenario, c, newValue);
    await scenario.publishExpiring(b, 1);
  });
  await adopt(scenario, a, b);
  assert.deepEqual([shownAt(scenario, id), c.setAside], [[], new Set([id])]);
  scenario.requireSteady();
});

test('if no node has a replaced value any more, the value that replaced it is set aside', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  await fork(scenario, async () => {
    await publish(scenario, a, oldValue);
    await publish(scenario, c, newValue);
  });
  await adopt(scenario, a, b);
  const [, line] = a.disk.files.entries().find(([name]) => name.endsWith('messages.jsonl'));
  assert.partialDeepStrictEqual(JSON.parse(line), newValue);
  scenario.requireSteady();
});

test('nodes that have pruned a replaced value report that, and get it back with empty directories', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  const id = await publish(scenario, a, oldValue);
  await fork(scenario, () => publish(scenario, c, newValue));
  assert.equal(shapeOf(a, a.origin), 'pruned range 1');
  await adopt(scenario, a, b);
  for (const host of [a, b]) {
    assert.partialDeepStrictEqual(host.node.comparison.report().holes, { pruned: 1, keptAt: [c.name] });
    host.kill();
  }
  for (const host of [a, b]) await scenario.restart(host, () => host.loseData());
  await scenario.run();
  assert.deepEqual(shownAt(scenario, id), everywhere);
});

test('a replaced value is set aside although it was the end of a log that is overtaken', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  const id = await publish(scenario, a, oldValue);
  await fork(scenario, async () => {
    await publish(scenario, c, newValue);
    await scenario.publishExpiring(a, 1);
  });
  assert.equal(shapeOf(a, a.origin), 'pruned range 2');
  await adopt(scenario, a, b);
  assert.deepEqual(c.setAside, new Set([id]));
});

test('one of two nodes catches up if its branch inside a pruned range has only the deletion of a key', async () => {
  const scenario = await Scenario.start({ nodes: 2 });
  const [a, b] = scenario.nodes;
  const { origin } = a;
  await scenario.publishExpiring(a, 1);
  const restore = a.snapshot();
  await scenario.publishExpiring(a, 7);
  await scenario.run();
  b.kill();
  await scenario.restart(a, restore);
  await scenario.run(5_000);
  await scenario.publish(a, topics.state, '', 'deleted');
  b.start();
  await scenario.run(60_000);
  assert.equal(shapeOf(a, origin), 'pruned range 8');
  scenario.requireSteady();
});

/**
 * Leaves the third node stopped, with the only copy of a message that is older than the others' pruned range at its
 * place.
 */
async function forkBeforePrunedRange(scenario, draft) {
  const [a, b, c] = scenario.nodes;
  const { origin } = a;
  await publish(scenario, a, lasting);
  const restore = a.snapshot();
  b.kill();
  const id = await publish(scenario, a, draft);
  await scenario.run(10_000);
  assert.ok(shows(c, id));
  c.kill();
  await scenario.restart(a, restore);
  b.start();
  await scenario.forget(c);
  await scenario.publishExpiring(a, 7);
  await scenario.run();
  assert.equal(shapeOf(b, origin), 'message, pruned range 7');
  return id;
}

/** Fills a disk to just inside its reserve. */
function fill({ disk }) {
  disk.otherBytes = disk.space.freeBytes - 15 * 1024 * 1024;
}

test('a branch that is older than the pruned range of the other branch is set aside, once the disk has room', async () => {
  const scenario = await Scenario.start();
  const [, , c] = scenario.nodes;
  const id = await forkBeforePrunedRange(scenario, oldValue);
  await scenario.restart(c, () => fill(c));
  await scenario.run(40_000);
  assert.ok(shows(c, id));
  assert.equal(c.node.comparison.report().leftovers.needsDecision, true);
  c.disk.otherBytes = 0;
  await scenario.run(40_000);
  assert.deepEqual(c.setAside, new Set([id]));
});

test('a message returns that a branch older than the pruned range had displaced', async () => {
  const scenario = await Scenario.start({ maxBytes: 1_300 });
  const [, b, c] = scenario.nodes;
  const id = await publish(scenario, b, large, lasting);
  await forkBeforePrunedRange(scenario, large);
  await scenario.restart(c);
  assert.equal(shows(c, id), false);
  await scenario.run(40_000);
  assert.deepEqual(shownAt(scenario, id), everywhere);
});

test('a fork of another log does not keep a restored node from giving up an erased message', async () => {
  const scenario = await Scenario.start({ nodes: 5 });
  const [a, , c, d] = scenario.nodes;
  const id = await publish(scenario, a, lasting, lasting);
  const restore = d.snapshot();
  await scenario.erase(a, id);
  await fork(scenario, () => publish(scenario, c, lasting, lasting));
  await scenario.restart(d, restore);
  assert.ok(shows(d, id));
  await scenario.run();
  assert.deepEqual(shownAt(scenario, id), []);
});

/** The first node forks its log inside a pruned range of the others, which are down until `write` has ended. */
async function forkInsidePrunedRange(scenario, hundreds, write) {
  const [a, b, c] = scenario.nodes;
  await scenario.publishExpiring(a, 1);
  const restore = a.snapshot();
  for (let i = 0; i < hundreds; i++) await scenario.publish(a, topics.expiring, 'text', undefined, 100);
  await scenario.untilShape(a, `pruned range ${100 * hundreds + 1}`);
  await scenario.run(10_000);
  for (const node of [b, c]) node.kill();
  await scenario.restart(a, restore);
  await scenario.run(5_000);
  const id = await write();
  for (const node of [b, c]) node.start();
  await scenario.run(40_000);
  return id;
}

test('a branch inside a pruned range stays until the disk has room to set it aside', async () => {
  const scenario = await Scenario.start();
  const [a] = scenario.nodes;
  const id = await forkInsidePrunedRange(scenario, 1, async () => {
    const id = await publish(scenario, a, lasting);
    fill(a);
    return id;
  });
  assert.ok(shows(a, id));
  assert.equal(a.node.comparison.report().leftovers.needsDecision, true);
  a.disk.otherBytes = 0;
  await scenario.run(40_000);
  assert.deepEqual(a.setAside, new Set([id]));
  scenario.requireSteady();
});

for (const { hundreds, isCorrupted } of [
  { hundreds: 6 },
  { hundreds: 3, isCorrupted: true },
  { hundreds: 4, isCorrupted: true },
]) {
  const corruption = isCorrupted ? ', and the segment that names their object is corrupted' : '';
  test(`a branch of ${hundreds}00 messages inside a pruned range stays if its bodies are only in the archive${corruption}`, async () => {
    const scenario = await Scenario.start();
    const [a] = scenario.nodes;
    // Only this node gets an archive, so that the others prune without waiting for one.
    a.erasesUnconfirmed = true;
    a.rules = { archiveAfterSeconds: 1, forgetAfterMs: 5_000 };
    const id = await forkInsidePrunedRange(scenario, 7, async () => {
      const ids = [];
      while (ids.length < hundreds) ids.push(await scenario.publish(a, topics.kept, 'x'.repeat(300), undefined, 100));
      await scenario.run(40_000);
      const [, id] = ids;
      assert.equal(a.node.views.message(id).entry.body, undefined);
      if (isCorrupted) {
        a.flip(a.origin, a.segments(a.origin)[3], 0);
        await scenario.run(10_000);
      }
      return id;
    });
    assert.ok(shows(a, id));
    if (isCorrupted) assert.equal(a.setAside.size, 100 * (hundreds - 3));
    assert.equal(a.node.comparison.report().leftovers.needsDecision, true);
  });
}

test('a message returns that a branch inside a pruned range had displaced', async () => {
  const scenario = await Scenario.start({ maxBytes: 1_300 });
  const [a, b] = scenario.nodes;
  const id = await publish(scenario, b, large, lasting);
  await forkInsidePrunedRange(scenario, 1, async () => {
    await publish(scenario, a, large);
    await scenario.run(10_000);
    assert.equal(shows(a, id), false);
  });
  assert.deepEqual(shownAt(scenario, id), everywhere);
});

for (const [length, count, tellRoots] of [
  ['longer', 7, true],
  ['as long', 1, true],
  ['as long, and whose root has to be requested,', 1, false],
]) {
  test(`votes from a branch that is ${length} erase nothing before the fork is found`, async (t) => {
    const scenario = await Scenario.start();
    const [a, b, c] = scenario.nodes;
    const { origin } = a;
    await publish(scenario, a, lasting, lasting);
    const restores = new Map([a, b].map((host) => [host, host.snapshot()]));
    const id = await publish(scenario, a, lasting);
    // The third node is restored and has to compare its messages. The others refuse to vote, so it cannot finish.
    const restore = c.copyFolder();
    await scenario.publishExpiring(b, 1);
    await scenario.erase(b, await publish(scenario, b, lasting));
    await scenario.run();
    for (const { node } of [a, b]) t.mock.method(node.comparison, 'holdings', refuse);
    await scenario.restart(c, restore);
    await scenario.run();
    assert.equal(c.node.comparison.isReconciled, false);

    const reconnect = scenario.cutOff([c]);
    for (const host of [a, b]) host.kill();
    for (const [host, restore] of restores) await scenario.restart(host, restore);
    await scenario.forget(c);
    await scenario.publishExpiring(a, count);
    await scenario.publishExpiring(b, 3);
    await scenario.run();
    assert.equal(shapeOf(b, origin), `message, pruned range ${count}`);
    fill(c);
    for (const host of [a, b]) host.alter = (message) => ({ ...message, pieces: [] });
    if (!tellRoots) for (const host of [a, b]) voteWithoutRoots(host);
    reconnect();
    await scenario.run(40_000);
    assert.ok(shows(c, id));
  });
}

function voteWithoutRoots({ node: { comparison } }) {
  const holdings = comparison.holdings.bind(comparison);
  comparison.holdings = (...request) => ({ ...holdings(...request), roots: [] });
}

function refuse() {
  throw new GrapevineError('UNAVAILABLE', 'The node is busy.');
}
