import assert from 'node:assert/strict';
import { test } from 'node:test';
import { prunedRangeOf } from '@grapevine/cluster-node/log/pruned-range.ts';
import { nodeHeadVerifier } from '@grapevine/cluster-node/network/crypto/ed25519.ts';
import { nodeTreeHash } from '@grapevine/cluster-node/network/crypto/node-tree-hash.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { requireSound } from '../check/stored-data.ts';
import { topicsByRule as topics } from '../retention.ts';
import { Scenario, shapeOf, shows } from '../scripted/scenario.ts';

const heldUpBy = ({ node }) => node.pruning.report().heldUpBy;

test('pruning keeps the root and the proofs, forgets the ids, and lets an empty node join', async () => {
  const scenario = await Scenario.start();
  const [a, , c] = scenario.nodes;
  const expired = await scenario.publish(a, topics.expiring);
  await scenario.publishExpiring(a, 140);
  const kept = await scenario.publish(a, topics.kept);
  await scenario.publishExpiring(a, 3);
  const root = a.node.replica.flushed.root();
  await scenario.run();
  assert.equal(shapeOf(a, a.origin), 'pruned range 141, message, pruned range 3');
  assert.deepEqual(a.node.replica.flushed.root(), root);
  assert.equal(a.node.views.locate(expired), undefined);
  await scenario.restart(c, () => c.loseData());
  await scenario.publishExpiring(a, 2);
  await scenario.run();
  assert.equal(shapeOf(c, a.origin), 'pruned range 141, message, pruned range 5');
  assert.ok(shows(c, kept));
  assert.equal(c.setAside.size, 0);
  scenario.requireSteady();
});

test('the period begins with the erasure, not with the message', async () => {
  const scenario = await Scenario.start({ pruneAfterSeconds: 10 });
  const [a, b] = scenario.nodes;
  const id = await scenario.publish(a, topics.kept);
  await scenario.run(15_000);
  await scenario.erase(b, id);
  await scenario.run(9_500);
  assert.equal(shapeOf(a, a.origin), 'erased');
  await scenario.run(5_000);
  assert.equal(shapeOf(a, a.origin), 'pruned range 1');
});

test('a member that is away holds up pruning, also after the others have restarted', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  c.kill();
  await scenario.publishExpiring(a, 2);
  await scenario.run(10_000);
  for (const node of [a, b]) await scenario.restart(node);
  await scenario.run();
  assert.equal(shapeOf(a, a.origin), 'erased, erased');
  assert.deepEqual(heldUpBy(a), [{ node: c.name, reason: 'unreachable' }]);
  c.start();
  await scenario.run();
  assert.deepEqual(heldUpBy(a), []);
  scenario.requireSteady();
});

test('a member that responds holds up only what it lacks', async () => {
  const scenario = await Scenario.start({ pruneAfterSeconds: 5 });
  const [a, , c] = scenario.nodes;
  await scenario.publishExpiring(a, 2);
  await scenario.run(2_000);
  c.disk.otherBytes = c.disk.space.freeBytes;
  await scenario.publishExpiring(a, 1);
  await scenario.run();
  assert.equal(shapeOf(a, a.origin), 'pruned range 2, erased');
  assert.deepEqual(heldUpBy(a), [{ node: c.name, reason: 'behind' }]);
});

test('a member of an earlier release holds up pruning', async () => {
  const scenario = await Scenario.start();
  const [a, , c] = scenario.nodes;
  c.node.comparison.state = () => {
    throw new GrapevineError('NOT_FOUND', 'There is no such route.');
  };
  await scenario.publishExpiring(a, 1);
  await scenario.run();
  assert.equal(shapeOf(a, a.origin), 'erased');
  assert.deepEqual(heldUpBy(a), [{ node: c.name, reason: 'earlier-release' }]);
});

/** Writes a history in which `leave` comes between some messages and their removal. */
async function removeBehindItsBack(scenario, leave) {
  const [a, b] = scenario.nodes;
  const erased = await scenario.publish(a, topics.kept);
  const ended = await scenario.publish(a, topics.state, 'full', 'cart');
  const kept = await scenario.publish(a, topics.kept);
  await scenario.publishExpiring(a, 3);
  const last = await scenario.publish(a, topics.kept);
  await scenario.run(500);
  await leave();
  await scenario.publishExpiring(a, 6);
  for (const id of [erased, last]) await scenario.erase(b, id);
  await scenario.publish(b, topics.state, '', 'cart');
  await scenario.run();
  assert.equal(shapeOf(b, a.origin), 'pruned range 2, message, pruned range 10');
  assert.equal(shapeOf(b, b.origin), 'pruned range 3');
  return { kept, removed: new Set([erased, ended, last]) };
}

function assertNothingCameBack(scenario, returned, { kept, removed, setAside = removed }) {
  scenario.requireSteady();
  for (const node of returned) {
    assert.ok(shows(node, kept));
    assert.deepEqual(
      [...removed].filter((id) => shows(node, id)),
      [],
    );
    assert.deepEqual(node.setAside, setAside);
  }
}

test('a forgotten node returns with a log that ends inside a pruned range, and nothing that was erased comes back', async () => {
  const scenario = await Scenario.start();
  const [, , c] = scenario.nodes;
  const history = await removeBehindItsBack(scenario, () => {
    c.kill();
    return scenario.forget(c);
  });
  c.start();
  await scenario.run();
  assertNothingCameBack(scenario, [c], history);
});

for (const [name, index, backUp] of [
  ['a copy of a data directory', 2, (node) => node.copyFolder()],
  ['a snapshot whose own log ends inside a pruned range', 0, (node) => node.snapshot()],
]) {
  test(`nothing that was erased comes back from ${name}`, async () => {
    const scenario = await Scenario.start();
    const node = scenario.nodes[index];
    let restore = () => {};
    const history = await removeBehindItsBack(scenario, () => {
      restore = backUp(node);
    });
    await scenario.restart(node, restore);
    await scenario.run(40_000);
    await scenario.publish(node, topics.kept);
    await scenario.run(1_000);
    assertNothingCameBack(scenario, [node], history);
  });
}

test('copies on two of three nodes wait for the operator, and nothing comes back once both are emptied', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  let restores = [];
  const history = await removeBehindItsBack(scenario, () => {
    restores = [a, c].map((node) => node.copyFolder());
  });
  for (const [i, node] of [a, c].entries()) await scenario.restart(node, restores[i]);
  await scenario.run(40_000);
  for (const { node } of [a, c]) {
    const { needsDecision, erasedAt } = node.comparison.report().leftovers;
    assert.deepEqual({ needsDecision, erasedAt }, { needsDecision: true, erasedAt: [b.name] });
  }
  assert.ok(![...history.removed].some((id) => shows(b, id)));
  for (const node of [a, c]) node.kill();
  for (const node of [a, c]) await scenario.restart(node, () => node.loseData());
  await scenario.run(40_000);
  assertNothingCameBack(scenario, [a, c], { ...history, setAside: new Set() });
});

test('a backup is reconciled also while the record of an erasure is erased, but not pruned yet', async () => {
  const scenario = await Scenario.start({ pruneAfterSeconds: 10 });
  const [a, b, c] = scenario.nodes;
  const id = await scenario.publish(a, topics.kept);
  await scenario.run(500);
  const restore = c.copyFolder();
  await scenario.erase(b, id);
  await scenario.untilShape(b, 'erased');
  await scenario.restart(c, restore);
  await scenario.run(6_000);
  assert.equal(shows(c, id), false);
});

test('a backup is reconciled even if fast clocks have made the nodes give up an erasure early', async () => {
  const scenario = await Scenario.start({ pruneAfterSeconds: 100, eraseAfterSeconds: 0 });
  const [a, b, c] = scenario.nodes;
  const id = await scenario.publish(a, topics.kept);
  await scenario.run(500);
  const restore = c.copyFolder();
  await scenario.erase(b, id);
  for (const node of scenario.nodes) node.clockAheadMs += 3_600_000;
  await scenario.untilShape(b, 'erased');
  for (const node of scenario.nodes) node.clockAheadMs -= 3_600_000;
  await scenario.restart(b);
  a.alter = (message) => (message.type === 'pull-response' ? { ...message, pieces: [] } : message);
  await scenario.restart(c, restore);
  await scenario.run();
  assert.equal(shows(c, id), false);
});

test('a node that has missed only recent messages compares only those', async (t) => {
  const scenario = await Scenario.start({ pruneAfterSeconds: 100 });
  const [a, b, c] = scenario.nodes;
  await scenario.publish(a, topics.kept);
  await scenario.run(500);
  c.kill();
  await scenario.publishExpiring(a, 1);
  await scenario.run(5_000);
  const asked = [a, b].map(({ node }) => t.mock.method(node.comparison, 'holdings').mock);
  c.start();
  await scenario.run();
  assert.equal(shapeOf(c, a.origin), 'message, erased');
  assert.deepEqual(new Set(asked.flatMap(({ calls }) => calls.map((call) => call.arguments[1]))), new Set([1]));
  assert.ok(c.node.comparison.state().isReconciled);
});

test('crashes at any moment of pruning and reconciling lose nothing', async () => {
  const scenario = await Scenario.start({ writeMs: [5, 12] });
  const [, , c] = scenario.nodes;
  let restore = () => {};
  const history = await removeBehindItsBack(scenario, () => {
    restore = c.copyFolder();
  });
  await scenario.restart(c, restore);
  for (let crash = 0; crash < 40; crash++) {
    // Each crash hits a write, which may or may not survive.
    for (let waitedMs = 0; waitedMs < 3_000 && !c.disk.isWriting; waitedMs += 4) await scenario.run(4);
    c.kill();
    requireSound(c.name, c.data, nodeHeadVerifier);
    c.start();
    await scenario.run(crash * 50);
  }
  await scenario.run();
  assertNothingCameBack(scenario, [c], history);
});

test('nodes with different rules prune nothing', async () => {
  const scenario = await Scenario.start();
  const [a, , c] = scenario.nodes;
  await scenario.restart(c, () => Object.assign(c.rules, { eraseAfterSeconds: 0 }));
  await scenario.publishExpiring(a, 1);
  await scenario.run();
  assert.equal(shapeOf(a, a.origin), 'erased');
  assert.deepEqual(heldUpBy(a), [{ node: c.name, reason: 'other-rules' }]);
});

for (const [place, isOvertaken] of [
  ['over', true],
  ['after', false],
]) {
  test(`a node keeps what its rules keep, although nodes with other rules send a pruned range ${place} it`, async () => {
    const scenario = await Scenario.start();
    const [a, , c] = scenario.nodes;
    await scenario.restart(c, () => Object.assign(c.rules, { eraseAfterSeconds: 0 }));
    await scenario.run(2_000);
    const id = await scenario.publish(a, topics.expiring);
    if (!isOvertaken) await scenario.publish(a, topics.kept);
    await scenario.run(500);
    c.kill();
    await scenario.forget(c);
    await scenario.publishExpiring(a, 3);
    await scenario.run();
    c.start();
    await scenario.run();
    assert.equal(shapeOf(c, a.origin), isOvertaken ? 'message' : 'message, message, pruned range 3');
    assert.ok(shows(c, id));
    await scenario.restart(c, () => Object.assign(c.rules, { eraseAfterSeconds: 1 }));
    await scenario.run();
    scenario.requireSteady();
  });
}

test('a message at the end of an overtaken log stays until a majority with the same rules has pruned it', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  const id = await scenario.publish(a, topics.kept);
  await scenario.run(500);
  const restore = c.copyFolder();
  await scenario.publishExpiring(a, 3);
  await scenario.erase(b, id);
  await scenario.run();
  b.kill();
  await scenario.restart(c, restore);
  await scenario.run();
  assert.ok(shows(c, id));
  assert.equal(c.node.replica.overtaken.size, 1);
  b.rules = { pruneAfterSeconds: 3 };
  b.start();
  await scenario.run();
  assert.ok(shows(c, id));
  b.rules = {};
  await scenario.restart(b);
  await scenario.run();
  assert.deepEqual(c.setAside, new Set([id]));
  scenario.requireSteady();
});

/** Makes a node respond to every pull with a pruned range over the whole log of `origin`, whose hashes are correct. */
function sendFalsePrunedRanges(liar, origin) {
  liar.alter = (message) => {
    if (message.type !== 'pull-response' || message.pieces.length === 0) return message;
    const { bytes } = prunedRangeOf(
      nodeTreeHash,
      liar.node.log.tree(origin),
      0,
      liar.node.replica.flushed.head(origin),
    );
    return { ...message, pieces: [{ kind: 'segment', bytes }] };
  };
}

test('a false pruned range over messages that a node has removes none of them', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  const first = await scenario.publish(a, topics.kept);
  await scenario.run(500);
  c.kill();
  await scenario.publish(a, topics.kept);
  await scenario.run(5_000);
  for (const liar of [a, b]) sendFalsePrunedRanges(liar, a.origin);
  a.node.comparison.holdings = () => ({
    prunedFrom: 0,
    endSeq: 2,
    held: [],
    final: [{ firstSeq: 0, endSeq: 3 }],
    doubted: null,
    roots: [],
  });
  c.start();
  await scenario.run();
  assert.equal(c.node.replica.overtaken.size, 1);
  assert.ok(shows(c, first));
  b.alter = undefined;
  await scenario.run();
  scenario.requireSteady();
});

test('a node does not prune the expired end of a log that a member can continue', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  const { origin } = a;
  await scenario.publishExpiring(a, 1);
  await scenario.run(300);
  c.kill();
  const later = await scenario.publish(a, topics.kept);
  await scenario.run(5_000);
  for (const liar of [a, b]) sendFalsePrunedRanges(liar, origin);
  a.node.comparison.holdings = () => ({
    prunedFrom: 0,
    endSeq: 2,
    held: [],
    final: [{ firstSeq: 0, endSeq: 3 }],
    doubted: null,
    roots: [],
  });
  c.start();
  await scenario.run();
  assert.equal(shapeOf(c, origin), 'erased');
  for (const liar of [a, b]) liar.alter = undefined;
  await scenario.run();
  assert.ok(shows(c, later));
});

test('a false pruned range over messages that are too new to be pruned is not accepted', async () => {
  const scenario = await Scenario.start({ pruneAfterSeconds: 60 });
  const [a, b, c] = scenario.nodes;
  c.kill();
  await scenario.publish(a, topics.kept);
  await scenario.run(3_000);
  sendFalsePrunedRanges(b, a.origin);
  a.alter = (message) => (message.type === 'pull-response' ? { ...message, pieces: [] } : message);
  c.start();
  await scenario.run();
  assert.ok(c.node.replica.counts.segmentsWithheld > 0);
  a.alter = undefined;
  await scenario.run(5_000);
  assert.equal(shapeOf(c, a.origin), 'message');
});

test('one member that claims to have erased everything takes nothing from a new node', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  await scenario.publishExpiring(a, 2);
  const id = await scenario.publish(a, topics.kept);
  await scenario.run();
  b.node.comparison.holdings = () => ({
    prunedFrom: 0,
    endSeq: 3,
    held: [],
    final: [{ firstSeq: 0, endSeq: 3 }],
    doubted: null,
    roots: [],
  });
  await scenario.restart(c, () => c.loseData());
  await scenario.run();
  assert.ok(shows(c, id));
  scenario.requireSteady();
});

test('a pruned range is repaired after corruption of any of its fields', async () => {
  const scenario = await Scenario.start();
  const [a, , c] = scenario.nodes;
  const { origin } = a;
  for (const count of [2, 5, 1]) {
    await scenario.publishExpiring(a, count);
    await scenario.publish(a, topics.kept);
  }
  await scenario.run();
  const prunedRange = c.segments(origin)[2];
  for (const byte of [0, 5, 22, 24, 28, 30, 40, 68, 80, 120, 170, prunedRange.length - 1]) {
    c.flip(origin, prunedRange, 8 * byte);
    await scenario.run(4_000);
    assert.deepEqual(c.segments(origin)[2], prunedRange, `byte ${byte}`);
  }
  await scenario.run();
  scenario.requireSteady();
});

test('a message that is corrupted and repaired while it is young still expires', async () => {
  const scenario = await Scenario.start({ eraseAfterSeconds: 10 });
  const [a, b, c] = scenario.nodes;
  const { origin } = a;
  const id = await scenario.publish(a, topics.expiring);
  await scenario.run(300);
  for (const node of [a, b]) node.kill();
  // Its version, so that retention cannot read its time.
  c.flip(origin, c.segments(origin)[0], 3);
  await scenario.run(2_000);
  for (const node of [a, b]) node.start();
  await scenario.run(5_000);
  assert.ok(shows(c, id));
  await scenario.run(5_000);
  assert.equal(shows(c, id), false);
});

test('messages still expire after the first segment of a new log was corrupted and repaired', async () => {
  const scenario = await Scenario.start({ nodes: 2, eraseAfterSeconds: 2, pruneAfterSeconds: 0 });
  const [a] = scenario.nodes;
  await scenario.publish(a, topics.expiring, '', undefined, 2);
  await scenario.publishExpiring(a, 2);
  a.flip(a.origin, a.segments(a.origin)[0], 0);
  await scenario.run();
  assert.equal(shapeOf(a, a.origin), 'erased, erased, erased');
  assert.ok(scenario.showSame);
  scenario.checkDisks();
});

test('a corrupted message that the others have pruned meanwhile leaves the views', async () => {
  const scenario = await Scenario.start();
  const [a, , c] = scenario.nodes;
  const { origin } = a;
  await scenario.publishExpiring(a, 3);
  await scenario.run(300);
  c.kill();
  c.flip(origin, c.segments(origin)[1], 8 * 200);
  await scenario.forget(c);
  await scenario.run();
  c.start();
  await scenario.run();
  assert.equal(shapeOf(c, origin), 'pruned range 3');
  assert.equal(c.node.integrity.scrubber.counts.viewRecords, 0, 'the scrub had to correct the views');
  scenario.requireSteady();
});

test('a node that has forked its log inside a pruned range takes a new origin, and sets its branch aside', async () => {
  const scenario = await Scenario.start();
  const [a, b, c] = scenario.nodes;
  const { origin } = a;
  await scenario.publishExpiring(a, 1);
  const restore = a.snapshot();
  await scenario.publishExpiring(a, 7);
  await scenario.run();
  for (const node of [b, c]) node.kill();
  await scenario.restart(a, restore);
  await scenario.run(5_000);
  const forked = [
    await scenario.publish(a, topics.kept),
    await scenario.publish(a, topics.state, 'value', 'set'),
    await scenario.publish(a, topics.state, '', 'deleted'),
  ];
  for (const node of [b, c]) node.start();
  await scenario.run(40_000);
  assert.notEqual(a.origin, origin);
  assert.deepEqual(a.setAside, new Set(forked));
  scenario.requireSteady();
});
